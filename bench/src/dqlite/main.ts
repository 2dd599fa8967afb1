import { table } from '../engines/tables.ts'
import { Application, type Load } from '../libsql/application.ts'
import {
  measureRow,
  scheduleOf,
  scheduleOptions,
  scheduleUsage,
  warmUp,
  type Schedule,
  type Side,
} from '../libsql/schedule.ts'
import { conditions } from '../machine.ts'
import { readOptions, runProgram, WrongOption } from '../options.ts'
import { formatMedian, ratioWithRange } from '../rounds.ts'
import { scratchFolder } from '../scratch-folder.ts'
import { dqliteVersions, startDqlite } from './cluster.ts'

const workloads = [
  { name: 'read', title: 'Point read', workload: 'bare-read' },
  { name: 'insert', title: 'Insert', workload: 'bare-insert' },
  { name: 'transaction', title: 'Transaction', workload: 'bare-deposit' },
] as const

const places = [
  { callers: 1, on: 'leader', where: 'on the leader' },
  { callers: 1, on: 'follower', where: 'on a follower' },
  { callers: 64, on: 'leader', where: 'on the leader' },
  { callers: 64, on: 'all', where: 'on all members' },
] as const

const rows = workloads.flatMap(({ name, title, workload }) =>
  places.map(({ callers, on, where }) => {
    const load: Load = { workload, callers, on }
    return { name: `${name}-${callers}-${on}`, titles: [title, `${callers}, ${where}`], load }
  }),
)
const rowNames = rows.map(({ name }) => name)

const usage = `Compares synod/libsql with dqlite. Each has three members, with the callers inside their processes, and both run the
same SQL. It needs Go, and Debian's dqlite.

  npm run bench -- dqlite [options]

${scheduleUsage(rowNames)}`

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench dqlite', usage, read, run }, args)
}

function read(args: string[]): Schedule {
  const values = readOptions(args, scheduleOptions)
  if (values.profile !== undefined) throw new WrongOption("--profile: dqlite's members are not Node.js processes")
  return scheduleOf(values, rowNames)
}

async function run(schedule: Schedule): Promise<number> {
  const folder = scratchFolder()
  console.log(`${conditions(folder)}; ${dqliteVersions()}\n`)

  await using dqlite = await startDqlite(folder)
  await using synod = await Application.onSynod('client', folder)

  const sidesOf = ({ load }: { load: Load }): Side[] => [
    { name: 'dqlite', application: dqlite, load },
    { name: 'synod', application: synod, load },
  ]
  const chosen = rows.filter(({ name }) => schedule.rows.includes(name))
  await warmUp(chosen.flatMap(sidesOf), schedule)

  const lines: string[][] = []
  for (const row of chosen) {
    const measurements = await measureRow(row.name, sidesOf(row), schedule)
    const [ofDqlite = [], ofSynod = []] = measurements.map((rounds) => rounds.map(({ perSecond }) => perSecond))
    lines.push([...row.titles, formatMedian(ofDqlite, 0), formatMedian(ofSynod, 0), ratioWithRange(ofSynod, ofDqlite)])
  }
  console.log(table(['Calls per second', 'Callers', 'dqlite', 'Synod', 'Ratio (range)'], lines))
  return 0
}
