import { randomUUID } from 'node:crypto'
import { freePorts } from '../cluster.ts'
import { Application, processCount } from '../libsql/application.ts'
import { scheduleOf, scheduleOptions, scheduleUsage, type Schedule } from '../libsql/schedule.ts'
import { conditions } from '../machine.ts'
import { readOptions, runProgram } from '../options.ts'
import { scratchFolder } from '../scratch-folder.ts'
import { compareReads } from './reads.ts'
import { compareWrites, writeRows } from './writes.ts'

const rowNames = ['read', ...writeRows]

const usage = `Measures three members of synod/libsql that serve HTTP, with 64 callers. It compares their CPU time for a point read
with that of a bare node:http server, and their writes with those of PostgreSQL with a synchronous standby.

  npm run bench -- url [options]

${scheduleUsage(rowNames)}`

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench url', usage, read, run }, args)
}

function read(args: string[]): Schedule {
  return scheduleOf(readOptions(args, scheduleOptions), rowNames)
}

async function run(schedule: Schedule): Promise<number> {
  const folder = scratchFolder()
  console.log(`${conditions(folder)}\n`)

  const ports = await freePorts(processCount)
  const token = randomUUID()
  await using members = await Application.servingUrls(folder, ports, token)
  const leader = await members.leaderIndex()
  const servers = { members, ports, leaderPort: ports[leader] ?? 0, token }

  if (schedule.rows.includes('read')) await compareReads(servers, schedule)

  const chosenWrites = writeRows.filter((row) => schedule.rows.includes(row))
  if (chosenWrites.length > 0) await compareWrites(chosenWrites, servers, schedule)

  const stillLeads = (await members.leaderIndex()) === leader
  if (!stillLeads) console.warn('warning: the leader has changed, so the rows for the leader may be for a follower')
  return 0
}
