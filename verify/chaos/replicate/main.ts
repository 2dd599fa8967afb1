import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { choose, random, seeded } from 'synod/internal/core'
import { exitOnSignals } from '../../../bench/src/cluster.ts'
import { positive, readOptions, runProgram, positiveInteger, WrongOption } from '../../../bench/src/options.ts'
import { currentBuild, programIn } from '../../released/builds.ts'
import { isApplicationName, usesLibsql } from './applications.ts'
import { Cluster, names, type ClusterOptions, type Verdict } from './cluster.ts'
import { checkTransactions, killLeaders } from './transactions.ts'

const usage = `Kills, freezes and partitions three processes that run an application with \`replicate\`, while each of them writes.
Afterward, every acknowledged command must have been applied exactly once, and no rejected command at all.

  npm run chaos:replicate -- --application bank --minutes 1

  --application A   list (default): an immutable array
                    bank: the example with a million accounts in collections
                    orders: the example on SQLite, whose schema is migrated during the faults
                    orders-on-all: its first schema, with commands that run on every member
                    jobs: the job queue, with clients, timers and a migration; a killed process's jobs are added again
                    ledger: \`execution: 'leader'\` on SQLite, with random commands and other code on each member
                    transactions: the workload of the campaign \`libsql\`, which must be strictly serializable
                    hot-row: 48 callers increment one row in transactions, leaders are killed, and no call may fail
  --minutes N       how long the faults continue (default 1)
  --seed S          selects the faults and commands (default: the time)
  --engine E        raft (default) or multi-paxos

Exit code 0: no violation. 1: violations. 2: wrong usage.
`

interface Options extends Omit<ClusterOptions, 'folder' | 'program'> {
  readonly minutes: number
}

function read(args: string[]): Options {
  const { application, minutes, seed, engine } = readOptions(args, {
    application: { type: 'string', default: 'list' },
    minutes: { type: 'string', default: '1' },
    seed: { type: 'string', default: String(Date.now() % 1_000_000_000) },
    engine: { type: 'string', default: 'raft' },
  })

  if (!isApplicationName(application))
    throw new WrongOption(
      `--application is ${application}: expected list, bank, orders, orders-on-all, jobs, ledger, transactions or hot-row`,
    )
  if (engine !== 'raft' && engine !== 'multi-paxos')
    throw new WrongOption(`--engine is ${engine}: expected raft or multi-paxos`)
  return { application, minutes: positive('--minutes', minutes), seed: positiveInteger('--seed', seed), engine }
}

/** Each fault starts on one member, and returns the function that ends it. */
type Fault = (cluster: Cluster, name: string) => Promise<() => void> | (() => void)

const faults: readonly (readonly [string, Fault])[] = [
  [
    'killed',
    async (cluster, name) => {
      await cluster.kill(name)
      return () => cluster.start(name)
    },
  ],
  [
    'frozen',
    (cluster, name) => {
      cluster.signal(name, 'SIGSTOP')
      return () => cluster.signal(name, 'SIGCONT')
    },
  ],
  [
    'partitioned',
    ({ network }, name) => {
      for (const other of names) {
        network.cut(name, other)
        network.cut(other, name)
      }
      return () => network.heal()
    },
  ],
  [
    'all killed',
    async (cluster) => {
      await Promise.all(names.map(async (name) => cluster.kill(name)))
      return () => names.forEach((name) => cluster.start(name))
    },
  ],
]

/** The kinds of faults take turns, so that even a short run has all of them. Returns a summary. */
async function injectFaults(cluster: Cluster, { application, minutes, seed }: Options): Promise<string> {
  const rng = seeded(seed)
  // Without a minimum, a run on a busy machine would have few commands to check. Transactions take longer, because some
  // keep the others waiting until their time limit.
  const commandsBetweenRounds = application === 'transactions' ? 100 : 400
  await cluster.progress(commandsBetweenRounds)

  const began = performance.now()
  const durationMs = 60_000 * minutes
  let rounds = 0
  for (; performance.now() < began + durationMs; rounds++) {
    for (const [, fault] of faults) {
      // The upgrade begins halfway through: processes that restart from then on run the newer code.
      cluster.startsUpgraded = performance.now() > began + durationMs / 2
      await sleep(1500 * random(rng))
      const end = await fault(cluster, names[choose(rng, names.length)] ?? 'a')
      await sleep(2000 * random(rng))
      end()
    }

    // Otherwise an application that starts slowly would never get to write.
    await cluster.reported('ready')
    await cluster.progress(commandsBetweenRounds)
  }

  if (application === 'orders' || application === 'jobs') await cluster.finishUpgrade()
  return `${rounds} times each: ${faults.map(([name]) => name).join(', ')}`
}

/** Compares the members' final `lists` of items with each other, and with the outcomes that they reported. */
function violations(cluster: Cluster, lists: readonly (readonly string[])[]): string[] {
  const [list = []] = lists
  const positions = new Map(list.map((item, i) => [item, i + 1]))
  const acknowledged = cluster.of('acknowledged')

  const found = acknowledged.length === 0 ? ['no command was acknowledged'] : []
  if (new Set(lists.map((one) => one.join())).size > 1) found.push('the members have different states')
  if (positions.size < list.length) found.push(`${list.length - positions.size} commands were applied twice`)

  for (const { item, position } of acknowledged) {
    const actual = positions.get(item)
    if (actual === undefined) found.push(`${item} was acknowledged, but is lost`)
    else if ((position ?? actual) !== actual) found.push(`${item} was acknowledged at ${position}, but is at ${actual}`)
  }
  for (const { item, reason } of cluster.of('rejected'))
    if (positions.has(item)) found.push(`${item} was rejected (${reason}), but was applied`)
  for (const item of cluster.unfinished()) found.push(`${item} was never acknowledged`)

  return found
}

async function checkItems(cluster: Cluster): Promise<Verdict> {
  const found = violations(cluster, await cluster.lists())
  const counts = (['acknowledged', 'unknown', 'rejected'] as const).map((type) => `${cluster.of(type).length} ${type}`)
  return { counts, found }
}

async function run(options: Options): Promise<number> {
  const folder = mkdtempSync(join(tmpdir(), 'synod-chaos-'))
  const { application } = options
  const source = join(import.meta.dirname, usesLibsql(application) ? 'libsql-member.ts' : 'member.ts')
  const program = await programIn(await currentBuild(), source, folder)
  // The job queue reads its migrations from the folder of its code.
  cpSync(join(import.meta.dirname, '../../../examples/job-queue/drizzle'), join(dirname(program), 'drizzle'), {
    recursive: true,
  })

  const cluster = new Cluster({ ...options, folder, program })
  exitOnSignals()
  process.once('exit', () => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }))

  try {
    console.log(`${application} on ${options.engine}, seed ${options.seed}`)
    await cluster.startAll()
    const isHotRow = application === 'hot-row'
    const summary = isHotRow ? await killLeaders(cluster, options.minutes) : await injectFaults(cluster, options)
    const { counts, found } = usesLibsql(application)
      ? await checkTransactions(cluster, { mayFail: !isHotRow })
      : await checkItems(cluster)

    console.log(`${counts.join(', ')}; ${summary}`)
    console.log(found.length === 0 ? 'no violation' : found.slice(0, 20).join('\n'))
    return found.length === 0 ? 0 : 1
  } finally {
    await Promise.all(names.map(async (name) => cluster.kill(name)))
    await cluster.network.close()
  }
}

process.exitCode = await runProgram({ name: 'chaos:replicate', usage, read, run }, process.argv.slice(2))
