import { setTimeout as sleep } from 'node:timers/promises'
import { present } from 'synod/internal/core'
import { quantile } from '../engines/tables.ts'
import type { Cluster, Conditions, Member } from './cluster.ts'

/** A time as a multiple of the minimum, or a share of the link. */
export interface Figure {
  readonly name: string
  readonly unit: 'multiple' | 'share'
  readonly value: number
  readonly target: number
}

/** Each workload gets a new cluster. The same code runs in real and in simulated time. */
export interface Workload {
  readonly overrides?: Partial<Conditions>
  run(cluster: Cluster, conditions: Conditions): Promise<Figure[]>
}

/** Each load runs for this many milliseconds before it is measured, and then while it is measured. */
const warmUpMs = 1000
const measuredMs = 3000
const recoveryMaxMs = 60_000
const smallBytes = 256

let valuesMade = 0

/** Each value differs, because execution on the leader does not replicate a write that changes nothing. */
function newValue(bytes: number): string {
  return String(valuesMade++).padEnd(bytes, 'x')
}

function roles({ leader, followers }: Cluster): Record<'the leader' | 'a follower', Member> {
  return { 'the leader': leader, 'a follower': present(followers.at(-1), 'a cluster has followers') }
}

/** Sends requests at random times, without waiting for responses, and returns their latencies. */
export async function latenciesAt(perSecond: number, request: () => Promise<unknown>): Promise<number[]> {
  const from = performance.now() + warmUpMs
  const latencies: number[] = []
  const timed = async (): Promise<void> => {
    const sent = performance.now()
    await request()
    if (sent >= from) latencies.push(performance.now() - sent)
  }

  const requests: Promise<void>[] = []
  let next = performance.now()
  while (next < from + measuredMs) {
    const wait = next - performance.now()
    if (wait > 0) await sleep(wait)
    requests.push(timed())
    // The intervals are exponentially distributed.
    next += (1000 / perSecond) * -Math.log1p(-Math.random())
  }

  await Promise.all(requests)
  return latencies
}

async function puts(cluster: Cluster, { roundTrip, syncTime }: Conditions): Promise<Figure[]> {
  const figures: Figure[] = []
  for (const [role, member] of Object.entries(roles(cluster))) {
    const minimum = (member === cluster.leader ? 1 : 2) * roundTrip + syncTime
    for (const rate of [100, 1000]) {
      const latencies = await latenciesAt(rate, async () => member.put('small', newValue(smallBytes)))
      const name = `Put at ${role}, ${rate.toLocaleString('en')} per second`
      figures.push(
        { name: `${name}: median`, unit: 'multiple', value: quantile(latencies, 0.5) / minimum, target: 1.05 },
        { name: `${name}: p99`, unit: 'multiple', value: quantile(latencies, 0.99) / minimum, target: 1.15 },
      )
    }
  }
  return figures
}

async function gets(cluster: Cluster, { roundTrip }: Conditions): Promise<Figure[]> {
  const figures: Figure[] = []
  await cluster.leader.put('small', newValue(smallBytes))
  for (const [role, member] of Object.entries(roles(cluster))) {
    const value = quantile(await latenciesAt(100, async () => member.get()), 0.5) / roundTrip
    figures.push({ name: `Get at ${role}, 100 per second: median`, unit: 'multiple', value, target: 1.05 })
  }
  return figures
}

/** Returns the time until an attempt succeeds. Attempts overlap, so that a lost one does not delay the next. */
async function timeToSuccess(everyMs: number, attempt: (count: number) => Promise<unknown>): Promise<number> {
  const began = performance.now()
  const successes: number[] = []
  let failure: unknown
  for (let count = 0; successes[0] === undefined; count++) {
    if (performance.now() - began > recoveryMaxMs)
      throw new Error(`no request succeeded within ${recoveryMaxMs} ms`, { cause: failure })
    attempt(count).then(
      () => successes.push(performance.now()),
      (error: unknown) => (failure = error),
    )
    await sleep(everyMs)
  }
  return successes[0] - began
}

