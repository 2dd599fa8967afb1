import type { Socket } from 'node:net'
import { setTimeout as pause } from 'node:timers/promises'
import * as fc from 'fast-check'
import { afterEach, expect, test } from 'vitest'
import { formatVersions, type Channel, type NodeId, type Refusal, type Hello } from '../../core/index.ts'
import { frameMax, FrameReader } from './frames.ts'
import { readAnswer } from './handshake.ts'
import {
  cluster,
  dial,
  cleanUp,
  frame,
  greeting,
  type TransportNode,
  RawPeer,
  start,
} from '../../../test/fixtures/transport/transport-fixture.ts'
import { eventually } from '../../../test/fixtures/transport/eventually.ts'
import { freePorts } from '../../../../../verify/free-ports.ts'

// Tests the transport between members over real sockets. A member opens three connections to each peer, one for each
// channel, and begins each with a greeting. It then sends frames, and the peer returns receipts that say how many bytes
// it has read.
//
// `start('a', { b: port }, limits, ownPort)` starts a transport for member a. Its `recorder` notes what the member
// would receive. `recorder.welcome` answers each greeting with a refusal, or with undefined to accept it. `RawPeer` and
// `dial` are bare sockets that play a peer which misbehaves.
//
// Among the limits, `tick` is the interval of a timer, in milliseconds. A connection is given up after
// `unacknowledgedTicksMax` intervals without a receipt, or after `silentTicksMax` intervals without any data.

const mebibyte = 1024 * 1024
const channelCount = 3
/** Each frame starts with its length. A probe is an empty frame, so it consists of only this head. */
const headBytes = 4
const probeBytes = headBytes
/** The offset of the body's length in a greeting, and of the body itself. */
const greetingLengthAt = 12
const greetingBodyAt = 16
/** Nothing listens at this port. */
const unusedPort = 1

afterEach(cleanUp)

async function readHandshakeAnswer(socket: Socket): Promise<ReturnType<typeof readAnswer>> {
  let received: Uint8Array = new Uint8Array(0)
  socket.on('data', (bytes: Uint8Array) => (received = Buffer.concat([received, bytes])))
  await eventually(() => expect(readAnswer(received)).toBeDefined())
  return readAnswer(received)
}

async function untilClosed(socket: Socket): Promise<void> {
  socket.on('error', () => {})
  socket.resume()
  // Not `once` of node:events: a connection that is reset is closed all the same.
  if (!socket.closed) await new Promise<void>((resolve) => void socket.once('close', () => resolve()))
}

/** Waits until the connection is open, and sends one frame. */
const sendWhenConnected = async (
  node: TransportNode,
  to: NodeId,
  channel: Channel,
  ...parts: Uint8Array[]
): Promise<void> => {
  await eventually(() => expect(node.transport.send(to, channel, parts)).toBe(true))
}

const receivedTexts = (node: TransportNode): string[] =>
  node.recorder.frames.map(({ from, bytes }) => `${from}: ${new TextDecoder().decode(bytes)}`)
const text = (value: string): Uint8Array => new TextEncoder().encode(value)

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

