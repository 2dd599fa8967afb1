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

// Goal: if two processes run with copies of one directory, peers accept the first and refuse the second; a member that
// was restarted is accepted. Method: transports over real sockets, with short ticks. `start('a', { b: port }, limits)`
// starts a transport for member a, whose `recorder` notes what the member would receive. `dial` opens a raw socket, on
// which a test sends the `greeting` of a member x. A greeting has a random ID of its process, except from Synod's first
// release.

const limits = { tick: 20 }
const hello: Hello = { cluster, from: 'x', to: 'b', diskId: 'disk-x', protocol: 'raft', contact: '' }
/** The answer to a greeting that is accepted. It names the format version. */
const accepted = { version: 3 }

afterEach(cleanUp)

/** Whether b has accepted the node's connection. */
const canSendToB = ({ transport }: TransportNode): boolean => transport.send('b', 'urgent', [Uint8Array.of(1)])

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
  // b never closes a connection for its silence, so the old one is still open when the new one arrives.
  const b = await start('b', {}, { ...limits, silentTicksMax: 1_000_000 })
  // The old process completes its handshake, and then stays silent.
  const gone = await dial(b.port)
  gone.write(greeting({ process: 'before', hello }))
  await once(gone, 'data')

  const again = await dial(b.port)
  again.write(greeting({ process: 'after', hello }))
  const [bytes] = (await once(again, 'data')) as [Uint8Array]

  expect(readAnswer(bytes)?.answer).toEqual(accepted)
})

test('earlier releases send no process ID, and are still accepted', async () => {
  const b = await start('b', {}, limits)

  for (const process of ['new', undefined, 'newer']) {
    const socket = await dial(b.port)
    socket.write(greeting({ process, hello }))
    const [bytes] = (await once(socket, 'data')) as [Uint8Array]
    expect(readAnswer(bytes)?.answer).toEqual(accepted)
  }
})

test('a peer of the first release is refused while the cluster uses features that it lacks', async () => {
  let reason: string | undefined
  const anyPort = 0
  const noConfiguredAddresses = {}
  const b = await start('b', {}, limits, anyPort, noConfiguredAddresses, { refuseFirstRelease: () => reason })
  const answerTo = async (process: string | undefined): Promise<unknown> => {
    const socket = await dial(b.port)
    socket.write(greeting({ process, hello }))
    const [bytes] = (await once(socket, 'data')) as [Uint8Array]
    return readAnswer(bytes)?.answer
  }

  const firstRelease = undefined
  expect(await answerTo(firstRelease)).toEqual(accepted)

  reason = 'the cluster has users'
  expect(await answerTo(firstRelease)).toEqual({ refusal: { code: 'version', message: reason } })
  expect(await answerTo('new')).toEqual(accepted)
})