async function failover({ leader, followers }: Cluster, { roundTrip, syncTime }: Conditions): Promise<Figure[]> {
  await Promise.all(followers.map(async (member) => member.put('small', newValue(smallBytes))))
  await sleep(warmUpMs + 100 * Math.random())

  await leader.kill()
  const took = await timeToSuccess(5, async (count) =>
    followers[count % followers.length]?.put('small', newValue(smallBytes)),
  )
  const value = took / (3.5 * roundTrip + 3 * syncTime)
  return [{ name: 'Time without writes after `kill -9`', unit: 'multiple', value, target: 1.5 }]
}

function shareOfLink(bytes: number, ms: number, { megabits }: Conditions): number {
  return bytes / ms / (125 * megabits)
}

/** Responses come in batches, so the measurement runs from the end of one batch to the end of another. */
async function large({ leader }: Cluster, conditions: Conditions): Promise<Figure[]> {
  const valueBytes = 100_000
  const from = performance.now() + warmUpMs
  const until = from + measuredMs
  const responses: number[] = []
  const call = async (): Promise<void> => {
    while (performance.now() < until) {
      await leader.put('large', newValue(valueBytes))
      responses.push(performance.now())
    }
  }
  await Promise.all(Array.from({ length: 64 }, call))

  const first = responses.findLast((at) => at < from) ?? from - warmUpMs
  const measured = responses.filter((at) => at > first && at < until)
  const share = shareOfLink(measured.length * valueBytes, (measured.at(-1) ?? until) - first, conditions)
  return [{ name: 'Link used by puts of 100 KB, 64 callers', unit: 'share', value: share, target: 0.95 }]
}

/** The state is larger than the log that Synod keeps for a lagging member. */
const state = { values: 200, valueBytes: 1_000_000, snapshotEntries: 300 }

/** Measures the transfer alone, without the member's startup and the installation of the snapshot. */
async function snapshot(cluster: Cluster, conditions: Conditions): Promise<Figure[]> {
  const { 'the leader': leader, 'a follower': follower } = roles(cluster)
  const restart = await follower.kill()

  // While the follower is down, write so much that it needs a snapshot.
  const write = async (count: number, prefix: string, value: string): Promise<void> => {
    const callers = 4
    const call = async (first: number): Promise<void> => {
      await sleep((first * conditions.roundTrip) / callers)
      for (let i = first; i < count; i += callers) await leader.put(`${prefix}/${i}`, value)
    }
    await Promise.all(Array.from({ length: callers }, async (_, i) => call(i)))
  }
  await write(state.values, 'large', 'x'.repeat(state.valueBytes))
  await write(state.snapshotEntries, 'small', '')
  await sleep(2000)

  // Restart it, and sample the traffic until it serves a read.
  const before = cluster.carried()
  const samples: { at: number; bytes: number }[] = []
  const sampler = setInterval(() => samples.push({ at: performance.now(), bytes: cluster.carried() }), 2)
  restart()
  await timeToSuccess(200, async () => follower.get()).finally(() => clearInterval(sampler))
  const after = cluster.carried()
  if (!follower.hasReceivedSnapshot()) throw new Error('the follower caught up without a snapshot')

  // Heartbeats before and after the transfer stay below this margin.
  const margin = state.valueBytes / 2
  const timeOf = (bytes: number): number => samples.find((sample) => sample.bytes >= bytes)?.at ?? NaN
  const took = timeOf(after - margin) - timeOf(before + margin)
  const value = shareOfLink(state.values * state.valueBytes - 2 * margin, took, conditions)
  return [{ name: 'Link used by a snapshot of 200 MB, at 1 Gbit/s', unit: 'share', value, target: 0.8 }]
}

export const workloads: Readonly<Record<string, Workload>> = {
  puts: { run: puts },
  gets: { run: gets },
  failover: { run: failover },
  large: { run: large },
  snapshot: { run: snapshot, overrides: { megabits: 1000, snapshotEntries: state.snapshotEntries } },
}