test('parts may be reused as soon as send returns, even if the kernel has not taken them yet', async () => {
  const peer = new RawPeer()
  const a = await start('a', { b: await peer.listen() })
  const part = new Uint8Array(300_000)
  await sendWhenConnected(a, 'b', 'bulk', part)
  // A probe follows a large frame.
  await eventually(() => expect(peer.received.bulk).toBe(headBytes + part.length + probeBytes))

  // From now on, note each frame's value, or -1 if its bytes are not all the same.
  const frames = new FrameReader()
  const seen: number[] = []
  peer.channels.bulk?.on('data', (bytes: Uint8Array) => {
    frames.push(bytes, (payload) => {
      const value = payload[0] ?? -1
      const isUniform = Buffer.alloc(payload.length, payload[0]).equals(payload)
      seen.push(isUniform ? value : -1)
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

test('without a connection, a frame is dropped and send returns false', async () => {
  const a = await start('a', { b: unusedPort })

  expect(a.transport.send('b', 'urgent', [text('x')])).toBe(false)
  expect(a.transport.send('nobody', 'urgent', [text('x')])).toBe(false)
  await eventually(() => expect(a.warnings.join()).toContain('no connection to b, retrying: connect ECONNREFUSED'))
  expect(a.warnings.length).toBe(1)
})

test('a restarted peer is dialed again, and the member is notified', async () => {
  const b = await start('b', {}, {}, await freePorts(1))
  const a = await start('a', { b: b.port })
  await sendWhenConnected(a, 'b', 'bulk', text('before'))
  await eventually(() => expect(receivedTexts(b)).toEqual(['a: before']))

  await b.transport.close()
  await eventually(() => expect(a.transport.send('b', 'urgent', [text('lost')])).toBe(false))

  const again = await start('b', {}, {}, b.port)
  await eventually(() => expect(a.recorder.connections).toEqual(['b', 'b']))

  await sendWhenConnected(a, 'b', 'bulk', text('after'))
  await eventually(() => expect(receivedTexts(again)).toContain('a: after'))
})

test('a peer that connects is dialed immediately, whatever the backoff', async () => {
  const port = await freePorts(1)
  const a = await start('a', { b: port }, { backoffMin: 3_600_000, backoffMax: 3_600_000 })
  // Let a's first attempt fail. Its next one would be in an hour.
  await pause(50)
  expect(a.recorder.connections).toEqual([])

  const b = await start('b', { a: a.port }, {}, port)
  await sendWhenConnected(a, 'b', 'snapshot', text('piece'))

  await eventually(() => expect([a.recorder.connections, receivedTexts(b)]).toEqual([['b'], ['a: piece']]))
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
  // The kernels of both sides take some megabytes before anything is queued here.
  for (let dropped = 0; dropped < 200;) {
    if (a.transport.send('b', 'bulk', [entries])) accepted++
    else dropped++
    expect(a.transport.queued('b', 'bulk')).toBeLessThanOrEqual(queueBytesMax.bulk)
    // Let the socket write now and then.
    if (accepted % 16 === 0) await pause(0)
  }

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

  await eventually(() => expect(hung.received.bulk).toBeGreaterThan(0))
  const probed = hung.channels.bulk
  await eventually(() => expect(hung.channels.bulk === probed).toBe(false))
})

test('a silent connection is closed', async () => {
  const a = await start('a', {}, { tick: 5, silentTicksMax: 4 })

  const socket = await dial(a.port)
  socket.write(greeting())
  expect((await readHandshakeAnswer(socket))?.answer).toEqual({ version: formatVersions.highest })

  await untilClosed(socket)
  expect(a.warnings).toEqual([])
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

test('an impossible receipt closes the connection', async () => {
  const peer = new RawPeer()
  const a = await start('a', { b: await peer.listen() })
  await sendWhenConnected(a, 'b', 'urgent', text('x'))

  // A receipt says how many bytes the peer has read. This one claims 2 ** 32, but only 9 were sent: a probe and the
  // frame.
  peer.channels.urgent?.write(Uint8Array.of(0, 0, 0, 0, 1, 0, 0, 0))
  await eventually(() => expect(a.warnings.join()).toContain('acknowledges 4294967296 bytes, expected 0 to 9'))
})

test('the member receives the handshake, and its refusal reaches the peer', async () => {
  const a = await start('a')
  const refusal = (hello: Hello): Refusal => ({
    code: 'cluster-mismatch',
    message: `no ${hello.cluster} for ${hello.to}`,
  })
  a.recorder.welcome = (hello, answer) => answer(refusal(hello))

  const socket = await dial(a.port)
  const hello = { cluster: 'f'.repeat(16), from: 'x', to: 'z', diskId: 'd', protocol: 'raft', contact: '' }
  socket.write(greeting({ hello }))

  expect((await readHandshakeAnswer(socket))?.answer).toEqual({ refusal: refusal(hello) })
  await untilClosed(socket)
  expect(a.warnings.join()).toContain(refusal(hello).message)
})

test('a refused peer is told why once, and retries later', async () => {
  const b = await start('b')
  b.recorder.welcome = (_, answer) => answer({ code: 'lost-disk', message: 'member a has lost its disk' })
  const a = await start('a', { b: b.port })

  await eventually(() => expect(a.recorder.refusals.length).toBeGreaterThan(0))
  expect(a.recorder.refusals[0]).toEqual({ code: 'lost-disk', message: 'member a has lost its disk' })

  b.recorder.welcome = (_, answer) => answer(undefined)
  await sendWhenConnected(a, 'b', 'urgent', text('x'))
  expect(a.warnings.filter((warning) => warning.includes('lost its disk')).length).toBe(1)
})

test('a peer without a common version is refused with both ranges, even if its greeting is unreadable', async () => {
  const a = await start('a')

  const socket = await dial(a.port)
  socket.write(greeting({ versions: { lowest: 7, highest: 9 } }))
  // The refusal must arrive although many bytes follow that this release cannot interpret.
  socket.write(new Uint8Array(200_000))

  expect((await readHandshakeAnswer(socket))?.answer).toMatchObject({ refusal: { code: 'version' } })
  await untilClosed(socket)
  expect(a.warnings.join()).toMatch(new RegExp(`7 to 9, .* ${formatVersions.lowest} to ${formatVersions.highest}`, 'u'))
  expect(a.recorder.greetings).toEqual([])
})

test.each([
  ['HTTP', text('GET /health HTTP/1.1\r\n\r\n'), 'begins with'],
  ['a frame before the welcome', Buffer.concat([greeting(), frame(1, 2)]), 'before the handshake completed'],
  [
    'a body too long',
    Buffer.concat([greeting().subarray(0, greetingLengthAt), Uint8Array.of(255, 255, 255, 255)]),
    '4294967295 bytes',
  ],
])('an invalid connection is closed and the reason logged: %s', async (_, bytes, reason) => {
  const a = await start('a')

  const socket = await dial(a.port)
  socket.write(bytes)
  await untilClosed(socket)

  expect(a.warnings.join()).toContain(reason)
  expect(a.recorder.frames).toEqual([])
})

test('frames that arrive before the handshake completes are refused', async () => {
  const a = await start('a')
  const answers: (() => void)[] = []
  // The member delays its answers, so the handshake stays incomplete.
  a.recorder.welcome = (_, answer) => void answers.push(() => answer(undefined))

  const socket = await dial(a.port)
  socket.write(greeting())
  await eventually(() => expect(a.recorder.greetings.length).toBe(1))

  socket.write(frame(1))
  await untilClosed(socket)
  // An answer that comes too late has no effect.
  for (const answer of answers) answer()

  expect(a.warnings.join()).toContain('5 bytes arrived before the handshake completed')
  expect(a.recorder.frames).toEqual([])
})

test('an oversized frame closes the connection, after earlier frames were delivered', async () => {
  const a = await start('a')
  const socket = await dial(a.port)
  socket.write(greeting())
  await readHandshakeAnswer(socket)

  const oversizedLength = new Uint8Array(Uint32Array.of(frameMax + 1).buffer)
  socket.write(Buffer.concat([frame(1, 2), oversizedLength]))
  await untilClosed(socket)

  expect(a.recorder.frames.map(({ bytes }) => [...bytes])).toEqual([[1, 2]])
  expect(a.warnings.join()).toContain(`a frame of ${frameMax + 1} bytes exceeds the limit`)
})

test('a slow handshake is closed', async () => {
  const a = await start('a', {}, { handshakeTimeout: 50 })

  const slow = await dial(a.port)
  slow.write(greeting().subarray(0, 7))
  await untilClosed(slow)

  expect(a.warnings.join()).toContain('handshake not completed within 50 ms')
})

test('the oldest of too many handshakes is closed', async () => {
  const a = await start('a', {}, { handshakeTimeout: 3_600_000, strangersMax: 2 })
  const oldest = await dial(a.port)
  await Promise.all([dial(a.port), dial(a.port)])

  await eventually(() => expect(a.warnings.join()).toContain('more than 2 connections'))
  await untilClosed(oldest)
})

test('a greeting in single bytes is understood', async () => {
  const a = await start('a')
  const socket = await dial(a.port)

  socket.setNoDelay(true)
  for (const byte of greeting()) {
    socket.write(Uint8Array.of(byte))
    await pause(0)
  }

  expect((await readHandshakeAnswer(socket))?.answer).toEqual({ version: formatVersions.highest })
})

test('random input from non-members never reaches the member', async () => {
  const a = await start('a', {}, { handshakeTimeout: 20 })

  await fc.assert(
    fc.asyncProperty(fc.uint8Array({ minLength: 1, maxLength: 80 }), fc.boolean(), async (bytes, hasValidHead) => {
      const socket = await dial(a.port)
      socket.end(hasValidHead ? Buffer.concat([greeting().subarray(0, greetingBodyAt), bytes]) : bytes)
      await untilClosed(socket)
    }),
    { numRuns: 60 },
  )

  expect(a.halts).toEqual([])
  expect(a.recorder.frames).toEqual([])
  // They must not be able to flood the log.
  expect(a.warnings.length).toBeLessThanOrEqual(10)

  const b = await start('b', { a: a.port })
  await sendWhenConnected(b, 'a', 'urgent', text('still here'))
  await eventually(() => expect(receivedTexts(a)).toEqual(['b: still here']))
})

test('a new connection of the same peer and channel replaces the old one', async () => {
  const a = await start('a')
  const old = await dial(a.port)
  old.write(greeting())
  await readHandshakeAnswer(old)

  const other = await dial(a.port)
  other.write(greeting({ channel: 'bulk' }))
  await readHandshakeAnswer(other)

  const next = await dial(a.port)
  next.write(greeting())
  await readHandshakeAnswer(next)
  await untilClosed(old)

  other.write(frame(1))
  next.write(frame(2))
  await eventually(() => expect(new Set(a.recorder.frames.map(({ bytes }) => bytes[0]))).toEqual(new Set([1, 2])))
})

test('one connection delivers a limited number of bytes per event loop iteration', async () => {
  const b = await start('b', {}, { turnBytesMax: 64 * 1024 })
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

  await sendWhenConnected(a, 'b', 'bulk', new Uint8Array(1000))
  for (let i = 0; i < 4000; i++) a.transport.send('b', 'bulk', [new Uint8Array(1000)])

  await eventually(() => expect(perTurn.reduce((sum, bytes) => sum + bytes, 0)).toBe(4_001_000))
  // The limit may be exceeded by one chunk of the stream, and by the frame that this chunk completes.
  expect(Math.max(...perTurn)).toBeLessThanOrEqual(2 * 64 * 1024 + 1000)
})

test('an address in use is reported with advice', async () => {
  const a = await start('a')
  await expect(start('b', {}, {}, a.port)).rejects.toMatchObject({
    name: 'StartFailed',
    message: `cannot listen for peers on 127.0.0.1:${a.port}: the address is in use; stop the other process, or give this member another peer address`,
    detail: { code: 'address', host: '127.0.0.1', port: a.port },
  })
})

test('frames sent before close arrive, and nothing is sent after destroy', async () => {
  const b = await start('b')
  const a = await start('a', { b: b.port })

  await sendWhenConnected(a, 'b', 'urgent', text('hello'))
  await sendWhenConnected(a, 'b', 'urgent', text('last words'))
  await a.transport.close()
  await eventually(() => expect(receivedTexts(b)).toEqual(['a: hello', 'a: last words']))

  const c = await start('c', { b: b.port })
  await sendWhenConnected(c, 'b', 'urgent', text('hello'))
  await eventually(() => expect(receivedTexts(b)).toContain('c: hello'))
  c.transport.send('b', 'urgent', [text('never said')])
  c.transport.destroy()
  expect(c.transport.send('b', 'urgent', [text('nor this')])).toBe(false)

  // Once a later peer's frame has arrived, c's would have too.
  await sendWhenConnected(await start('d', { b: b.port }), 'b', 'urgent', text('hello'))
  await eventually(() => expect(receivedTexts(b)).toContain('d: hello'))
  expect(receivedTexts(b).filter((line) => line.startsWith('c'))).toEqual(['c: hello'])
})
