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
import { fewKeys, type GrowingCluster, isWithin, type BackgroundLoad, putBytes, stepMaxMs } from './growing-cluster.ts'
import { SnapshotWatch } from './snapshot-watch.ts'

/** A measurement that is repeated at several key counts. */
interface ScaleRow {
  readonly about: string
  /** The key counts at which it runs. By default, all except the first, which is 1,000. */
  readonly at?: 'all' | 'last'
  readonly measure: (cluster: GrowingCluster, settings: Settings) => Promise<Values>
}

export interface Settings {
  /** The number of keys in the cluster. */
  readonly keys: number
  /** The duration of an open-ended load. */
  readonly ms: number
}

/** A load that saturates the members. */
const busy = putRow(8, 32)
/** A load that leaves both servers time for other work. */
const steady = equalLoadRow(1000)
/** A disk counts as idle below `quietBytes` per second. We wait up to `quietMaxMs` for that. */
const quietBytes = 1e6
const quietMaxMs = 30_000
/** How long to wait for every member to write a snapshot. */
const snapshotMaxMs = 300_000

/**
 * In execution order. Memory is first because the other rows leave old revisions, and those that leave most are last.
 */
export const scaleRows: Readonly<Record<string, ScaleRow>> = {
  memory: {
    about: "a member's resident memory per key",
    measure: async ({ members }, { keys }) => ({
      memory: total(members.map(({ pid }) => residentBytes(pid))) / members.length / keys,
    }),
  },
  puts: {
    about: 'puts per second',
    at: 'all',
    measure: async (cluster, { ms }) => ({ puts: await putsPerSecond(cluster, ms) }),
  },
  bytes: {
    about: 'write amplification with one client',
    measure: async (cluster, { ms }) => {
      const written = await writtenBy(cluster)
      const { puts } = await cluster.whilePutting(putRow(1, 1), async () => sleep(ms))
      return { writtenByOne: written(puts) }
    },
  },
  range: {
    about: 'p99 of puts while another client repeatedly reads 100,000 keys',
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
    about: 'catch-up time of a wiped follower under load, and p99 of puts meanwhile',
    measure: async (cluster) => {
      const leader = await cluster.leader()
      const follower = cluster.members.find((member) => member !== leader) ?? leader
      await follower.kill()
      rmSync(follower.directory, { recursive: true })
      await replace(leader, follower)

      let caughtUp = 0
      const load = await cluster.whilePutting(steady, async () => {
        const started = await restart(cluster, follower, ['--initial-cluster-state', 'existing'])
        caughtUp = started.caughtUp / 1000
      })
      return { follower: caughtUp, besideFollower: p99(during(load)) }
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
    about: 'p99 of puts with and without a snapshot in progress; write amplification',
    at: 'last',
    measure: measureSnapshots,
  },
  kept: {
    about: 'throughput relative to a second cluster with 1,000 keys',
    at: 'last',
    measure: measureKept,
  },
}

async function putsPerSecond(cluster: GrowingCluster, ms: number): Promise<number> {
  const load = await cluster.whilePutting(busy, async () => sleep(ms))
  return (1000 * during(load).length) / ms
}

const pairsOfLoads = 5

/** Uses a second cluster as the baseline, because the machine's speed has drifted since the first `puts` row. */
async function measureKept(cluster: GrowingCluster, { ms }: Settings): Promise<Values> {
  const small = cluster.another(`${cluster.name}-small`)
  const ratios: number[] = []
  try {
    await small.start(String(Date.now()))
    await small.grow(fewKeys)
    for (let i = 0; i < pairsOfLoads; i++) {
      const few = await putsPerSecond(small, ms)
      ratios.push((await putsPerSecond(cluster, ms)) / few)
    }
  } finally {
    await small.stop()
  }

  console.error(`${cluster.name}: the pairs of loads gave ${ratios.map((ratio) => ratio.toFixed(2)).join(', ')}`)
  return { putsKept: median(ratios) }
}

/**
 * Loads the members until each has written a snapshot. It runs for at least five times the usual duration, because the
 * first snapshot also contains puts from earlier loads.
 */
async function measureSnapshots(cluster: GrowingCluster, { ms }: Settings): Promise<Values> {
  const watch = new SnapshotWatch(cluster.members)
  const written = await writtenBy(cluster)
  const { interval, puts } = await cluster.whilePutting(busy, async () => {
    const earliestEnd = Date.now() + 5 * ms
    const deadline = Date.now() + snapshotMaxMs
    while (Date.now() < (watch.allFinished ? earliestEnd : deadline)) {
      await sleep(20)
      watch.poll()
    }
  })

  const writtenByMany = written(puts)
  if (!watch.allFinished) {
    console.error(`${cluster.name}: some member wrote no snapshot within ${snapshotMaxMs / 1000} s`)
    return { writtenByMany }
  }

  const counted = during({ interval, puts })
  const beside = p99(counted.filter((put) => isWithin(put, watch.intervals)))
  const without = p99(counted.filter((put) => !isWithin(put, watch.intervals)))
  return { writtenByMany, withoutSnapshot: without, snapshot: beside / without }
}

/** Starts counting disk writes. The returned function gives a member's write amplification for the given puts. */
async function writtenBy(cluster: GrowingCluster): Promise<(puts: readonly Call[]) => number> {
  const written = (): number => diskBytes(cluster.folder)
  // Wait for background work from earlier loads, such as preallocating a segment.
  const end = Date.now() + quietMaxMs
  for (let before = 0; written() - before > quietBytes && Date.now() < end; await sleep(1000)) before = written()

  const before = written()
  return (puts) => (written() - before) / cluster.members.length / (puts.length * putBytes)
}

/** Replaces the wiped follower with a new member at the same address. */
async function replace({ endpoint }: ServerProcess, { place }: ServerProcess): Promise<void> {
  const url = `http://127.0.0.1:${place.advertisedPeerPort}`
  const call = async (path: string, message: Uint8Array): Promise<Uint8Array> => endpoint.call(path, message, 10_000)

  let oldId: bigint | undefined
  for (const end = Date.now() + 60_000; ;) {
    try {
      const member = readMemberList(await call(paths.memberList, memberListRequest())).find(({ peerUrls }) =>
        peerUrls.includes(url),
      )
      oldId ??= member?.id
      if (member === undefined) await call(paths.memberAdd, memberAddRequest(url, false))
      else if (member.id === oldId) await call(paths.memberRemove, memberIdRequest(oldId))
      else return
    } catch (error) {
      // etcd rejects membership changes for a few seconds after a peer connects or disconnects.
      if (!(error instanceof CallFailed) || Date.now() > end) throw error
      await sleep(200)
    }
  }
}

/** Resolves with the time of a member's first response to a linearizable read. */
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

/** Returns the puts that were in flight during the measured interval. */
function during({ puts, interval }: BackgroundLoad): readonly Call[] {
  return puts.filter((put) => isWithin(put, [interval]))
}

function p99(puts: readonly Call[]): number {
  return quantile(
    puts.map(({ took }) => took),
    0.99,
  )
}
