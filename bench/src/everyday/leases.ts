import { connect, type GrpcChannel } from 'synod/internal/grpc'
import { leaseGrantRequest, leaseIdRequest, paths, readLeaseSeconds } from '../etcd-api.ts'
import { callTimeoutMs, repeated, type Figure, type Members } from './workload.ts'

const clientsMax = 32
const ttlSeconds = 300
const warmUpMs = 1500
const measuredMs = 1000

/** Renewals and `TimeToLive`, all sent to a follower. Each client has its own lease and stream. */
export async function leases([, follower]: Members): Promise<Figure[]> {
  const ids = Array.from({ length: clientsMax }, (_, client) => BigInt(client + 1))
  for (const id of ids) await follower.endpoint.call(paths.leaseGrant, leaseGrantRequest(id, ttlSeconds), callTimeoutMs)

  const channel = connect('127.0.0.1', follower.place.clientPort)
  const renewers = ids.map((id) => renewer(channel, id))
  const renew = async (client: number): Promise<void> => renewers[client]?.()
  const askTime = async (): Promise<void> => {
    const left = readLeaseSeconds(
      await follower.endpoint.call(paths.leaseTimeToLive, leaseIdRequest(1n), callTimeoutMs),
    )
    if (left <= 0 || left > ttlSeconds) throw new Error(`a lease of ${ttlSeconds} s has ${left} s left`)
  }

  const manyRenewals = await measureRate(clientsMax, renew)
  const singleRenewals = await measureRate(1, renew)
  const timeRequests = await measureRate(1, askTime)
  channel.close()

  return [
    { name: 'Renewals per second at a follower, 1 client', value: singleRenewals, target: { atLeast: 1 } },
    { name: `Renewals per second at a follower, ${clientsMax} clients`, value: manyRenewals, target: { atLeast: 1.5 } },
    { name: '`TimeToLive` per second at a follower, 1 client', value: timeRequests, target: { atLeast: 1 } },
  ]
}

/** Opens a keep-alive stream, and returns a function that renews the lease once. */
function renewer(channel: GrpcChannel, id: bigint): () => Promise<void> {
  const request = leaseIdRequest(id)
  let awaited: PromiseWithResolvers<void> | undefined
  const stream = channel.stream(paths.leaseKeepAlive, {
    message: (message) => {
      if (readLeaseSeconds(message) === ttlSeconds) awaited?.resolve()
      else awaited?.reject(new Error(`lease ${id} was not renewed`))
    },
    ended: (error) => awaited?.reject(new Error(`a keep-alive stream has ended: ${error?.message}`)),
  })
  return async () => {
    awaited = Promise.withResolvers()
    stream.send(request)
    return awaited.promise
  }
}

/** Returns the calls per second of all clients together, after a warm-up. */
async function measureRate(clients: number, call: (client: number) => Promise<void>): Promise<number> {
  const runFor = async (ms: number): Promise<number> => {
    const began = performance.now()
    const calls = await repeated(clients, () => performance.now() < began + ms, call)
    return (1000 * calls) / (performance.now() - began)
  }

  await runFor(warmUpMs)
  return runFor(measuredMs)
}
