import { setTimeout as sleep } from 'node:timers/promises'
import { total, type LoadedCluster } from '../loaded-cluster.ts'
import { cpuUs } from '../machine.ts'
import { getRow, putRow } from '../rows.ts'
import type { Figure, Members } from './workload.ts'

const rate = 20
const requestsPerRow = 40
const warmUpPerRow = 1500
const settleMs = 3000
const idleMs = 5000

/**
 * Measures a cluster that does little: first when it is new, and again after V8 has optimized its code. The client is
 * h2load, because a client in JavaScript would add its own warm-up to both servers, and hide part of the difference.
 */
export async function latency(members: Members, cluster: LoadedCluster): Promise<Figure[]> {
  const rows = Object.entries({ 'the leader': members[0], 'a follower': members[1] }).flatMap(([place, member]) => [
    { name: `put at ${place}`, member, row: putRow(1, 1) },
    { name: `get at ${place}`, member, row: getRow('linearizable', 1, 1) },
  ])

  const figures: Figure[] = []
  const measure = async (age: string): Promise<void> => {
    await sleep(settleMs)
    figures.push({ name: `${age}: idle CPU, ms per second`, value: await idleCpu(members), target: { atMost: 1 } })
    for (const { name, member, row } of rows) {
      const { p50Ms } = await cluster.load(member, { ...row, rate }, requestsPerRow)
      figures.push({ name: `${age}: median ${name}, ms`, value: p50Ms, target: { atMost: 1.1 } })
    }
  }

  await measure('New')
  for (const { member, row } of rows) await cluster.load(member, row, warmUpPerRow)
  await measure('Warm')
  return figures
}

async function idleCpu(members: Members): Promise<number> {
  const used = (): number => total(members.map(({ pid }) => cpuUs(pid)))
  const before = used()
  await sleep(idleMs)
  return (used() - before) / idleMs
}
