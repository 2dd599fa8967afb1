import { afterEach, expect, test } from 'vitest'
import { cleanUp, cluster, start } from '../../../test/fixtures/transport/transport-fixture.ts'
import { eventually } from '../../../test/fixtures/transport/eventually.ts'
import {
  channelCount,
  receivedTexts,
  sendWhenConnected,
  startAtPort,
  text,
} from '../../../test/fixtures/transport/exchanges.ts'

// Frames travel between two members' transports over real sockets, until the sender closes. `start('a', { b: port })`
// starts a transport for member a that dials b. Its `recorder` notes what the member would receive.
//
// A transport has a separate connection to a peer for each channel: `urgent`, `bulk` and `snapshot`.
// `sendWhenConnected(node, to, channel, ...parts)` waits for that connection, and sends the parts as one frame.

afterEach(cleanUp)

test('frames on every channel arrive whole, with their sender', async () => {
  const b = await start('b')
  const a = await start('a', { b: b.port })

  await sendWhenConnected(a, 'b', 'urgent', text('vo'), text('te'))
  await sendWhenConnected(a, 'b', 'bulk', text('entries'))
  await sendWhenConnected(a, 'b', 'snapshot', text('piece'))

  await eventually(() => expect(receivedTexts(b).toSorted()).toEqual(['a: entries', 'a: piece', 'a: vote']))
  expect(a.recorder.connections).toEqual(['b'])
  expect(b.recorder.greetings.length).toBe(channelCount)
  expect(b.recorder.greetings[0]).toEqual({
    cluster,
    from: 'a',
    to: 'b',
    diskId: 'disk-a',
    protocol: 'raft',
    contact: '',
  })
})

test('a peer that closes its connections is reported once, after its last frame', async () => {
  const b = await start('b')
  const a = await start('a', { b: b.port })

  for (const channel of ['urgent', 'snapshot', 'bulk'] as const) await sendWhenConnected(a, 'b', channel, text(channel))
  await a.transport.close()

  // `frames` is how many had arrived when the disconnection was reported.
  await eventually(() => expect(b.recorder.disconnections).toEqual([{ from: 'a', frames: 3 }]))
})

test('one connection delivers a limited number of bytes per event loop iteration', async () => {
  const turnBytesMax = 64 * 1024
  const b = await start('b', {}, { turnBytesMax })
  const a = await start('a', { b: b.port })
  // Record how many bytes b receives in each iteration of the event loop.
  const perTurn: number[] = []
  let inTurn = 0
  b.recorder.arrived = (_, bytes) => {
    if (inTurn === 0) {
      setImmediate(() => {
        perTurn.push(inTurn)
        inTurn = 0
      })
    }
    inTurn += bytes.length
  }

  const frameBytes = 1000
  const frameCount = 4001
  await sendWhenConnected(a, 'b', 'bulk', new Uint8Array(frameBytes))
  for (let sent = 1; sent < frameCount; sent++) a.transport.send('b', 'bulk', [new Uint8Array(frameBytes)])

  await eventually(() => expect(perTurn.reduce((sum, bytes) => sum + bytes, 0)).toBe(frameCount * frameBytes))
  // The limit may be exceeded by one chunk of the stream, and by the frame that this chunk completes.
  const chunkBytes = 64 * 1024
  expect(Math.max(...perTurn)).toBeLessThanOrEqual(turnBytesMax + chunkBytes + frameBytes)
})

test('an address in use is reported with advice', async () => {
  const a = await start('a')
  await expect(startAtPort(a.port, 'b')).rejects.toMatchObject({
    name: 'StartFailed',
    message: `cannot listen for peers on 127.0.0.1:${a.port}: the address is in use; stop the other process, or give this member another peer address`,
    detail: { code: 'address', host: '127.0.0.1', port: a.port },
  })
})

test('frames sent before close arrive', async () => {
  const b = await start('b')
  const a = await start('a', { b: b.port })

  await sendWhenConnected(a, 'b', 'urgent', text('hello'))
  await sendWhenConnected(a, 'b', 'urgent', text('last words'))
  await a.transport.close()
  await eventually(() => expect(receivedTexts(b)).toEqual(['a: hello', 'a: last words']))
})

test('destroy discards the queued frames, and nothing is sent afterwards', async () => {
  const b = await start('b')
  const c = await start('c', { b: b.port })
  await sendWhenConnected(c, 'b', 'urgent', text('hello'))
  await eventually(() => expect(receivedTexts(b)).toContain('c: hello'))
  c.transport.send('b', 'urgent', [text('never said')])
  c.transport.destroy()
  expect(c.transport.send('b', 'urgent', [text('nor this')])).toBe(false)

  // Once a later peer's frame has arrived, c's would have too.
  const d = await start('d', { b: b.port })
  await sendWhenConnected(d, 'b', 'urgent', text('hello'))
  await eventually(() => expect(receivedTexts(b)).toContain('d: hello'))
  expect(receivedTexts(b).filter((line) => line.startsWith('c'))).toEqual(['c: hello'])
})
