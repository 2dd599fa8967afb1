import { setTimeout as sleep } from 'node:timers/promises'
import type { Subprocess } from '../../../scripts/subprocess.ts'
import { table } from '../engines/tables.ts'
import { call, type Cluster, type Roles } from './cluster.ts'
import type { LocalFile } from './local-file.ts'
import type { Observed } from './member.ts'
import { backfill, createIndex, report, type Exported } from './statements.ts'

// Measures how much one slow call delays a light load of point reads and inserts on every member.

/** The effect of a slow call. Waits are in T, the time of the same work on the local file. */
export interface Disturbance {
  readonly title: string
  /** T. */
  readonly localMs: number
  /** The time of the slow call itself. */
  readonly took: number
  /** How often SQLite ran the statement, for each member that made the call. An export is not counted. */
  readonly runs: number
  readonly othersLongestWrite: number
  readonly othersLongestRead: number
  /** On the members that made the call. */
  readonly ownLongestRead: number
  readonly elections: number
  readonly failures: readonly string[]
}

export interface SlowStatement {
  readonly title: string
  readonly sql: string
  readonly on: Place
}

type Place = 'a follower' | 'both followers' | 'the leader'

interface SlowCall {
  readonly title: string
  readonly on: Place
  readonly localMs: number
  make(member: Subprocess): Promise<void>
}

export const backfills: readonly SlowStatement[] = [
  { title: 'UPDATE of every row', sql: backfill(100), on: 'a follower' },
  { title: 'UPDATE of every row', sql: backfill(100_000_000), on: 'the leader' },
]

export const indexes: readonly SlowStatement[] = [
  { title: 'CREATE INDEX', sql: createIndex('by_follower'), on: 'a follower' },
  { title: 'CREATE INDEX', sql: createIndex('by_leader'), on: 'the leader' },
]

export const insertsInTransaction = 2000

/** The light load begins this long before the slow call, and ends this long after every member has caught up. */
const marginMs = 1000

export async function measureReports(cluster: Cluster, local: LocalFile): Promise<Disturbance> {
  return measureStatement(cluster, local, { title: 'Report', sql: report, on: 'both followers' })
}

export async function measureStatement(
  cluster: Cluster,
  local: LocalFile,
  { title, sql, on }: SlowStatement,
): Promise<Disturbance> {
  const localMs = local.timeStatement(sql)
  return disturb(cluster, { title, on, localMs, make: async (member) => call(member, 'tryToExecute', sql) })
}

export async function measureExport(cluster: Cluster, local: LocalFile): Promise<Disturbance & Exported> {
  const localMs = await local.timeExport()

  let exported: Exported = { rows: 0, states: 0 }
  const make = async (member: Subprocess): Promise<void> => {
    exported = await call(member, 'tryToExport')
  }

  const disturbance = await disturb(cluster, { title: 'Read transaction', on: 'a follower', localMs, make })
  return { ...disturbance, ...exported }
}

/** Returns how often SQLite runs the inserts of one transaction, if its member serves a read after each of them. */
export async function countRunsAmongReads(cluster: Cluster): Promise<number> {
  const { leader } = await cluster.catchUp()
  const runsBefore = cluster.countRuns()

  await call(leader, 'insertAmongReads', insertsInTransaction)
  await cluster.catchUp()
  return cluster.countRuns() - runsBefore
}

async function disturb(cluster: Cluster, slow: SlowCall): Promise<Disturbance> {
  const before = await cluster.catchUp()
  const runsBefore = cluster.countRuns()
  const callers = membersAt(slow.on, before)
  const others = cluster.members.filter((member) => !callers.includes(member))

  for (const member of cluster.members) await call(member, 'startLightLoad')
  await sleep(marginMs)

  const began = performance.now()
  await Promise.all(callers.map(async (member) => slow.make(member)))
  const tookMs = performance.now() - began

  // The others may still have to apply a write after its call has returned.
  await cluster.catchUp()
  await sleep(marginMs)

  const [ofCallers, ofOthers] = await Promise.all([stopLightLoad(callers), stopLightLoad(others)])
  const after = await cluster.catchUp()

  return {
    title: `${slow.title} on ${slow.on}`,
    localMs: slow.localMs,
    took: tookMs / slow.localMs,
    runs: (cluster.countRuns() - runsBefore) / callers.length,
    othersLongestWrite: ofOthers.longestWriteMs / slow.localMs,
    othersLongestRead: ofOthers.longestReadMs / slow.localMs,
    ownLongestRead: ofCallers.longestReadMs / slow.localMs,
    elections: after.term - before.term,
    failures: [...ofCallers.failures, ...ofOthers.failures],
  }
}

function membersAt(place: Place, { leader, followers }: Roles): readonly Subprocess[] {
  return { 'a follower': followers.slice(0, 1), 'both followers': followers, 'the leader': [leader] }[place]
}

/** Returns the longest waits and all failures of these members. */
async function stopLightLoad(members: readonly Subprocess[]): Promise<Observed> {
  const observed = await Promise.all(members.map(async (member) => call(member, 'stopLightLoad')))

  return {
    longestReadMs: Math.max(...observed.map(({ longestReadMs }) => longestReadMs)),
    longestWriteMs: Math.max(...observed.map(({ longestWriteMs }) => longestWriteMs)),
    failures: observed.flatMap(({ failures }) => failures),
  }
}

export function formatDisturbances(disturbances: readonly Disturbance[]): string {
  const lines = disturbances.map((measured) => {
    const times = [measured.took, measured.othersLongestWrite, measured.othersLongestRead, measured.ownLongestRead]
    const counts = [measured.runs === 0 ? '' : measured.runs, measured.elections, measured.failures.length]
    return [measured.title, measured.localMs.toFixed(0), ...times.map((time) => time.toFixed(2)), ...counts.map(String)]
  })

  const timeColumns = ['The call, T', "Others' longest write, T", "Others' longest read, T", 'Own longest read, T']
  return table(['', 'T, ms', ...timeColumns, 'Runs', 'Elections', 'Failed calls'], lines)
}
