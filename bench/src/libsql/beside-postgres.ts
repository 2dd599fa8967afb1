import { table } from '../engines/tables.ts'
import { conditions } from '../machine.ts'
import { median } from '../median.ts'
import { readOptions, runProgram } from '../options.ts'
import { formatMedian, ratioWithRange } from '../rounds.ts'
import { scratchFolder } from '../scratch-folder.ts'
import { Application, processCount, type Load } from './application.ts'
import { againstUsage, libraryIn } from './clone.ts'
import { poolSizes, startPostgres } from './postgres-cluster.ts'
import { measureRow, scheduleOf, scheduleOptions, scheduleUsage, warmUp, type Schedule, type Side } from './schedule.ts'
import type { WorkloadName } from './workloads.ts'

interface Row {
  readonly name: string
  readonly title: string
  readonly workload: WorkloadName
  readonly callers: number
  /** Whether the callers are divided among three processes. Otherwise, they are all in one. */
  readonly isSpread: boolean
}

/** What Synod is compared with. */
interface Comparison {
  readonly sidesOf: (row: Row) => Side[]
  /** `rates` has the rounds of each side, in the order of the sides. */
  readonly cellsOf: (row: Row, rates: readonly number[][]) => string[]
  /** The titles of the cells that precede Synod's. */
  readonly firstColumns: readonly string[]
}

const workloads = [
  { name: 'read', title: 'Point read', workload: 'read' },
  { name: 'range-read', title: 'Read of 20 rows by an index', workload: 'range-read' },
  { name: 'insert', title: 'Insert', workload: 'insert' },
  { name: 'hot-row', title: 'Transaction on one row', workload: 'hot-deposit' },
  { name: 'many-rows', title: 'Transaction on 1,000 rows', workload: 'deposit' },
] as const

const spreadWorkloads = workloads.filter(({ name }) => name === 'insert' || name === 'many-rows')

const rows: readonly Row[] = [
  ...workloads.flatMap(({ name, title, workload }) =>
    [1, 64].map((callers) => ({ name: `${name}-${callers}`, title, workload, callers, isSpread: false })),
  ),
  ...spreadWorkloads.map(({ name, title, workload }) => {
    return { name: `${name}-spread`, title, workload, callers: 64, isSpread: true }
  }),
]
const rowNames = rows.map(({ name }) => name)

const synodColumns = ['Synod, on the leader', 'Ratio (range)', 'Synod, on a follower', 'Ratio (range)']
const spreadColumns = ['Synod, on all members', 'Ratio (range)']

const usage = `Compares synod/libsql on three members with a PostgreSQL primary and two standbys, one of which must confirm each
commit. Both run the same Drizzle code, and are loaded in turn.

  npm run bench -- postgres [options]

${scheduleUsage(rowNames)}${againstUsage}`

interface Options extends Schedule {
  /** The URL of `synod/libsql` in the clone of `--against`. */
  readonly otherLibrary: string | undefined
}

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench postgres', usage, read, run }, args)
}

function read(args: string[]): Options {
  const { against, ...values } = readOptions(args, { ...scheduleOptions, against: { type: 'string' } })
  return { ...scheduleOf(values, rowNames), otherLibrary: against === undefined ? undefined : libraryIn(against) }
}

async function run({ otherLibrary, ...schedule }: Options): Promise<number> {
  return otherLibrary === undefined ? compareWithPostgres(schedule) : compareWithClone(schedule, otherLibrary)
}

async function compareWithClone(schedule: Schedule, otherLibrary: string): Promise<number> {
  const folder = scratchFolder()
  console.log(`${conditions(folder)}\n`)

  // A cluster that starts later tends to be faster, so both start together.
  const started = await Promise.all([
    Application.onSynod('client', folder),
    Application.onSynod('client', folder, otherLibrary),
  ])
  await using own = started[0]
  await using other = started[1]

  const sidesOf = (row: Row): Side[] =>
    synodLoads(row).flatMap((load) => [
      { name: `synod-on-${load.on}`, application: own, load },
      { name: `other-on-${load.on}`, application: other, load },
    ])

  // Each of our sides is followed by the other clone's.
  const cellsOf = (row: Row, rates: readonly number[][]): string[] =>
    synodLoads(row).flatMap((_, index) => compare(rates[2 * index], rates[2 * index + 1]))

  await measureAndPrint(schedule, { sidesOf, cellsOf, firstColumns: [] })
  return 0
}

async function compareWithPostgres(schedule: Schedule): Promise<number> {
  const folder = scratchFolder()
  const machine = conditions(folder)

  await using servers = await startPostgres()
  await using postgres = await Application.onPostgres(servers.url, poolSizes)
  await using synod = await Application.onSynod('client', folder)
  console.log(`${machine}; ${servers.version}\n`)

  const sidesOf = (row: Row): Side[] => [
    ...synodLoads(row).map((load) => ({ name: `synod-on-${load.on}`, application: synod, load })),
    ...postgresLoads(row).map((load) => ({ name: `postgres-${load.poolSize}`, application: postgres, load })),
  ]

  await measureAndPrint(schedule, { sidesOf, cellsOf: cellsBesidePostgres, firstColumns: ['PostgreSQL (connections)'] })
  return 0
}

/** Prints one table for the chosen rows whose callers are in one process, and one for the others. */
async function measureAndPrint(schedule: Schedule, { sidesOf, cellsOf, firstColumns }: Comparison): Promise<void> {
  const chosen = rows.filter(({ name }) => schedule.rows.includes(name))
  await warmUp(chosen.flatMap(sidesOf), schedule)

  for (const isSpread of [false, true]) {
    const lines: string[][] = []
    for (const row of chosen.filter((each) => each.isSpread === isSpread)) {
      const sides = await measureRow(row.name, sidesOf(row), schedule)
      const rates = sides.map((measurements) => measurements.map(({ perSecond }) => perSecond))
      lines.push([row.title, `${row.callers}`, ...cellsOf(row, rates)])
    }

    const head = ['Calls per second', 'Callers', ...firstColumns, ...(isSpread ? spreadColumns : synodColumns)]
    if (lines.length > 0) console.log(table(head, lines))
  }
}

function synodLoads({ workload, callers, isSpread }: Row): Load[] {
  const places: Load['on'][] = isSpread ? ['all'] : ['leader', 'follower']
  return places.map((on) => ({ workload, callers, on }))
}

function postgresLoads({ workload, callers, isSpread }: Row): Load[] {
  // One caller uses one connection, whatever the pool's size.
  const sizes = callers === 1 ? poolSizes.slice(0, 1) : poolSizes
  return sizes.map((poolSize) => ({ workload, callers, on: isSpread ? 'all' : 'leader', poolSize }))
}

/** Synod's sides come first, and then one for each size of PostgreSQL's pools. */
function cellsBesidePostgres(row: Row, rates: readonly number[][]): string[] {
  const ofSynod = rates.slice(0, synodLoads(row).length)
  const byPool = rates.slice(ofSynod.length)

  const medians = byPool.map((ofPool) => median(ofPool))
  const fastest = medians.indexOf(Math.max(...medians))
  const postgres = byPool[fastest] ?? []

  const pools = row.isSpread ? processCount : 1
  const connections = Math.min(row.callers, pools * (poolSizes[fastest] ?? Number.NaN))
  return [`${formatMedian(postgres, 0)} (${connections})`, ...ofSynod.flatMap((own) => compare(own, postgres))]
}

/** The cells for our median, and for its ratio to the other side's. */
function compare(own: readonly number[] = [], other: readonly number[] = []): string[] {
  return [formatMedian(own, 0), ratioWithRange(own, other)]
}
