import { quantile, table } from '../engines/tables.ts'
import { conditions } from '../machine.ts'
import { median } from '../median.ts'
import { readOptions, runProgram } from '../options.ts'
import { formatMedian, ratioWithRange } from '../rounds.ts'
import { scratchFolder } from '../scratch-folder.ts'
import { callers, startServers } from '../url/servers.ts'
import { Application, processCount, type Measurement } from './application.ts'
import { againstUsage, libraryIn } from './clone.ts'
import { mix } from './mix.ts'
import { poolSizes, startPostgres } from './postgres-cluster.ts'
import {
  measureRow,
  scheduleOf,
  scheduleOptions,
  scheduleUsage,
  warmUp,
  type Schedule,
  type TitledSide,
} from './schedule.ts'
import type { Access } from './workloads.ts'

const rowNames = ['embedded', 'url', 'url-libsql']

const usage = `Compares synod/libsql with PostgreSQL under a mixed load: 90 % reads with joins, and inserts, updates of a range and
small transactions. Its 64 callers are spread over three processes, and over all three members.

  npm run bench -- mixed [options]

${scheduleUsage(rowNames)}${againstUsage}`

interface Options extends Schedule {
  /** The URL of `synod/libsql` in the clone of `--against`. */
  readonly otherLibrary: string | undefined
}

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench mixed', usage, read, run }, args)
}

function read(args: string[]): Options {
  const { against, ...values } = readOptions(args, { ...scheduleOptions, against: { type: 'string' } })
  return { ...scheduleOf(values, rowNames), otherLibrary: against === undefined ? undefined : libraryIn(against) }
}

async function run({ otherLibrary, ...schedule }: Options): Promise<number> {
  return otherLibrary === undefined ? compareWithPostgres(schedule) : compareWithClone(schedule, otherLibrary)
}

async function compareWithPostgres(schedule: Schedule): Promise<number> {
  const folder = scratchFolder()
  const machine = conditions(folder)

  await using running = new AsyncDisposableStack()
  const postgresServers = running.use(await startPostgres())
  const postgres = running.use(await Application.onPostgres(postgresServers.url, poolSizes))
  const synodSides = await startSynod(running, folder, schedule)
  console.log(`${machine}; ${postgresServers.version}\n`)

  const postgresSides = poolSizes.map((poolSize) => {
    const connections = Math.min(callers, processCount * poolSize)
    return side(`postgres-${poolSize}`, `PostgreSQL, ${connections} connections`, postgres, { poolSize })
  })
  const sides = [...postgresSides, ...synodSides]

  await warmUp(sides, schedule)
  const measurements = await measureRow('mixed', sides, schedule)

  printRates(sides, measurements)
  printLatencies(sides, measurements)
  return 0
}

async function compareWithClone(schedule: Schedule, otherLibrary: string): Promise<number> {
  const folder = scratchFolder()
  console.log(`${conditions(folder)}\n`)

  // A cluster that starts later tends to be faster, so both start together.
  await using running = new AsyncDisposableStack()
  const [ownSides, others] = await Promise.all([
    startSynod(running, folder, schedule),
    startSynod(running, folder, schedule, otherLibrary),
  ])
  const otherSides = others.map(({ name, application, load }) =>
    side(`other-${name}`, 'The other clone', application, load),
  )
  const sides = ownSides.flatMap((own, index) => [own, ...otherSides.slice(index, index + 1)])

  await warmUp(sides, schedule)
  const measurements = await measureRow('mixed', sides, schedule)
  const rates = measurements.map((rounds) => rounds.map(({ perSecond }) => perSecond))

  const lines = ownSides.map(({ title }, index) => {
    const [own = [], other = []] = rates.slice(2 * index)
    return [title, formatMedian(own, 0), formatMedian(other, 0), ratioWithRange(own, other)]
  })
  console.log(table(['Calls per second', 'This clone', 'The other', 'Ratio (range)'], lines))
  printLatencies(sides, measurements)
  return 0
}

/** Starts one cluster with the callers in its members, and one that serves URLs. `running` stops them. */
async function startSynod(
  running: AsyncDisposableStack,
  folder: string,
  { rows }: Schedule,
  library?: string,
): Promise<TitledSide[]> {
  const embedded = running.use(await Application.onSynod('client', folder, library))
  const { ports, leaderPort, token } = running.use(await startServers(folder, library))
  const remote = running.use(await Application.onUrl(leaderPort, token, processCount))

  const sides = [
    side('embedded', 'Synod, embedded', embedded, {}),
    side('url', 'Synod, at the URLs', remote, { driver: 'minimal', ports }),
    side('url-libsql', 'The same, with `@libsql/client`', remote, { driver: 'libsql', ports }),
  ]
  return sides.filter(({ name }) => rows.includes(name))
}

function side(name: string, title: string, application: Application, access: Access): TitledSide {
  return { name, title, application, load: { workload: 'mixed', callers, on: 'all', ...access } }
}

/** PostgreSQL's sides come first, and the ratios compare with the faster of them. */
function printRates(sides: readonly TitledSide[], measurements: readonly Measurement[][]): void {
  const rates = measurements.map((rounds) => rounds.map(({ perSecond }) => perSecond))
  const [fastest = []] = rates.slice(0, poolSizes.length).toSorted((a, b) => median(b) - median(a))

  const lines = sides.map(({ title }, index) => {
    const own = rates[index] ?? []
    return [title, formatMedian(own, 0), index < poolSizes.length ? '' : ratioWithRange(own, fastest)]
  })
  console.log(table(['Mixed load', 'Calls per second', 'Ratio (range)'], lines))
}

/** The calls of all rounds count together, because one round has too few writes for a 99th percentile. */
function printLatencies(sides: readonly TitledSide[], measurements: readonly Measurement[][]): void {
  const lines = sides.map(({ title }, index) => {
    const samples = measurements[index]?.flatMap((round) => round.samples) ?? []

    const cells = mix.map(({ workload }) => {
      const latencies = samples.filter((sample) => sample.workload === workload).map((sample) => sample.milliseconds)
      return `${median(latencies).toFixed(1)}; ${quantile(latencies, 0.99).toFixed(0)}`
    })
    return [title, ...cells]
  })

  const titles = mix.map(({ title, percent }) => `${title} (${percent} %)`)
  console.log(table(['Latency in ms: median; p99', ...titles], lines))
}
