import { afterEach, expect, test, vi } from 'vitest'
import { cleanUp, start } from '../../../test/fixtures/transport/transport-fixture.ts'
import { eventually } from '../../../test/fixtures/transport/eventually.ts'
import { freePorts } from '../../../../../verify/free-ports.ts'
import { receivedTexts, sendWhenConnected, startAtPort, text } from '../../../test/fixtures/transport/exchanges.ts'
import { ConnectionFailures } from './connection-failures.ts'

// A transport keeps dialing a peer that is down or refuses it. `start('a', { b: port }, limits)` starts a transport for
// member a that dials b. Its `recorder` notes what the member would receive, such as each new connection. The recorder's
// `welcome` answers each greeting with a refusal, or with undefined to accept it.

/** Nothing listens at this port. */
const unusedPort = 1

afterEach(cleanUp)

test('without a connection, a frame is dropped and send returns false', async () => {
  const a = await start('a', { b: unusedPort })

  expect(a.transport.send('b', 'urgent', [text('x')])).toBe(false)
  expect(a.transport.send('nobody', 'urgent', [text('x')])).toBe(false)
  await eventually(() => expect(a.warnings.join()).toContain('no connection to b, retrying: connect ECONNREFUSED'))
  expect(a.warnings.length).toBe(1)
})

test('a failed connection tells a process that has ended from one that does not respond', async () => {
  const blocked = await start('b')
  blocked.recorder.welcome = () => undefined

  const a = await start('a', { b: blocked.port, c: unusedPort }, { handshakeTimeout: 100 })

  const processOf = (peer: string): string | undefined => a.transport.traffic.peers.get(peer)?.failure?.process
  await eventually(() => expect([processOf('b'), processOf('c')]).toEqual(['blocked', 'ended']))
})

test('a restarted peer is dialed again, and the member is notified', async () => {
  const b = await startAtPort(await freePorts(1), 'b')
  const a = await start('a', { b: b.port })
  await sendWhenConnected(a, 'b', 'bulk', text('before'))
  await eventually(() => expect(receivedTexts(b)).toEqual(['a: before']))

  await b.transport.close()
  await eventually(() => expect(a.transport.send('b', 'urgent', [text('lost')])).toBe(false))

  const again = await startAtPort(b.port, 'b')
  await eventually(() => expect(a.recorder.connections).toEqual(['b', 'b']))

  await sendWhenConnected(a, 'b', 'bulk', text('after'))
  await eventually(() => expect(receivedTexts(again)).toContain('a: after'))
})

test('a peer that connects is dialed immediately, whatever the backoff', async () => {
  const port = await freePorts(1)
  using failed = vi.spyOn(ConnectionFailures.prototype, 'record')
  const a = await start('a', { b: port }, { backoffMin: 3_600_000, backoffMax: 3_600_000 })
  // Let a's first attempt fail on each of its three channels. The next one would be in an hour.
  await eventually(() => expect(failed).toHaveBeenCalledTimes(3))

  const b = await startAtPort(port, 'b', { a: a.port })
  await sendWhenConnected(a, 'b', 'snapshot', text('piece'))

  await eventually(() => {
    expect(a.recorder.connections).toEqual(['b'])
    expect(receivedTexts(b)).toEqual(['a: piece'])
  })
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
