import { once } from 'node:events'
import { afterEach, expect, test } from 'vitest'
import type { Hello } from '../../core/index.ts'
import { readAnswer } from './handshake.ts'
import {
  cleanUp,
  cluster,
  dial,
  greeting,
  start,
  type TransportNode,
} from '../../../test/fixtures/transport/transport-fixture.ts'
import { eventually } from '../../../test/fixtures/transport/eventually.ts'

// If two processes run with copies of one directory, peers accept the first and refuse the second. A member that was
// restarted is accepted. Peers tell processes apart by a random ID in the greeting that begins each connection.
//
// `start('a', { b: port }, limits)` starts a transport for member a over real sockets. Its `recorder` notes what the
// member would receive.

/** A short interval for the transport's timer, in milliseconds, so that the tests need not wait long. */
const limits = { tick: 20 }
const hello: Hello = { cluster, from: 'x', to: 'b', diskId: 'disk-x', protocol: 'raft', contact: '' }
/** The answer to a greeting that is accepted. It names the format version. */
const accepted = { version: 3 }

afterEach(cleanUp)

/** Whether b has accepted the node's connection. */
const canSendToB = ({ transport }: TransportNode): boolean => transport.send('b', 'urgent', [Uint8Array.of(1)])

/** Greets b as member x with this process ID, and returns the answer. The socket then stays open and silent. */
async function greetAs(processId: string, b: TransportNode): Promise<unknown> {
  const socket = await dial(b.port)
  socket.write(greeting({ process: processId, hello }))
  const [bytes] = (await once(socket, 'data')) as [Uint8Array]
  return readAnswer(bytes)?.answer
}

test('the second process of a member is refused, once, while the first one lives', async () => {
  const b = await start('b', {}, limits)
  const first = await start('a', { b: b.port }, limits)
  await eventually(() => expect(canSendToB(first)).toBe(true))

  const second = await start('a', { b: b.port }, limits)
  // It retries and is refused several times, but b warns only once.
  await eventually(() => expect(second.recorder.refusals.length).toBeGreaterThan(2))

  expect(second.recorder.refusals[0]).toMatchObject({
    code: 'running-elsewhere',
    message: expect.stringMatching(
      /^member a is already running in another process, which connects from 127\.0\.0\.1:\d+/,
    ),
  })
  expect(second.recorder.connections).toEqual([])
  expect(first.recorder.connections).toEqual(['b'])
  expect(canSendToB(first)).toBe(true)
  expect(b.warnings).toEqual([expect.stringContaining('a peer was refused (running-elsewhere)')])
})

test('a restarted member is accepted', async () => {
  const b = await start('b', {}, limits)
  const first = await start('a', { b: b.port }, limits)
  await eventually(() => expect(canSendToB(first)).toBe(true))

  first.transport.destroy()
  const again = await start('a', { b: b.port }, limits)

  await eventually(() => expect(canSendToB(again)).toBe(true))
  expect(again.recorder.refusals).toEqual([])
})

test('a member is accepted again after its machine vanished without closing its connections', async () => {
  // With this limit, b never closes a connection for its silence, so the old one is still open when the new one
  // arrives. b watches the old one for a few ticks, hears nothing, and concludes that its process is dead.
  const b = await start('b', {}, { ...limits, silentTicksMax: 1_000_000 })
  await greetAs('before the crash', b)

  const answer = await greetAs('after the crash', b)

  expect(answer).toEqual(accepted)
})
