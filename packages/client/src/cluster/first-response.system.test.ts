import { Code, serve } from 'synod/internal/grpc'
import type { Route } from 'synod/internal/grpc'
import { expect, onTestFinished, test, vi } from 'vitest'
import { silent } from '../../../server/test/fixtures/one-node.ts'
import { leaseResponse } from '../../test/fixtures/client/scripted-server.ts'
import { renewLease } from '../leases/renewal.ts'
import { Cluster } from './cluster.ts'
import { endpointOf } from './endpoint.ts'
import { keepAlivePath } from './first-response.ts'

// Goal: a renewal, which is one request and one response on a stream, ends that stream properly. Method: servers with a
// scripted keep-alive call.

const timeout = 60_000
const leaseId = 1n

/** Connects to a server that handles keep-alive calls with this route. */
async function clusterWith(route: Route): Promise<Cluster> {
  const server = serve({ routes: new Map([[keepAlivePath, route]]), log: silent })
  onTestFinished(async () => server.close())

  const { port } = await server.listen('127.0.0.1', 0)
  const cluster = new Cluster({ endpoints: [endpointOf(`127.0.0.1:${port}`, 'http')], timeout })
  onTestFinished(() => cluster.close())
  return cluster
}

test('a lease is renewed through a proxy that cancels a stream when its client has finished sending', async () => {
  let isClosed = false
  const cluster = await clusterWith({
    stream: (call) => ({
      message: () => void setImmediate(() => call.send(leaseResponse({ id: Number(leaseId), ttl: 60 }))),
      halfClosed: () => {
        isClosed = true
        call.fail(Code.cancelled, 'context canceled')
      },
    }),
  })

  expect(await renewLease(cluster, leaseId)).toMatchObject({ id: leaseId, ttl: 60 })
  // The client finishes sending only after it has the response.
  await vi.waitUntil(() => isClosed, { timeout })
})

test('a renewal fails if the stream ends without a response', async () => {
  const cluster = await clusterWith({ stream: (call) => ({ message: () => call.end() }) })

  await expect(renewLease(cluster, leaseId)).rejects.toThrow('the response has no message')
})

test('an aborted renewal cancels its stream', async () => {
  const stop = new AbortController()
  let isCancelled = false
  const cluster = await clusterWith({
    stream: () => ({ message: () => stop.abort(), cancelled: () => void (isCancelled = true) }),
  })

  await expect(renewLease(cluster, leaseId, timeout, stop.signal)).rejects.toMatchObject({ name: 'Rejected' })
  await vi.waitUntil(() => isCancelled, { timeout })
})
