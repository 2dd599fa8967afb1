import { setTimeout as sleep } from 'node:timers/promises'
import { etcd, synod, type ServerProcess } from './cluster.ts'
import { CallFailed } from './endpoint.ts'
import { paths, putRequest } from './etcd-api.ts'
import { etcdNames, findEtcd } from './etcd-binaries.ts'
import { LoadedCluster } from './loaded-cluster.ts'
import { firstLine } from './machine.ts'
import { median } from './median.ts'
import { readOptions, runProgram, positiveInteger } from './options.ts'
import { scratchFolder } from './scratch-folder.ts'

const usage = `Time without writes after the leader of three members fails, for Synod and etcd with default settings.

  npm run bench -- failover [options]

  --etcd PATH      the etcd to compare with, or ${etcdNames.join(' or ')} (default: built)
  --rounds N       number of failures per row and server (default 9)
`

interface Failure {
  readonly name: string
  /** The highest acceptable ratio to etcd. */
  readonly target: number
  inject(leader: ServerProcess): Promise<void> | void
}

const failures: readonly Failure[] = [
  { name: 'kill -9', target: 0.1, inject: async (leader) => leader.kill() },
  { name: 'SIGSTOP', target: 1, inject: (leader) => leader.freeze() },
  { name: 'SIGTERM', target: 1, inject: async (leader) => leader.terminate() },
]

const putEveryMs = 2
const callTimeoutMs = 5000
const recoveryMaxMs = 30_000

interface Options {
  readonly etcd: string
  readonly rounds: number
}

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench failover', usage, read, run }, args)
}

function read(args: string[]): Options {
  const values = readOptions(args, {
    etcd: { type: 'string', default: 'built' },
    rounds: { type: 'string', default: '9' },
  })
  return { rounds: positiveInteger('--rounds', values.rounds), etcd: findEtcd(values.etcd).path }
}

async function run(options: Options): Promise<number> {
  const folder = scratchFolder()
  const clusterOptions = { requestsMin: 2000 }
  const theirs = await measure(new LoadedCluster('etcd', etcd(options.etcd), folder, clusterOptions), options.rounds)
  const ours = await measure(new LoadedCluster('synod', synod, folder, clusterOptions), options.rounds)
  console.log(`${firstLine(options.etcd, ['--version'])}; median (and worst) of ${options.rounds} rounds\n`)
  console.log('| Time without writes after | etcd, ms | Synod, ms | ratio | target |\n|---|---|---|---|---|')
  const cell = (gaps: number[]): string => `${median(gaps).toFixed(0)} (${Math.max(...gaps).toFixed(0)})`
  for (const failure of failures) {
    const [etcdGaps, synodGaps] = [theirs.get(failure) ?? [], ours.get(failure) ?? []]
    const ratio = median(synodGaps) / median(etcdGaps)
    const verdict = `${failure.target}: ${ratio <= failure.target ? 'met' : '**missed**'}`
    console.log(`| ${[failure.name, cell(etcdGaps), cell(synodGaps), ratio.toFixed(2), verdict].join(' | ')} |`)
  }
  return 0
}

async function measure(cluster: LoadedCluster, rounds: number): Promise<Map<Failure, number[]>> {
  const gaps = new Map(failures.map((failure): [Failure, number[]] => [failure, []]))
  await cluster.start('failover')
  for (let round = 0; round < rounds; round++) {
    for (const [failure, measured] of gaps) {
      const leader = await cluster.leader()
      const followers = cluster.members.filter((member) => member !== leader)
      measured.push(await longestGap(followers, async () => failure.inject(leader)))
      await leader.kill()
      leader.start()
      await cluster.warmUp(2000)
    }
  }
  await cluster.stop()
  return gaps
}

/**
 * Returns the longest time between two acknowledged puts, from the failure until writes work again. Puts are sent at a
 * fixed rate, so that one that the old leader has swallowed does not hold up the next.
 */
async function longestGap(followers: readonly ServerProcess[], fail: () => Promise<void>): Promise<number> {
  let [longest, lastAck, failedAt, sent, acksAfter] = [0, 0, Infinity, 0, 0]
  const put = async (): Promise<void> => {
    const sentAt = performance.now()
    try {
      await followers[sent++ % followers.length]?.endpoint.call(paths.put, putRequest('probe', 'x'), callTimeoutMs)
    } catch (error) {
      // A failed put leaves the gap open.
      if (error instanceof CallFailed) return
      throw error
    }
    const now = performance.now()
    longest = Math.max(longest, now - lastAck)
    lastAck = now
    if (sentAt > failedAt) acksAfter++
  }
  const sender = setInterval(() => void put(), putEveryMs)
  try {
    // The failure comes at a random time between two heartbeats.
    await sleep(500 + 100 * Math.random())
    longest = 0
    await fail()
    failedAt = performance.now()
    // A few puts may still commit while the signal is on its way.
    const hasRecovered = (): boolean => acksAfter >= 20
    while (!hasRecovered()) {
      if (performance.now() > failedAt + recoveryMaxMs) throw new Error(`no writes within ${recoveryMaxMs} ms`)
      await sleep(10)
    }
    return longest
  } finally {
    clearInterval(sender)
  }
}
