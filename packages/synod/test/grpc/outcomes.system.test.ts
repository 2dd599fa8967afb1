/** Tests of the status codes under which calls are counted, because alerts depend on them. */
import { afterEach, expect, test } from 'vitest'
import { Code, type GrpcServer } from '../../src/grpc/index.ts'
import { channelTo, closeAll, listening } from '../fixtures/grpc/sample-servers.ts'
import { eventually, Handlers, open } from '../fixtures/grpc/stream-samples.ts'

afterEach(closeAll)

/** How often each status code has occurred in calls of one method. */
function outcomes(server: GrpcServer, path: string): Record<number, number> {
  const method = server.counters.methods.find((candidate) => candidate.path === path)
  const counted = (method?.handled ?? []).map((count, code) => [code, count] as const)
  return Object.fromEntries(counted.filter(([, count]) => count > 0))
}

test('pitfall W9: a stream whose client ends, cancels or disconnects never counts as unavailable', async () => {
  const handlers = new Handlers()
  const { server, port } = await listening({ routes: handlers.routes })
  const channel = channelTo(port)

  const ended = open(channel, '/t.S/Echo')
  ended.stream.end()
  await ended.ended()
  expect(outcomes(server, '/t.S/Echo')).toEqual({ [Code.ok]: 1 })

  // The server keeps Hold streams open. `handlers.calls` lists those that have begun, and `seen` those that have ended.
  const cancelled = open(channel, '/t.S/Hold')
  const disconnected = open(channel, '/t.S/Hold')
  await eventually(() => handlers.calls.length === 2)

  cancelled.stream.cancel()
  await eventually(() => handlers.seen.length === 1)
  channel.close()
  await disconnected.ended()
  await eventually(() => server.counters.streamsOpen === 0)

  expect(outcomes(server, '/t.S/Hold')).toEqual({ [Code.cancelled]: 2 })
})
