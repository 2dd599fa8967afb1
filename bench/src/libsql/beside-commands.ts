import { join } from 'node:path'
import { table } from '../engines/tables.ts'
import { conditions } from '../machine.ts'
import { readOptions, runProgram } from '../options.ts'
import { formatMedian, measureInTurn, ratioWithRange } from '../rounds.ts'
import { scratchFolder } from '../scratch-folder.ts'
import { Application, type Load, type Measurement } from './application.ts'
import { measureRow, scheduleOf, scheduleOptions, scheduleUsage, warmUp, type Schedule, type Side } from './schedule.ts'

interface Figure {
  readonly field: Exclude<keyof Measurement, 'samples'>
  readonly unit: string
  readonly decimals: number
}

/** One load, from whose measurements the table gets one line for each of `figures`. */
interface Row {
  readonly name: string
  readonly title: string
  readonly load: Load
  readonly figures: readonly Figure[]
}

const cpuTime: Figure = { field: 'cpuUs', unit: 'CPU µs', decimals: 0 }
const throughput: Figure = { field: 'perSecond', unit: 'per second', decimals: 0 }
const latency: Figure = { field: 'latency', unit: 'median ms', decimals: 2 }

const places = { leader: 'on the leader', follower: 'on a follower', all: 'on all members' }

/** Longer than a member keeps the write lock after its last commit, so each transaction must acquire it. */
const pauseMs = 20

const rows: readonly Row[] = [
  ...(['leader', 'all'] as const).map((on): Row => ({
    name: `transaction-${on}`,
    title: `Transactions, 64 callers ${places[on]}`,
    load: { workload: 'hot-deposit', callers: 64, on },
    figures: [cpuTime, throughput],
  })),
  ...(['leader', 'follower'] as const).map((on): Row => ({
    name: `latency-${on}`,
    title: `Transactions, 1 caller ${places[on]}`,
    load: { workload: 'hot-deposit', callers: 1, on },
    figures: [latency],
  })),
  ...(['leader', 'follower'] as const).map((on): Row => ({
    name: `paused-${on}`,
    title: `Transactions ${pauseMs} ms apart, 1 caller ${places[on]}`,
    load: { workload: 'hot-deposit', callers: 1, on, pauseMs },
    figures: [latency],
  })),
  ...(['leader', 'all'] as const).map((on): Row => ({
    name: `insert-${on}`,
    title: `Inserts, 64 callers ${places[on]}`,
    load: { workload: 'bare-insert', callers: 64, on },
    figures: [throughput],
  })),
]

const rowNames = [...rows.map(({ name }) => name), 'migration']

const usage = `Compares synod/libsql with declared commands that do the same. Two clusters of three processes are loaded in turn.

  npm run bench -- libsql [options]

${scheduleUsage(rowNames)}`

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram(
    { name: 'bench libsql', usage, read: (given) => scheduleOf(readOptions(given, scheduleOptions), rowNames), run },
    args,
  )
}

async function run(schedule: Schedule): Promise<number> {
  const folder = scratchFolder()
  console.log(`${conditions(folder)}\n`)

  // A cluster that starts later tends to be faster, so both start together.
  const started = await Promise.all([Application.onSynod('client', folder), Application.onSynod('commands', folder)])
  await using client = started[0]
  await using commands = started[1]

  const sidesOf = ({ load }: Row): Side[] => [
    { name: 'client', application: client, load },
    { name: 'commands', application: commands, load },
  ]
  const chosen = rows.filter(({ name }) => schedule.rows.includes(name))
  await warmUp(chosen.flatMap(sidesOf), schedule)

  const lines: string[][] = []
  for (const row of chosen) {
    const [ofClient = [], ofCommands = []] = await measureRow(row.name, sidesOf(row), schedule)

    for (const { field, unit, decimals } of row.figures) {
      const figuresOf = (measurements: Measurement[]): number[] => measurements.map((measured) => measured[field])
      lines.push([`${row.title}: ${unit}`, ...compare(figuresOf(ofClient), figuresOf(ofCommands), decimals)])
    }
  }
  if (lines.length > 0) console.log(table(['', '`synod/libsql`', 'Declared command', 'Ratio (range)'], lines))

  if (schedule.rows.includes('migration')) await compareMigrations(client, schedule)
  return 0
}

async function compareMigrations(client: Application, { rounds, profileFolder }: Schedule): Promise<void> {
  const migrateMany = async (): Promise<number> => client.timeMigration(200)
  const migrateFew = async (): Promise<number> => client.timeMigration(20)

  // The first round is the warm-up.
  await measureInTurn([migrateMany, migrateFew], 1)
  const [many = [], few = []] = await measureInTurn([migrateMany, migrateFew], rounds)
  if (profileFolder !== undefined) await client.profile(join(profileFolder, 'migration.client'), migrateMany)

  console.log(table(['', '200 tables', '20 tables', 'Ratio (range)'], [['Migration, ms', ...compare(many, few, 0)]]))
}

/** The cells for the median of each side, and for their ratio. */
function compare(own: readonly number[], other: readonly number[], decimals: number): string[] {
  return [formatMedian(own, decimals), formatMedian(other, decimals), ratioWithRange(own, other)]
}
