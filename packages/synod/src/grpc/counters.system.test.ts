import { afterEach, expect, test } from 'vitest'
import { Code } from './index.ts'
import { channelTo, closeAll, start } from '../../test/fixtures/grpc/sample-servers.ts'

// Checks a server's counters after ten successful calls, and one call to an unknown method.

afterEach(closeAll)

test('bytes, streams, messages and status codes are counted', async () => {
  const { server, port } = await start()
  const channel = channelTo(port)

  for (let i = 0; i < 10; i++) await channel.unary('/t.T/Echo', new Uint8Array(1000))
  await expect(channel.unary('/t.T/Nope', new Uint8Array(0))).rejects.toMatchObject({ code: Code.unimplemented })

  const { counters } = server
  expect(counters).toMatchObject({ connectionsAccepted: 1, connectionsOpen: 1, streamsOpened: 11, streamsOpen: 0 })
  expect(counters.bytesReceived).toBeGreaterThan(10_000)
  expect(counters.bytesSent).toBeGreaterThan(10_000)

  const [echo] = counters.methods
  expect(echo).toMatchObject({ path: '/t.T/Echo', started: 10, messagesReceived: 10, messagesSent: 10 })
  expect(echo?.handled[Code.ok]).toBe(10)
  // The last entry counts all unknown paths.
  expect(counters.methods.at(-1)?.handled[Code.unimplemented]).toBe(1)
  expect(Object.values(counters.limitHits).every((hits) => hits === 0)).toBe(true)
})
