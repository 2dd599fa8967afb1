import type { Subprocess } from '../../../scripts/subprocess.ts'
import { table } from '../engines/tables.ts'
import { formatMedian, measureInTurn, ratioWithRange } from '../rounds.ts'
import { call, type Cluster } from './cluster.ts'
import type { WorkloadName } from './member.ts'

// Compares callers that are spread over distant members with the same callers on the leader.

export interface SpreadLoad {
  readonly title: string
  readonly workload: WorkloadName
  /** A multiple of the number of members. */
  readonly callers: number
}

export interface Duration {
  readonly rounds: number
  readonly seconds: number
}

/** The calls per round trip in each round, for the whole cluster. */
export interface SpreadRates {
  readonly load: SpreadLoad
  readonly spread: readonly number[]
  readonly onLeader: readonly number[]
}

export const roundTripMs = 30

export const spreadLoads = {
  fewInserts: { title: 'Inserts', workload: 'insert', callers: 3 },
  manyInserts: { title: 'Inserts', workload: 'insert', callers: 48 },
  mixed: { title: 'Inserts, each after a point read', workload: 'read-and-insert', callers: 48 },
  transactions: { title: 'Transactions of two statements', workload: 'transaction', callers: 3 },
} as const satisfies Record<string, SpreadLoad>

export async function measureSpread(
  cluster: Cluster,
  load: SpreadLoad,
  { rounds, seconds }: Duration,
): Promise<SpreadRates> {
  await cluster.moveApart(roundTripMs)

  const measure = async (on: 'all' | 'leader'): Promise<number> => {
    const { leader } = await cluster.catchUp()
    return callsPerRoundTrip(on === 'all' ? cluster.members : [leader], load, seconds)
  }
  const sides = [async () => measure('all'), async () => measure('leader')]

  // The first round is the warm-up.
  await measureInTurn(sides, 1)
  const [spread = [], onLeader = []] = await measureInTurn(sides, rounds)
  return { load, spread, onLeader }
}

/** Returns the inserts per round trip of one caller on the leader, at its median latency. That is nearly 1. */
export async function measureLoneCaller(cluster: Cluster, seconds: number): Promise<number> {
  await cluster.moveApart(roundTripMs)

  const { leader } = await cluster.catchUp()
  const { latency } = await call(leader, 'load', 'insert', { callers: 1, seconds })
  return roundTripMs / latency
}

async function callsPerRoundTrip(members: readonly Subprocess[], load: SpreadLoad, seconds: number): Promise<number> {
  const callers = load.callers / members.length

  const began = performance.now()
  const timings = await Promise.all(
    members.map(async (member) => call(member, 'load', load.workload, { callers, seconds })),
  )
  const roundTrips = (performance.now() - began) / roundTripMs

  const calls = timings.reduce((sum, timing) => sum + timing.calls, 0)
  return calls / roundTrips
}

export function formatSpread(measured: readonly SpreadRates[]): string {
  const lines = measured.map(({ load, spread, onLeader }) => {
    const rates = [formatMedian(spread, 2), formatMedian(onLeader, 2), ratioWithRange(spread, onLeader)]
    return [load.title, `${load.callers}`, ...rates]
  })
  return table([`Per round trip of ${roundTripMs} ms`, 'Callers', 'Spread', 'On the leader', 'Ratio (range)'], lines)
}
