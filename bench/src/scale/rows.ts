import { rmSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { awaitLeader, type ServerProcess } from '../cluster.ts'
import { CallFailed } from '../endpoint.ts'
import { restart } from '../engines/crashes.ts'
import { quantile } from '../engines/tables.ts'
import {
  memberAddRequest,
  memberIdRequest,
  memberListRequest,
  paths,
  rangeRequest,
  readMemberList,
} from '../etcd-api.ts'
import type { Call } from '../generator/plan.ts'
import { key } from '../load.ts'
import { total } from '../loaded-cluster.ts'
import { diskBytes, residentBytes } from '../machine.ts'
import { median } from '../median.ts'
import { equalLoadRow, putRow } from '../rows.ts'
import type { Values } from './figures.ts'
import { fewKeys, type GrowingCluster, isWithin, type Meanwhile, putBytes, stepMaxMs } from './growing-cluster.ts'
import { SnapshotWatch } from './snapshot-watch.ts'

/** One measurement at a number of keys. */
interface ScaleRow {
  readonly about: string
  /** With which numbers of keys it is run; default: all but the first, which is 1,000. */
  readonly at?: 'all' | 'last'
  readonly measure: (cluster: GrowingCluster, effort: Effort) => Promise<Values>
}

export interface Effort {
  /** How many the cluster has. */
  readonly keys: number
  /** How long a load takes that has no end by itself. */
  readonly ms: number
}

/** As many puts as the members can take. */
const busy = putRow(8, 32)
/** Few enough that both servers have time for other work. */
const steady = equalLoadRow(1000)
/** A disk is quiet if it writes no more than this in a second. It is waited for so long at most. */
const quietBytes = 1e6
const quietMaxMs = 30_000
/** For the members' next snapshots. */
const snapshotMaxMs = 300_000

/** In their order: memory first, since the others leave old revisions, and last what leaves most of them. */
export const scaleRows: Readonly<Record<string, ScaleRow>> = {
  memory: {
    about: 'resident memory of a member for a key',
    measure: async ({ members }, { keys }) => ({
      memory: total(members.map(({ pid }) => residentBytes(pid))) / members.length / keys,
    }),
  },
  puts: {
    about: 'puts a second',
    at: 'all',
    measure: async (cluster, { ms }) => ({ puts: await putsASecond(cluster, ms) }),
  },
  bytes: {
    about: 'bytes written to disk for a byte put, by one client',
    measure: async (cluster, { ms }) => {
      const written = await writtenBy(cluster)
      const { puts } = await cluster.whilePutting(putRow(1, 1), async () => sleep(ms))
      return { writtenByOne: written(puts) }
    },
  },
  range: {
    about: 'p99 of puts while another client reads 100,000 keys at once, again and again',
    measure: async (cluster, { ms }) => {
      const { endpoint } = await cluster.leader()
      const request = rangeRequest({ key: '\0', toEnd: true, limit: 100_000 })
      const load = await cluster.whilePutting(steady, async () => {
        const end = Date.now() + ms
        while (Date.now() < end) await endpoint.call(paths.range, request, stepMaxMs)
      })
      return { range: p99(during(load)) }
    },
  },
  follower: {
    about: 'a wiped follower until it is level again, under load; p99 of puts meanwhile',
    measure: async (cluster) => {
      const leader = await cluster.leader()
      const follower = cluster.members.find((member) => member !== leader) ?? leader
      await follower.kill()
      rmSync(follower.directory, { recursive: true })
      await replace(leader, follower)
      let level = 0
      const load = await cluster.whilePutting(steady, async () => {
        const started = await restart(cluster, follower, ['--initial-cluster-state', 'existing'])
        level = started.level / 1000
      })
      return { follower: level, besideFollower: p99(during(load)) }
    },
  },
  restart: {
    about: '`kill -9` of all members until the first linearizable read',
    measure: async (cluster) => {
      const killedAt = performance.now()
      await cluster.stop()
      for (const member of cluster.members) member.start()
      const reads = cluster.members.map(firstRead)
      const seconds = ((await Promise.race(reads)) - killedAt) / 1000
      await Promise.all(reads)
      await awaitLeader(cluster.members, stepMaxMs)
      return { restart: seconds }
    },
  },
  snapshot: {
    about: 'p99 of puts while a snapshot is written, to that without; bytes written for a byte put',
    at: 'last',
    measure: measureSnapshots,
  },
  kept: {
    about: 'puts a second, to those of a second cluster with 1,000 keys, in alternation',
    at: 'last',
    measure: measureKept,
  },
}

async function putsASecond(cluster: GrowingCluster, ms: number): Promise<number> {
  const load = await cluster.whilePutting(busy, async () => sleep(ms))
  return (1000 * during(load).length) / ms
}

const pairsOfLoads = 5

/** The machine's speed drifts while a large store is filled, so the row `puts` of minutes before is no measure. */
async function measureKept(cluster: GrowingCluster, { ms }: Effort): Promise<Values> {
  const small = cluster.another(`${cluster.name}-small`)
  const ratios: number[] = []
  try {
    await small.start(String(Date.now()))
    await small.grow(fewKeys)
    for (let i = 0; i < pairsOfLoads; i++) {
      const few = await putsASecond(small, ms)
      ratios.push((await putsASecond(cluster, ms)) / few)
    }
  } finally {
    await small.stop()
  }
  console.error(`${cluster.name}: the pairs of loads gave ${ratios.map((ratio) => ratio.toFixed(2)).join(', ')}`)
  return { putsKept: median(ratios) }
}

/**
 * Loads the members until each has written a snapshot, and for five times the usual time at least: the first snapshot
 * also has puts of earlier loads.
 */
async function measureSnapshots(cluster: GrowingCluster, { ms }: Effort): Promise<Values> {
  const watch = new SnapshotWatch(cluster.members)
  const written = await writtenBy(cluster)
  const { interval, puts } = await cluster.whilePutting(busy, async () => {
    const [least, end] = [Date.now() + 5 * ms, Date.now() + snapshotMaxMs]
    while (Date.now() < (watch.allFinished ? least : end)) {
      await sleep(20)
      watch.look()
    }
  })
  const writtenByMany = written(puts)
  if (!watch.allFinished) {
    console.error(`${cluster.name}: some member wrote no snapshot within ${snapshotMaxMs / 1000} s`)
    return { writtenByMany }
  }
  const counted = during({ interval, puts })
  const [beside, without] = [true, false].map((is) =>
    p99(counted.filter((put) => isWithin(put, watch.intervals) === is)),
  ) as [number, number]
  return { writtenByMany, withoutSnapshot: without, snapshot: beside / without }
}

/** Counts from now on: returns what a member has written for each byte of these puts. */
async function writtenBy(cluster: GrowingCluster): Promise<(puts: readonly Call[]) => number> {
  const written = (): number => diskBytes(cluster.folder)
  // first what earlier loads have left to do, such as a segment for later puts
  const end = Date.now() + quietMaxMs
  for (let before = 0; written() - before > quietBytes && Date.now() < end; await sleep(1000)) before = written()
  const before = written()
  return (puts) => (written() - before) / cluster.members.length / (puts.length * putBytes)
}

/** Exchanges the follower, which has lost its directory, for a new member at its address. */
async function replace({ endpoint }: ServerProcess, { place }: ServerProcess): Promise<void> {
  const url = `http://127.0.0.1:${place.knownPeerPort}`
  const call = async (path: string, message: Uint8Array): Promise<Uint8Array> => endpoint.call(path, message, 10_000)
  let lost: bigint | undefined
  for (const end = Date.now() + 60_000; ;) {
    try {
      const member = readMemberList(await call(paths.memberList, memberListRequest())).find(({ peerUrls }) =>
        peerUrls.includes(url),
      )
      lost ??= member?.id
      if (member === undefined) await call(paths.memberAdd, memberAddRequest(url, false))
      else if (member.id === lost) await call(paths.memberRemove, memberIdRequest(lost))
      else return
    } catch (error) {
      // for some seconds after a change of its connections, etcd refuses to change its members
      if (!(error instanceof CallFailed) || Date.now() > end) throw error
      await sleep(200)
    }
  }
}

/** Resolves with the time of a member's first answer to a linearizable read. */
async function firstRead({ endpoint }: ServerProcess): Promise<number> {
  for (const end = performance.now() + stepMaxMs; ;) {
    try {
      await endpoint.call(paths.range, rangeRequest({ key }), 1000)
      return performance.now()
    } catch (error) {
      if (!(error instanceof CallFailed) || performance.now() > end) throw error
      await sleep(10)
    }
  }
}

/** The puts that were under way in the time of a load that counts. */
function during({ puts, interval }: Meanwhile): readonly Call[] {
  return puts.filter((put) => isWithin(put, [interval]))
}

function p99(puts: readonly Call[]): number {
  return quantile(
    puts.map(({ took }) => took),
    0.99,
  )
}
