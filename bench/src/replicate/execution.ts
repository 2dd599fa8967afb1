import { existsSync, mkdtempSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { freePorts } from '../cluster.ts'
import { table } from '../engines/tables.ts'
import { conditions } from '../machine.ts'
import { median } from '../median.ts'
import { positive, positiveInteger, readOptions, runProgram, WrongOption } from '../options.ts'
import { DelayingProxy } from '../regions/proxy.ts'
import { scratchFolder } from '../scratch-folder.ts'
import type { MemberSettings, Task } from './execution-member.ts'
import { askInTurn, forkMember, stopMembers } from './forked-members.ts'
import { services, type Execution, type ServiceName } from './services.ts'
import type { Timing } from './timed-calls.ts'

const serviceNames = Object.keys(services) as ServiceName[]

const usage = `Compares \`execution: 'leader'\` with execution on every member. Two clusters of three processes are loaded in turn.

  npm run bench -- execution [options]

  --only NAMES     some of ${serviceNames.join(',')} (default: all)
  --rounds N       number of rounds for each of the two orders of starting the clusters (default 5)
  --seconds N      duration of each measurement on loopback (default 1)
  --round-trip MS  delay the connections between the members, and measure the latency at fixed rates for 4 s each
  --against FOLDER compare each way of execution with the same one in another clone, in which npm ci has run
`

const memberProgram = 'execution-member.ts'

/** V8 needs some seconds of load to optimize the code of three members. */
const warmUp = { callers: 64, seconds: 6 }

interface Options {
  readonly only: readonly ServiceName[]
  readonly rounds: number
  readonly seconds: number
  readonly roundTrip: number | undefined
  /** The member's program in the other clone. */
  readonly otherProgram: string | undefined
}

/** What one of the two clusters runs. */
interface Side {
  readonly program: string
  readonly execution: Execution
}

interface Pair {
  readonly title: string
  readonly service: ServiceName
  readonly own: Side
  readonly other: Side
}

type SideName = 'own' | 'other'

interface Row {
  readonly title: string
  readonly task: Task
  readonly figureOf: (timing: Timing) => number
  readonly decimals: number
}

/** The figures of a row's rounds. */
interface Result {
  readonly row: Row
  readonly own: number[]
  readonly other: number[]
}

interface Cluster extends AsyncDisposable {
  measure(task: Task): Promise<Timing>
}

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench execution', usage, read, run }, args)
}

function read(args: string[]): Options {
  const values = readOptions(args, {
    only: { type: 'string', default: serviceNames.join(',') },
    rounds: { type: 'string', default: '5' },
    seconds: { type: 'string', default: '1' },
    'round-trip': { type: 'string' },
    against: { type: 'string' },
  })

  const only = values.only.split(',')
  const unknown = only.find((name) => !Object.hasOwn(services, name))
  if (unknown !== undefined)
    throw new WrongOption(`--only names ${unknown}: expected one of ${serviceNames.join(', ')}`)

  const roundTrip = values['round-trip']
  return {
    only: only as ServiceName[],
    rounds: positiveInteger('--rounds', values.rounds),
    seconds: positive('--seconds', values.seconds),
    roundTrip: roundTrip === undefined ? undefined : positive('--round-trip', roundTrip),
    otherProgram: values.against === undefined ? undefined : memberProgramIn(values.against),
  }
}

function memberProgramIn(clone: string): string {
  const program = resolve(clone, 'bench/src/replicate', memberProgram)
  // Without packages of its own, a clone inside this one would run this source.
  const missing = [program, resolve(clone, 'node_modules/synod')].find((path) => !existsSync(path))
  if (missing === undefined) return program

  throw new WrongOption(`--against: ${missing} is missing: name a clone of 0.2.0 or later, and run npm ci in it`)
}

async function run({ only, rounds, seconds, roundTrip, otherProgram }: Options): Promise<number> {
  const folder = scratchFolder()
  const rows = roundTrip === undefined ? loopbackRows(seconds) : distantRows(roundTrip)
  console.log(`${conditions(folder)}\n`)

  const lines: string[][] = []
  for (const pair of only.flatMap((service) => pairsOf(service, otherProgram))) {
    const results: Result[] = rows.map((row) => ({ row, own: [], other: [] }))

    // Even with equal code, the cluster that starts second tends to be faster. So each side starts first once.
    await measurePair(pair, ['own', 'other'], results, { folder, rounds, roundTrip })
    await measurePair(pair, ['other', 'own'], results, { folder, rounds, roundTrip })

    for (const result of results) lines.push([`${pair.title}: ${result.row.title}`, ...summaryOf(result)])
  }

  const sides = otherProgram === undefined ? ['on the leader', 'on every member'] : ['this source', 'the other clone']
  console.log(table(['', ...sides, 'ratio'], lines))
  return 0
}

