import { existsSync, mkdtempSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { freePorts } from '../cluster.ts'
import { table } from '../engines/tables.ts'
import { conditions } from '../machine.ts'
import { positive, positiveInteger, readOptions, runProgram, someOf, WrongOption } from '../options.ts'
import { DelayingProxy } from '../regions/proxy.ts'
import { formatMedian, measureInTurn, ratioWithRange } from '../rounds.ts'
import { scratchFolder } from '../scratch-folder.ts'
import type { Measurement, MemberSettings, Task } from './execution-member.ts'
import { askInTurn, forkMember, stopMembers } from './forked-members.ts'
import { services, type Execution, type ServiceName } from './services.ts'

const serviceNames = Object.keys(services) as ServiceName[]
const loopbackRowNames = ['throughput', 'latency'] as const

type LoopbackRowName = (typeof loopbackRowNames)[number]

const usage = `Compares \`execution: 'leader'\` with execution on every member. Two clusters of three processes are loaded in turn.

  npm run bench -- execution [options]

  --only NAMES     some of ${serviceNames.join(',')} (default: all)
  --rows NAMES     on loopback: throughput (64 callers, with the leader's CPU time), latency (one caller) (default: both)
  --rounds N       number of rounds for each of the two orders of starting the clusters (default 5)
  --seconds N      duration of each measurement on loopback (default 1)
  --warm-up N      seconds for which each row's load runs on each cluster before it is measured (default 6)
  --profile FOLDER after each row, write a CPU profile of the member that has the callers, under the same load
  --round-trip MS  delay the connections between the members, and measure the latency at fixed rates for 4 s each
  --against FOLDER compare each way of execution with the same one in another clone, in which npm ci has run
`

const memberProgram = 'execution-member.ts'

interface Options {
  readonly only: readonly ServiceName[]
  readonly rows: readonly LoopbackRowName[]
  readonly rounds: number
  readonly seconds: number
  /** In seconds. V8 needs some seconds of load to optimize the code of three members. */
  readonly warmUp: number
  readonly profileFolder: string | undefined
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

/** One load, from whose measurements the table gets one line for each of `figures`. */
interface Row {
  readonly name: string
  readonly task: Task
  readonly figures: readonly Figure[]
}

interface Figure {
  readonly title: string
  readonly figureOf: (measurement: Measurement) => number
  readonly decimals: number
}

/** The measurements of a row's rounds. */
interface Result {
  readonly row: Row
  readonly own: Measurement[]
  readonly other: Measurement[]
}

interface Cluster extends AsyncDisposable {
  measure(task: Task): Promise<Measurement>
}

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench execution', usage, read, run }, args)
}

function read(args: string[]): Options {
  const values = readOptions(args, {
    only: { type: 'string', default: serviceNames.join(',') },
    rows: { type: 'string', default: loopbackRowNames.join(',') },
    rounds: { type: 'string', default: '5' },
    seconds: { type: 'string', default: '1' },
    'warm-up': { type: 'string', default: '6' },
    profile: { type: 'string' },
    'round-trip': { type: 'string' },
    against: { type: 'string' },
  })

  const roundTrip = values['round-trip']
  return {
    only: someOf('--only', values.only, serviceNames),
    rows: someOf('--rows', values.rows, loopbackRowNames),
    rounds: positiveInteger('--rounds', values.rounds),
    seconds: positive('--seconds', values.seconds),
    warmUp: positive('--warm-up', values['warm-up']),
    profileFolder: values.profile,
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

async function run(options: Options): Promise<number> {
  const { only, roundTrip, otherProgram } = options
  const folder = scratchFolder()
  const rows = roundTrip === undefined ? loopbackRows(options) : distantRows(roundTrip)
  console.log(`${conditions(folder)}\n`)

  const lines: string[][] = []
  for (const pair of only.flatMap((service) => pairsOf(service, otherProgram))) {
    const results: Result[] = rows.map((row) => ({ row, own: [], other: [] }))

    // Even with equal code, the cluster that starts second tends to be faster. So each side starts first once.
    await measurePair(pair, ['own', 'other'], results, folder, options)
    await measurePair(pair, ['other', 'own'], results, folder, options)

    for (const result of results) lines.push(...linesOf(pair, result))
  }

  const sides = otherProgram === undefined ? ['on the leader', 'on every member'] : ['this source', 'the other clone']
  console.log(table(['', ...sides, 'ratio (range)'], lines))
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

function loopbackRows({ rows, seconds, otherProgram }: Options): Row[] {
  const throughput: Figure = {
    title: 'commands per second, 64 callers',
    figureOf: ({ perSecond }) => perSecond,
    decimals: 0,
  }
  const leaderCpu: Figure = {
    title: "commands per second of the leader's CPU time, 64 callers",
    figureOf: ({ cpuUs = Number.NaN }) => 1_000_000 / cpuUs,
    decimals: 0,
  }
  const medianLatency: Figure = {
    title: 'median latency of one caller, ms',
    figureOf: ({ latency }) => latency,
    decimals: 2,
  }

  // The members of an older clone do not report their CPU time.
  const underLoad = otherProgram === undefined ? [throughput, leaderCpu] : [throughput]

  return rows.map((name) => {
    const callers = name === 'throughput' ? 64 : 1
    const figures = name === 'throughput' ? underLoad : [medianLatency]
    return { name, task: { role: 'leader', load: { callers, seconds } }, figures }
  })
}

function distantRows(roundTrip: number): Row[] {
  const rows: Row[] = []

  for (const role of ['leader', 'follower'] as const) {
    // A follower's command must first reach the leader, and its outcome must come back.
    const minimum = role === 'leader' ? roundTrip : 2 * roundTrip
    const figureOf = ({ latency }: Measurement): number => latency / minimum

    for (const perSecond of [100, 1000]) {
      const title = `median latency at the ${role}, ${perSecond} per second, relative to ${minimum} ms`
      const figures = [{ title, figureOf, decimals: 2 }]
      rows.push({ name: `${role}-${perSecond}`, task: { role, load: { perSecond } }, figures })
    }
  }
  return rows
}

/** Starts a new cluster for each side, in the given order, and adds their measurements to `results`. */
async function measurePair(
  pair: Pair,
  startOrder: readonly SideName[],
  results: readonly Result[],
  folder: string,
  { rounds, warmUp, roundTrip, profileFolder }: Options,
): Promise<void> {
  await using stack = new AsyncDisposableStack()
  const clusters: { readonly side: SideName; readonly cluster: Cluster }[] = []
  for (const side of startOrder) {
    const cluster = stack.use(await startCluster(folder, pair.service, pair[side], roundTrip))
    clusters.push({ side, cluster })
  }

  for (const result of results) {
    const { name, task } = result.row
    const sides = clusters.map(
      ({ cluster }) =>
        async () =>
          cluster.measure(task),
    )

    // Each load takes its own paths through the code, and so needs its own warm-up.
    for (const measure of sides) {
      const end = performance.now() + 1000 * warmUp
      while (performance.now() < end) await measure()
    }

    const measurements = await measureInTurn(sides, rounds)
    for (const [index, { side }] of clusters.entries()) result[side].push(...(measurements[index] ?? []))

    if (profileFolder === undefined) continue
    for (const { side, cluster } of clusters) {
      // Only this source's members are certain to write profiles.
      const { program, execution } = pair[side]
      if (program !== memberProgram) continue

      const profile = resolve(profileFolder, `${pair.service}-on-${execution}-${name}.cpuprofile`)
      await cluster.measure({ ...task, profile })
    }
  }
}

/** For each of the row's figures: its title, the median of each side, and the ratio. */
function linesOf(pair: Pair, { row, own, other }: Result): string[][] {
  return row.figures.map(({ title, figureOf, decimals }) => {
    const ownFigures = own.map(figureOf)
    const otherFigures = other.map(figureOf)
    const medians = [formatMedian(ownFigures, decimals), formatMedian(otherFigures, decimals)]
    return [`${pair.title}: ${title}`, ...medians, ratioWithRange(ownFigures, otherFigures)]
  })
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
    measure: async (task) => askInTurn<Measurement>(processes, task),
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
