import { setTimeout as pause } from 'node:timers/promises'
import { afterEach, expect, test } from 'vitest'
import { formatVersions } from '../../core/index.ts'
import { cleanUp, dial, greeting, RawPeer, start } from '../../../test/fixtures/transport/transport-fixture.ts'
import { eventually } from '../../../test/fixtures/transport/eventually.ts'
import {
  channelCount,
  readHandshakeAnswer,
  sendWhenConnected,
  text,
  untilClosed,
} from '../../../test/fixtures/transport/exchanges.ts'

// A transport closes connections to peers that hang, and keeps the others. A peer returns receipts that say how many
// bytes it has read. A `RawPeer` accepts connections, but sends no receipts.
//
// `start('a', { b: port }, limits)` starts a transport for member a. Its timer fires every `tick` milliseconds. It gives
// a connection up after `unacknowledgedTicksMax` ticks without a receipt, or `silentTicksMax` ticks without any data.
// Its `recorder` lists the connections that it has made, and the greetings that it has received.
//
// A transport opens one connection to a peer for each channel: urgent, bulk and snapshot. It tests an idle one with a
// _probe_, which is an empty frame.

afterEach(cleanUp)

test('a peer whose process stops reading is disconnected, although its kernel accepts data', async () => {
  const peer = new RawPeer()
  const a = await start('a', { b: await peer.listen() }, { tick: 10, unacknowledgedTicksMax: 5 })
  await sendWhenConnected(a, 'b', 'urgent', text('heartbeat'))

  // The raw peer never sends a receipt, just like a suspended process.
  await eventually(() => expect(a.warnings.join()).toContain('the peer has read nothing for 50 ms'))
  await eventually(() => expect(a.recorder.connections.length).toBeGreaterThan(1))
})

test('busy and idle connections stay open', async () => {
  const limits = { tick: 10, unacknowledgedTicksMax: 20, silentTicksMax: 20 }
  const b = await start('b', {}, limits)
  const a = await start('a', { b: b.port }, limits)
  await sendWhenConnected(a, 'b', 'urgent', text('x'))

  // The urgent channel is busy and the other two are idle, for twice as long as either limit.
  for (let i = 0; i < 40; i++) {
    await pause(10)
    expect(a.transport.send('b', 'urgent', [text('x')])).toBe(true)
  }

  // No connection was opened a second time.
  expect(b.recorder.greetings.length).toBe(channelCount)
  expect(a.recorder.connections.length).toBe(1)
})

test('an idle bulk connection to a hung peer is probed, and reopened', async () => {
  const hung = new RawPeer()
  await start('a', { b: await hung.listen() }, { tick: 10, unacknowledgedTicksMax: 5 })

  // The test sends nothing, but bytes arrive on the bulk channel. They get no receipt, so the socket is replaced.
  await eventually(() => expect(hung.received.bulk).toBeGreaterThan(0))
  const probedSocket = hung.channels.bulk
  await eventually(() => expect(hung.channels.bulk === probedSocket).toBe(false))
})

test('a silent connection is closed', async () => {
  const a = await start('a', {}, { tick: 5, silentTicksMax: 4 })

  const socket = await dial(a.port)
  socket.write(greeting())
  expect((await readHandshakeAnswer(socket))?.answer).toEqual({ version: formatVersions.highest })

  await untilClosed(socket)
  expect(a.warnings).toEqual([])
})

test('connections stay open for as long as the member expects silence', async () => {
  const peer = new RawPeer()
  const a = await start('a', { b: await peer.listen() }, { tick: 5, unacknowledgedTicksMax: 4, silentTicksMax: 4 })
  // The transport asks once per tick for each connection that it would otherwise close.
  let questions = 0
  a.recorder.expectsSilence = () => ++questions > 0

  const socket = await dial(a.port)
  socket.write(greeting())
  await readHandshakeAnswer(socket)
  // A socket notices that it was closed only while it reads.
  socket.resume()
  await sendWhenConnected(a, 'b', 'urgent', text('heartbeat'))
  await eventually(() => expect(questions).toBeGreaterThan(100))

  expect(socket.destroyed).toBe(false)
  expect(a.recorder.connections).toHaveLength(1)
})

test('a stalled connection is reopened only after the allowance for a large request', async () => {
  const peer = new RawPeer()
  const a = await start('a', { b: await peer.listen() }, { tick: 5, unacknowledgedTicksMax: 4 })
  a.recorder.silenceAllowance = () => 50

  // The transport counts ticks, so the time in the warning does not depend on the machine's speed.
  await eventually(() => expect(a.warnings.join()).toContain('the peer has read nothing for 70 ms'))
})

test('an impossible receipt closes the connection', async () => {
  const peer = new RawPeer()
  const a = await start('a', { b: await peer.listen() })
  await sendWhenConnected(a, 'b', 'urgent', text('x'))

  // Only 9 bytes were sent: a probe (4) and the frame (5).
  const receipt = Buffer.alloc(8)
  receipt.writeBigUInt64LE(2n ** 32n)
  peer.channels.urgent?.write(receipt)
  await eventually(() => expect(a.warnings.join()).toContain('acknowledges 4294967296 bytes, expected 0 to 9'))
})