function pairsOf(service: ServiceName, otherProgram: string | undefined): Pair[] {
  const onLeader: Side = { program: memberProgram, execution: 'leader' }
  const onAll: Side = { program: memberProgram, execution: 'all' }
  if (otherProgram === undefined) return [{ title: service, service, own: onLeader, other: onAll }]

  return [onLeader, onAll].map((own) => {
    const other = { program: otherProgram, execution: own.execution }
    return { title: `${service} on ${own.execution}`, service, own, other }
  })
}

function loopbackRows(seconds: number): Row[] {
  return [
    {
      title: 'commands per second, 64 callers',
      task: { role: 'leader', load: { callers: 64, seconds } },
      figureOf: ({ perSecond }) => perSecond,
      decimals: 0,
    },
    {
      title: 'median latency of one caller, ms',
      task: { role: 'leader', load: { callers: 1, seconds } },
      figureOf: ({ latency }) => latency,
      decimals: 2,
    },
  ]
}

function distantRows(roundTrip: number): Row[] {
  const rows: Row[] = []

  for (const role of ['leader', 'follower'] as const) {
    // A follower's command must first reach the leader, and its outcome must come back.
    const minimum = role === 'leader' ? roundTrip : 2 * roundTrip
    const figureOf = ({ latency }: Timing): number => latency / minimum

    for (const perSecond of [100, 1000]) {
      const title = `median latency at the ${role}, ${perSecond} per second, relative to ${minimum} ms`
      rows.push({ title, task: { role, load: { perSecond } }, figureOf, decimals: 2 })
    }
  }
  return rows
}

/** Starts a new cluster for each side, in the given order, and adds their figures to `results`. */
async function measurePair(
  pair: Pair,
  startOrder: readonly SideName[],
  results: readonly Result[],
  { folder, rounds, roundTrip }: Pick<Options, 'rounds' | 'roundTrip'> & { readonly folder: string },
): Promise<void> {
  await using stack = new AsyncDisposableStack()
  const clusters: { readonly side: SideName; readonly cluster: Cluster }[] = []
  for (const side of startOrder) {
    const cluster = stack.use(await startCluster(folder, pair.service, pair[side], roundTrip))
    clusters.push({ side, cluster })
  }

  for (const { cluster } of clusters) await cluster.measure({ role: 'leader', load: warmUp })

  for (const result of results) {
    const { task, figureOf } = result.row

    for (let round = 0; round < rounds; round++) {
      const order = round % 2 === 0 ? clusters : clusters.toReversed()
      for (const { side, cluster } of order) result[side].push(figureOf(await cluster.measure(task)))
    }
  }
}

/** Returns the median of each side, and the median of the rounds' ratios. */
function summaryOf({ row, own, other }: Result): string[] {
  const ratios = own.map((figure, round) => figure / (other[round] ?? NaN))
  const medians = [own, other].map((figures) => median(figures).toFixed(row.decimals))
  return [...medians, median(ratios).toFixed(2)]
}

async function startCluster(
  folder: string,
  service: ServiceName,
  { program, execution }: Side,
  roundTrip: number | undefined,
): Promise<Cluster> {
  const stack = new AsyncDisposableStack()
  const parent = mkdtempSync(join(folder, 'cluster-'))

  const members: Record<string, string> = {}
  const listening = new Map<string, string>()
  for (const node of ['a', 'b', 'c']) {
    const [port = 0] = await freePorts(1)
    const advertised = roundTrip === undefined ? port : await startProxy(stack, port, roundTrip)
    listening.set(node, `127.0.0.1:${port}`)
    members[node] = `127.0.0.1:${advertised}`
  }

  const starting = Array.from(listening, async ([node, listen]) => {
    const placement = { node, listen, members, data: join(parent, node) }
    return forkMember(program, JSON.stringify({ service, execution, placement } satisfies MemberSettings))
  })
  const processes = await Promise.all(starting)

  stack.defer(async () => stopMembers(processes))

  return {
    measure: async (task) => askInTurn(processes, task),
    [Symbol.asyncDispose]: async () => stack.disposeAsync(),
  }
}

/** Returns the port of the proxy. */
async function startProxy(stack: AsyncDisposableStack, targetPort: number, roundTrip: number): Promise<number> {
  const [port = 0] = await freePorts(1)
  const proxy = new DelayingProxy(targetPort, { roundTrip, megabits: 100, syncTime: 0 })

  await proxy.listen(port)
  stack.defer(() => proxy.close())
  return port
}
