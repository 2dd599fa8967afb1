import { setTimeout as sleep } from 'node:timers/promises'
import { connect, type GrpcChannel } from 'synod/internal/grpc'
import type { ServerProcess } from '../cluster.ts'
import { compactRequest, paths, rangeRequest, readRevision, readTxn, txnRequest } from '../etcd-api.ts'
import { cpuUs, residentBytes } from '../machine.ts'
import { MessageWriter } from '../protobuf.ts'
import { callTimeoutMs, paced, repeated, type Figure, type Members } from './workload.ts'

const objects = 20_000
const kinds = 5
const root = '/objects/'
const rootEnd = '/objects0'
const updatesPerSecond = 1200
/** Each compaction keeps this many revisions, so the store holds one to two times as many old ones. */
const updatesPerCompaction = 6000
const seconds = 20
const settleMs = 3000

const prefixOf = (n: number): string => `${root}kind-${n % kinds}/`
const keyOf = (n: number): string => `${prefixOf(n)}${(Math.imul(n, 0x9e3779b1) >>> 0).toString(36)}`
const anyObject = (): number => Math.floor(Math.random() * objects)

/** The API servers of a Kubernetes cluster, one at each member. */
class ApiServers {
  private readonly members: Members
  /** The revision of each object's last known change. */
  private readonly revisions = new Float64Array(objects)
  private compactNext = 0

  constructor(members: Members) {
    this.members = members
  }

  async call(n: number, path: string, request: Uint8Array): Promise<Uint8Array> {
    const member = this.members[n % this.members.length] ?? this.members[0]
    return member.endpoint.call(path, request, callTimeoutMs)
  }

  /** Writes 2 to 8 KiB if the object is unchanged, and reads it otherwise. */
  async update(n: number, object: number): Promise<void> {
    const key = keyOf(object)
    const request = txnRequest({
      guard: { key, modRevision: this.revisions[object] ?? 0 },
      success: [{ put: { key, value: 'x'.repeat(2048 + Math.floor(6144 * Math.random())) } }],
      failure: [{ range: { key } }],
    })
    const { succeeded, revision, ranges } = readTxn(await this.call(n, paths.txn, request))
    this.revisions[object] = succeeded ? revision : (ranges[0]?.found[0]?.modRevision ?? 0)
  }

  /** Compacts the revision that was current at the last call. */
  async compact(): Promise<void> {
    const revision = this.compactNext
    this.compactNext = readRevision(await this.call(0, paths.range, rangeRequest({ key: root })))
    if (revision > 0) await this.call(0, paths.compact, compactRequest(revision))
  }

  /** The nth update, and the other requests that are due with it. */
  async step(n: number): Promise<void> {
    await this.update(n, anyObject())
    if (n % 3 === 0) await this.call(n / 3, paths.range, rangeRequest({ key: keyOf(anyObject()) }))
    if (n % 250 === 0)
      await this.call(n, paths.range, rangeRequest({ key: prefixOf(n / 250), prefix: true, limit: 500 }))
    if (n % updatesPerCompaction === 0) await this.compact()
  }

  async deleteAll(): Promise<void> {
    const request = new MessageWriter().bytes(1, root).bytes(2, rootEnd).done()
    const revision = readRevision(await this.call(0, paths.deleteRange, request))
    await this.call(0, paths.compact, compactRequest(revision, true))
  }
}

/** Watches all objects, with their previous values, until the returned connection is closed. */
function watchAll({ place }: ServerProcess, onEvents: (bytes: number) => void): GrpcChannel {
  const channel = connect('127.0.0.1', place.clientPort)
  const create = new MessageWriter().bytes(1, root).bytes(2, rootEnd).int(6, true).done()
  const stream = channel.stream('/etcdserverpb.Watch/Watch', {
    message: ({ length }) => onEvents(length),
    ended: () => {},
  })
  stream.send(new MessageWriter().message(1, create).done())
  return channel
}

/** Conditional updates of watched objects, mixed with gets, lists and compactions. Then everything is deleted. */
export async function kubernetes(members: Members): Promise<Figure[]> {
  const servers = new ApiServers(members)
  const resident = (): number => Math.max(...members.map(({ pid }) => residentBytes(pid))) / 2 ** 20
  const cpu = (): number => members.reduce((sum, { pid }) => sum + cpuUs(pid), 0)

  // Create the objects.
  await repeated(
    48,
    (started) => started < objects,
    async (client, n) => servers.update(client, n),
  )

  // Watch them at every member, and measure the updates.
  let watchedBytes = 0
  const watches = members.map((member) => watchAll(member, (bytes) => (watchedBytes += bytes)))
  let peak = 0
  const sampler = setInterval(() => (peak = Math.max(peak, resident())), 250)
  const cpuBefore = cpu()
  await paced(updatesPerSecond, seconds, async (n) => servers.step(n)).finally(() => clearInterval(sampler))
  const updates = updatesPerSecond * seconds
  const cpuPerUpdate = (cpu() - cpuBefore) / updates
  for (const channel of watches) channel.close()
  if (watchedBytes < members.length * updates * 4096) throw new Error(`the watches received only ${watchedBytes} bytes`)

  await servers.deleteAll()
  await sleep(settleMs)
  return [
    { name: 'Kubernetes mix: CPU for an update, µs', value: cpuPerUpdate, target: { atMost: 0.4 } },
    { name: 'Kubernetes mix: peak resident memory, MiB', value: peak, target: { atMost: 1 } },
    { name: 'The same after all is deleted and compacted, MiB', value: resident() },
  ]
}
