import { quantile, table } from '../engines/tables.ts'
import { conditions } from '../machine.ts'
import { median } from '../median.ts'
import { readOptions, runProgram } from '../options.ts'
import { formatMedian, ratioWithRange } from '../rounds.ts'
import { scratchFolder } from '../scratch-folder.ts'
import { callers, startServers } from '../url/servers.ts'
import { Application, processCount, type Measurement } from './application.ts'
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

${scheduleUsage(rowNames)}`

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench mixed', usage, read, run }, args)
}

function read(args: string[]): Schedule {
  return scheduleOf(readOptions(args, scheduleOptions), rowNames)
}

async function run(schedule: Schedule): Promise<number> {
  const folder = scratchFolder()
  const machine = conditions(folder)

  await using postgresServers = await startPostgres()
  await using postgres = await Application.onPostgres(postgresServers.url, poolSizes)
  await using embedded = await Application.onSynod('client', folder)
  await using servers = await startServers(folder)
  await using remote = await Application.onUrl(servers.leaderPort, servers.token, processCount)
  console.log(`${machine}; ${postgresServers.version}\n`)

  const { ports } = servers
  const postgresSides = poolSizes.map((poolSize) => {
    const connections = Math.min(callers, processCount * poolSize)
    return side(`postgres-${poolSize}`, `PostgreSQL, ${connections} connections`, postgres, { poolSize })
  })
  const synodSides = [
    side('embedded', 'Synod, embedded', embedded, {}),
    side('url', 'Synod, at the URLs', remote, { driver: 'minimal', ports }),
    side('url-libsql', 'The same, with `@libsql/client`', remote, { driver: 'libsql', ports }),
  ]
  const sides = [...postgresSides, ...synodSides.filter(({ name }) => schedule.rows.includes(name))]

  await warmUp(sides, schedule)
  const measurements = await measureRow('mixed', sides, schedule)

  printRates(sides, measurements)
  printLatencies(sides, measurements)
  return 0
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
