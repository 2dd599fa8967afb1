import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { table } from '../engines/tables.ts'
import { conditions } from '../machine.ts'
import { median } from '../median.ts'
import { readOptions, runProgram, WrongOption } from '../options.ts'
import { formatMedian, ratioWithRange } from '../rounds.ts'
import { scratchFolder } from '../scratch-folder.ts'
import { Application } from './application.ts'
import { startPostgres } from './postgres-cluster.ts'
import { measureRow, scheduleOf, scheduleOptions, scheduleUsage, warmUp, type Schedule, type Side } from './schedule.ts'
import type { WorkloadName } from './workloads.ts'

interface Row {
  readonly name: string
  readonly title: string
  readonly workload: WorkloadName
  readonly callers: number
}

const workloads = [
  { name: 'read', title: 'Point read', workload: 'read' },
  { name: 'insert', title: 'Insert', workload: 'insert' },
  { name: 'hot-row', title: 'Transaction on one row', workload: 'hot-deposit' },
  { name: 'many-rows', title: 'Transaction on 1,000 rows', workload: 'deposit' },
] as const

const rows: readonly Row[] = workloads.flatMap(({ name, title, workload }) =>
  [1, 64].map((callers) => ({ name: `${name}-${callers}`, title, workload, callers })),
)
const rowNames = rows.map(({ name }) => name)

/**
 * The driver's default, and one connection for each caller. Many connections share their syncs, but they also compete
 * for the cores and for a hot row. So both sizes are measured, and the faster one counts.
 */
const poolSizes = [10, 64]

const synodColumns = ['Synod, on the leader', 'Ratio (range)', 'Synod, on a follower', 'Ratio (range)']

const usage = `Compares synod/libsql on three members with a PostgreSQL primary and two standbys, one of which must confirm each
commit. Both run the same Drizzle code, and are loaded in turn.

  npm run bench -- postgres [options]

${scheduleUsage(rowNames)}  --against FOLDER compare with Synod in another clone, in which npm ci has run, instead of PostgreSQL
`

interface Options extends Schedule {
  /** The callers' program in the clone of `--against`. */
  readonly otherProgram: string | undefined
}

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench postgres', usage, read, run }, args)
}

function read(args: string[]): Options {
  const { against, ...values } = readOptions(args, { ...scheduleOptions, against: { type: 'string' } })
  return { ...scheduleOf(values, rowNames), otherProgram: against === undefined ? undefined : programIn(against) }
}

function programIn(clone: string): string {
  const program = resolve(clone, 'bench/src/libsql/caller-process.ts')
  // Without packages of its own, a clone inside this one would run this source.
  const missing = [program, resolve(clone, 'node_modules/synod')].find((path) => !existsSync(path))
  if (missing === undefined) return program

  throw new WrongOption(`--against: ${missing} is missing: name a clone of 0.3.0 or later, and run npm ci in it`)
}

async function run({ otherProgram, ...schedule }: Options): Promise<number> {
  return otherProgram === undefined ? compareWithPostgres(schedule) : compareWithClone(schedule, otherProgram)
}

async function compareWithClone(schedule: Schedule, otherProgram: string): Promise<number> {
  const folder = scratchFolder()
  console.log(`${conditions(folder)}\n`)

  await using own = await Application.onSynod('client', folder)
  await using other = await Application.onSynod('client', folder, otherProgram)

  const sidesOf = ({ workload, callers }: Row): Side[] =>
    (['leader', 'follower'] as const).flatMap((on) => [
      { name: `synod-on-${on}`, application: own, load: { workload, callers, on } },
      { name: `other-on-${on}`, application: other, load: { workload, callers, on } },
    ])

  const lines = await measureRows(schedule, sidesOf, ({ title, callers }, rates) => {
    const [ownOnLeader = [], otherOnLeader = [], ownOnFollower = [], otherOnFollower = []] = rates
    const onLeader = [formatMedian(ownOnLeader, 0), ratioWithRange(ownOnLeader, otherOnLeader)]
    const onFollower = [formatMedian(ownOnFollower, 0), ratioWithRange(ownOnFollower, otherOnFollower)]
    return [title, `${callers}`, ...onLeader, ...onFollower]
  })
  console.log(table(['Calls per second', 'Callers', ...synodColumns], lines))
  return 0
}

/** Returns the table's line for each chosen row. `toLine` gets the rates of each side's rounds. */
async function measureRows(
  schedule: Schedule,
  sidesOf: (row: Row) => Side[],
  toLine: (row: Row, rates: readonly number[][]) => string[],
): Promise<string[][]> {
  const chosen = rows.filter(({ name }) => schedule.rows.includes(name))
  await warmUp(chosen.flatMap(sidesOf), schedule)

  const lines: string[][] = []
  for (const row of chosen) {
    const sides = await measureRow(row.name, sidesOf(row), schedule)
    const rates = sides.map((measurements) => measurements.map(({ perSecond }) => perSecond))
    lines.push(toLine(row, rates))
  }
  return lines
}

async function compareWithPostgres(schedule: Schedule): Promise<number> {
  const folder = scratchFolder()
  const machine = conditions(folder)

  await using servers = await startPostgres()
  await using postgres = await Application.onPostgres(servers.url, poolSizes)
  await using synod = await Application.onSynod('client', folder)
  console.log(`${machine}; ${servers.version}\n`)

  const sidesOf = ({ workload, callers }: Row): Side[] => [
    { name: 'synod-on-leader', application: synod, load: { workload, callers, on: 'leader' } },
    { name: 'synod-on-follower', application: synod, load: { workload, callers, on: 'follower' } },
    ...poolSizesFor(callers).map((poolSize): Side => {
      return { name: `postgres-${poolSize}`, application: postgres, load: { workload, callers, on: 'all', poolSize } }
    }),
  ]

  const lines = await measureRows(schedule, sidesOf, lineOf)
  console.log(table(['Calls per second', 'Callers', 'PostgreSQL (connections)', ...synodColumns], lines))
  return 0
}

/** One caller uses one connection, whatever the pool's size. */
function poolSizesFor(callers: number): number[] {
  return callers === 1 ? poolSizes.slice(0, 1) : poolSizes
}

/** The rates of each side's rounds are in the order of the sides. */
function lineOf({ title, callers }: Row, [onLeader = [], onFollower = [], ...byPool]: readonly number[][]): string[] {
  const medians = byPool.map((rates) => median(rates))
  const fastest = medians.indexOf(Math.max(...medians))
  const postgres = byPool[fastest] ?? []
  const connections = Math.min(callers, poolSizes[fastest] ?? Number.NaN)

  const synod = [onLeader, onFollower].flatMap((rates) => [formatMedian(rates, 0), ratioWithRange(rates, postgres)])
  return [title, `${callers}`, `${formatMedian(postgres, 0)} (${connections})`, ...synod]
}
