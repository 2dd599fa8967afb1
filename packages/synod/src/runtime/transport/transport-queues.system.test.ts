import { setTimeout as pause } from 'node:timers/promises'
import { afterEach, expect, test } from 'vitest'
import { frameMax, FrameReader } from './frames.ts'
import { cleanUp, RawPeer, start } from '../../../test/fixtures/transport/transport-fixture.ts'
import { eventually } from '../../../test/fixtures/transport/eventually.ts'
import { receivedTexts, sendWhenConnected, text } from '../../../test/fixtures/transport/exchanges.ts'

// Checks how a transport queues and writes frames, and that it bounds its queues. `start('a', { b: port }, limits)`
// starts a transport for member a that dials b. A `RawPeer` is a bare server that accepts each channel's connection and
// counts the bytes that it has `received`, but never acknowledges them. A probe is an empty frame.

const mebibyte = 1024 * 1024

/** Each frame starts with its length. A probe is an empty frame, so it consists of only this head. */
const headBytes = 4
const probeBytes = headBytes

afterEach(cleanUp)

test('parts may be reused as soon as send returns, even if the kernel has not taken them yet', async () => {
  const peer = new RawPeer()
  const a = await start('a', { b: await peer.listen() })
  const part = new Uint8Array(300_000)
  await sendWhenConnected(a, 'b', 'bulk', part)
  // A probe follows a large frame.
  await eventually(() => expect(peer.received.bulk).toBe(headBytes + part.length + probeBytes))

  // From now on, note the value with which each frame is filled.
  const frames = new FrameReader()
  const seen: (number | 'mixed' | undefined)[] = []
  peer.channels.bulk?.on('data', (bytes: Uint8Array) => {
    frames.push(bytes, (payload) => {
      const [firstByte] = payload
      const isUniform = Buffer.alloc(payload.length, firstByte).equals(payload)
      seen.push(isUniform ? firstByte : 'mixed')
    })
  })
  peer.channels.bulk?.pause()

  // Overwrite the part right after each send, while the peer is not reading.
  const expected = Array.from({ length: 60 }, (_, i) => i + 1)
  for (const i of expected) {
    part.fill(i)
    expect(a.transport.send('b', 'bulk', [part])).toBe(true)
    part.fill(255)
    await pause(0)
  }

  // The test proves something only if several frames are still waiting in this process.
  expect(a.transport.queued('b', 'bulk')).toBeGreaterThan(3 * part.length)

  peer.channels.bulk?.resume()
  await eventually(() => expect(seen).toHaveLength(expected.length))
  expect(seen).toEqual(expected)
})

test('the frames of one event loop iteration are sent in one write', async () => {
  const peer = new RawPeer()
  const a = await start('a', { b: await peer.listen() })
  await sendWhenConnected(a, 'b', 'urgent', text('first'))
  // The connection begins with a probe.
  const firstBytes = probeBytes + headBytes + 'first'.length
  await eventually(() => expect(peer.received.urgent).toBe(firstBytes))

  const chunks: number[] = []
  peer.channels.urgent?.on('data', (bytes) => chunks.push(bytes.length))
  for (let i = 0; i < 50; i++) a.transport.send('b', 'urgent', [text('tenletters')])

  const burstBytes = 50 * (headBytes + 'tenletters'.length)
  await eventually(() => expect(peer.received.urgent).toBe(firstBytes + burstBytes))
  expect(chunks).toEqual([burstBytes])
})

test('a hung peer has a bounded queue, and stalls no other peer', async () => {
  const hung = new RawPeer()
  const c = await start('c')
  const queueBytesMax = { urgent: mebibyte, bulk: 2 * mebibyte, snapshot: mebibyte }
  const a = await start('a', { b: await hung.listen(), c: c.port }, { queueBytesMax })
  const entries = new Uint8Array(64 * 1024)
  await sendWhenConnected(a, 'b', 'bulk', entries)
  await sendWhenConnected(a, 'c', 'bulk', text('hello'))

  hung.channels.bulk?.pause()
  let accepted = 0
  let dropped = 0
  // Send until the queue is full and drops frames. The kernels of both sides take some megabytes first.
  while (dropped < 200) {
    if (a.transport.send('b', 'bulk', [entries])) accepted++
    else dropped++
    expect(a.transport.queued('b', 'bulk')).toBeLessThanOrEqual(queueBytesMax.bulk)
    // Let the socket write now and then.
    if (accepted % 16 === 0) await pause(0)
  }

  // Frames were dropped only because the queue is nearly full.
  expect(a.transport.queued('b', 'bulk')).toBeGreaterThan(queueBytesMax.bulk - 2 * entries.length)

  // The hung peer's other channel, and the other peer, still work.
  await sendWhenConnected(a, 'b', 'urgent', text('vote'))
  await sendWhenConnected(a, 'c', 'bulk', text('entries'))
  await eventually(() => expect(hung.received.urgent).toBe(probeBytes + headBytes + 'vote'.length))
  await eventually(() => expect(receivedTexts(c)).toEqual(['a: hello', 'a: entries']))
})

test('one frame is always queued, but none may exceed the maximum size', async () => {
  const b = await start('b')
  const queueBytesMax = { urgent: 1000, bulk: 1000, snapshot: 1000 }
  const a = await start('a', { b: b.port }, { queueBytesMax })

  await sendWhenConnected(a, 'b', 'bulk', new Uint8Array(frameMax))
  expect(a.transport.send('b', 'bulk', [text('behind it')])).toBe(false)
  await eventually(() => expect(b.recorder.frames[0]?.bytes.length).toBe(frameMax))

  expect(() => a.transport.send('b', 'bulk', [new Uint8Array(frameMax), text('x')])).toThrow(`not ${frameMax + 1}`)
  expect(() => a.transport.send('b', 'bulk', [])).toThrow('not 0')
})

test('a large frame counts as a backlog until the peer has acknowledged it, or the connection is lost', async () => {
  const hung = new RawPeer()
  const c = await start('c')
  const a = await start('a', { b: await hung.listen(), c: c.port })

  for (const to of ['c', 'b']) await sendWhenConnected(a, to, 'bulk', new Uint8Array(100_000))
  // c acknowledges its frame, and the hung peer b does not.
  await eventually(() => {
    expect(a.transport.backlog('b')).toBeGreaterThan(0)
    expect(a.transport.backlog('c')).toBe(0)
  })

  hung.channels.bulk?.destroy()
  await eventually(() => expect(a.transport.backlog('b')).toBe(0))
})
