import { randomInt } from 'node:crypto'
import { rmSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { present } from 'synod/internal/core'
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

const terminated: Failure = { name: 'SIGTERM', target: 1, inject: async (leader) => leader.terminate() }
const failures: readonly Failure[] = [
  { name: 'kill -9', target: 0.1, inject: async (leader) => leader.kill() },
  { name: 'SIGSTOP', target: 1, inject: (leader) => leader.freeze() },
  terminated,
]

interface Load {
  readonly name: string
  /** The cluster's `requestsMin`, which determines how many puts precede the failure. */
  readonly warmUp: number
  readonly putEveryMs: number
  readonly failures: readonly Failure[]
}

/** V8 optimizes only code that has run often, so the result depends on what the cluster has done before. */
const loads: readonly Load[] = [
  { name: 'busy', warmUp: 2000, putEveryMs: 2, failures },
  { name: 'quiet', warmUp: 0, putEveryMs: 10, failures: [terminated] },
]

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
  console.log(`${firstLine(options.etcd, ['--version'])}; median (and worst) of ${options.rounds} rounds\n`)
  console.log('| Time without writes after | etcd, ms | Synod, ms | ratio | target |\n|---|---|---|---|---|')

  const cell = (gaps: number[]): string => `${median(gaps).toFixed(0)} (${Math.max(...gaps).toFixed(0)})`
  for (const load of loads) {
    const theirs = new LoadedCluster('etcd', etcd(options.etcd), folder, { requestsMin: load.warmUp })
    const ours = new LoadedCluster('synod', synod, folder, { requestsMin: load.warmUp })
    for (const failure of load.failures) {
      const etcdGaps: number[] = []
      const synodGaps: number[] = []
      for (let round = 0; round < options.rounds; round++) {
        etcdGaps.push(await measure(theirs, load, failure))
        synodGaps.push(await measure(ours, load, failure))
      }

      const ratio = median(synodGaps) / median(etcdGaps)
      const verdict = `${failure.target}: ${ratio <= failure.target ? 'met' : '**missed**'}`
      const name = `${failure.name}, ${load.name}`
      console.log(`| ${[name, cell(etcdGaps), cell(synodGaps), ratio.toFixed(2), verdict].join(' | ')} |`)
    }
  }
  return 0
}

/** Each failure gets new processes. Elections are rare in production, so earlier rounds must not warm up their code. */
async function measure(cluster: LoadedCluster, { putEveryMs }: Load, failure: Failure): Promise<number> {
  await cluster.start('failover', ['--log-level', 'info'])
  const leader = await cluster.leader()
  const followers = cluster.members.filter((member) => member !== leader)
  const follower = present(followers[randomInt(followers.length)], 'the cluster has followers')

  const gap = await longestGap(follower, putEveryMs, async () => failure.inject(leader))

  await cluster.stop()
  for (const { directory } of cluster.members) rmSync(directory, { recursive: true })
  return gap
}

/**
 * Returns the longest time between two acknowledged puts, from the failure until writes work again. Puts are sent at a
 * fixed rate, so that one that the old leader has swallowed does not hold up the next. They go to one follower, as a
 * client's would.
 */
async function longestGap(follower: ServerProcess, putEveryMs: number, fail: () => Promise<void>): Promise<number> {
  let longest = 0
  let lastAck = 0
  let failedAt = Infinity
  let acksAfter = 0
  const put = async (): Promise<void> => {
    const sentAt = performance.now()
    try {
      await follower.endpoint.call(paths.put, putRequest('probe', 'x'), callTimeoutMs)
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
    await sleep(1000 + 100 * Math.random())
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
