import { againstUsage, libraryIn } from '../libsql/clone.ts'
import { scheduleOf, scheduleOptions, scheduleUsage, type Schedule } from '../libsql/schedule.ts'
import { conditions } from '../machine.ts'
import { readOptions, runProgram } from '../options.ts'
import { scratchFolder } from '../scratch-folder.ts'
import { compareWithClone } from './beside-clone.ts'
import { compareReads } from './reads.ts'
import { startServers, warnIfLeaderChanged } from './servers.ts'
import { compareWrites, writeRows } from './writes.ts'

const rowNames = ['read', ...writeRows] as const

const usage = `Measures three members of synod/libsql that serve HTTP, with 64 callers. It compares their CPU time for a point read
with that of a bare node:http server, and their writes with those of PostgreSQL with a synchronous standby.

  npm run bench -- url [options]

${scheduleUsage(rowNames)}${againstUsage}`

interface Options extends Schedule {
  /** The URL of `synod/libsql` in the clone of `--against`. */
  readonly otherLibrary: string | undefined
}

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench url', usage, read, run }, args)
}

function read(args: string[]): Options {
  const { against, ...values } = readOptions(args, { ...scheduleOptions, against: { type: 'string' } })
  return { ...scheduleOf(values, rowNames), otherLibrary: against === undefined ? undefined : libraryIn(against) }
}

async function run({ otherLibrary, ...schedule }: Options): Promise<number> {
  const folder = scratchFolder()
  console.log(`${conditions(folder)}\n`)

  if (otherLibrary !== undefined) {
    const chosen = rowNames.filter((row) => schedule.rows.includes(row))
    await compareWithClone(chosen, folder, otherLibrary, schedule)
    return 0
  }

  await using servers = await startServers(folder)
  if (schedule.rows.includes('read')) await compareReads(servers, schedule)

  const chosenWrites = writeRows.filter((row) => schedule.rows.includes(row))
  if (chosenWrites.length > 0) await compareWrites(chosenWrites, servers, schedule)

  await warnIfLeaderChanged(servers)
  return 0
}
