import { setTimeout as sleep } from 'node:timers/promises'
import { checkHistory, Checks, Violation } from '../../campaigns/replicate/index.ts'
import type { Cluster, Verdict } from './cluster.ts'

// The faults and the checks of the applications on `synod/libsql`.

const commitsBetweenFaults = 300

/** Kills the leader, and restarts it once the others have continued without it. Repeats that, and returns a summary. */
export async function killLeaders(cluster: Cluster, minutes: number): Promise<string> {
  const end = performance.now() + 60_000 * minutes
  let kills = 0

  for (; kills === 0 || performance.now() < end; kills++) {
    await cluster.progress(commitsBetweenFaults)
    const leader = await currentLeader(cluster)
    await cluster.kill(leader)

    await cluster.progress(commitsBetweenFaults)
    cluster.start(leader)
    await cluster.reported('ready')
  }
  return `leaders killed: ${kills}`
}

/** Waits for the next call that ends on a leader. */
async function currentLeader(cluster: Cluster): Promise<string> {
  const earlierCalls = cluster.of('call').length

  for (; ; await sleep(10)) {
    await cluster.progress(1)
    const recent = cluster.of('call').slice(earlierCalls)
    const leader = recent.findLast((report) => report.leader !== undefined)?.leader
    if (leader !== undefined) return leader
  }
}

/** Stops the callers, and checks their history. A killed process reports nothing more, so its calls never fail. */
export async function checkTransactions(cluster: Cluster, { mayFail }: { mayFail: boolean }): Promise<Verdict> {
  const states = await cluster.states()
  const calls = cluster.of('call').map(({ call }) => call)

  const failed = mayFail ? [] : calls.filter(({ outcome }) => outcome !== 'committed')
  const found = failed.map(({ id, error }) => `${id} has failed: ${error}`)
  try {
    checkHistory(new Checks(), calls, states)
  } catch (error) {
    if (!(error instanceof Violation)) throw error
    found.unshift(`violated: ${error.guarantee}\n${error.message}`)
  }

  const counts = (['committed', 'confirmed', 'unknown', 'rejected'] as const).map(
    (outcome) => `${calls.filter((call) => call.outcome === outcome).length} ${outcome}`,
  )
  return { counts, found }
}
