import type { Socket } from 'node:net'
import { setTimeout as pause } from 'node:timers/promises'
import { afterEach, expect, test } from 'vitest'
import { formatVersions, type Channel, type Hello, type Refusal } from '../../core/index.ts'
import { cleanUp, dial, frame, greeting, start } from '../../../test/fixtures/transport/transport-fixture.ts'
import { eventually } from '../../../test/fixtures/transport/eventually.ts'
import { readHandshakeAnswer, untilClosed } from '../../../test/fixtures/transport/exchanges.ts'

// Checks how a transport answers the greeting with which a peer begins each connection. `start('a', peers, limits)`
// starts a transport for member a. Its `recorder` notes what the member would receive, and `recorder.welcome` answers
// greetings for the member. `dial` opens a bare socket, and `greeting()` returns the bytes of a valid greeting.

afterEach(cleanUp)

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

test('a peer without a common version is refused with both ranges, even if its greeting is unreadable', async () => {
  const a = await start('a')

  const socket = await dial(a.port)
  socket.write(greeting({ versions: { lowest: 7, highest: 9 } }))
  // The refusal must arrive although many bytes follow that this release cannot interpret.
  socket.write(new Uint8Array(200_000))

  expect((await readHandshakeAnswer(socket))?.answer).toMatchObject({ refusal: { code: 'version' } })
  await untilClosed(socket)
  const ownRange = `${formatVersions.lowest} to ${formatVersions.highest}`
  expect(a.warnings.join()).toMatch(new RegExp(`7 to 9, .* ${ownRange}`, 'u'))
  expect(a.recorder.greetings).toEqual([])
})

test('a slow handshake is closed', async () => {
  const a = await start('a', {}, { handshakeTimeout: 50 })

  const slow = await dial(a.port)
  slow.write(greeting().subarray(0, 7))
  await untilClosed(slow)

  expect(a.warnings.join()).toContain('handshake not completed within 50 ms')
})

test('the oldest of too many handshakes is closed', async () => {
  // `strangersMax` limits the connections that have not completed their handshake.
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

test('a new connection of the same peer and channel replaces the old one', async () => {
  const a = await start('a')
  const connectOn = async (channel: Channel): Promise<Socket> => {
    const socket = await dial(a.port)
    socket.write(greeting({ channel }))
    await readHandshakeAnswer(socket)
    return socket
  }
  const oldUrgent = await connectOn('urgent')
  const bulk = await connectOn('bulk')

  const newUrgent = await connectOn('urgent')
  await untilClosed(oldUrgent)

  // The other two connections still deliver frames.
  bulk.write(frame(1))
  newUrgent.write(frame(2))
  await eventually(() => expect(new Set(a.recorder.frames.map(({ bytes }) => bytes[0]))).toEqual(new Set([1, 2])))
})
