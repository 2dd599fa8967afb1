import { mkdirSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import type { Subprocess } from '../../../scripts/subprocess.ts'
import { freePorts } from '../cluster.ts'
import { conditions } from '../machine.ts'
import { median } from '../median.ts'
import { positive, readOptions, runProgram, positiveInteger } from '../options.ts'
import { scratchFolder } from '../scratch-folder.ts'
import { forkMember, stopMembers } from './forked-members.ts'
import type { Report, Task } from './sqlite-member.ts'
import { insertSql, rowOf, schema } from './sqlite-table.ts'

const usage = `Inserts per second of sqlite() on three members with 64 callers, against one unreplicated database that syncs each insert.
Then the memory and the longest event loop stall while a large database is filled, sent to a new member, and reopened.

  npm run bench -- sqlite [options]

  --rounds N     number of rounds of inserts, whose median is shown (default 3)
  --seconds N    duration of each round (default 3)
  --megabytes N  size of the large database; the disk needs four times as much (default 2000)
`

interface Options {
  readonly rounds: number
  readonly seconds: number
  readonly megabytes: number
}

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench sqlite', usage, read, run }, args)
}

function read(args: string[]): Options {
  const { rounds, seconds, megabytes } = readOptions(args, {
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '3' },
    megabytes: { type: 'string', default: '2000' },
  })
  return {
    rounds: positiveInteger('--rounds', rounds),
    seconds: positive('--seconds', seconds),
    megabytes: positiveInteger('--megabytes', megabytes),
  }
}

async function run(options: Options): Promise<number> {
  const folder = scratchFolder()
  console.log(`${conditions(folder)}\n`)
  await compareInserts(join(folder, 'inserts'), options)
  await copyLargeDatabase(join(folder, 'large'), options.megabytes)
  return 0
}

async function compareInserts(folder: string, { rounds, seconds }: Options): Promise<void> {
  mkdirSync(folder)
  const addresses = await addressesOf(['a', 'b', 'c'])
  const members = await Promise.all(Object.keys(addresses).map(async (name) => start(folder, name, addresses)))
  const replicated = async (): Promise<number> => {
    for (;;)
      for (const member of members) {
        const report = await ask(member, { type: 'insert', callers: 64, seconds })
        if (report.inserts > 0) return report.inserts / report.seconds
      }
  }

  // The first round only warms up the compiler.
  await replicated()
  const ours: number[] = []
  const theirs: number[] = []
  for (let round = 0; round < rounds; round++) {
    ours.push(await replicated())
    theirs.push(unreplicated(join(folder, 'alone.sqlite'), seconds))
  }

  await stopMembers(members)
  rmSync(folder, { recursive: true })

  const oursMedian = median(ours)
  const theirsMedian = median(theirs)
  console.log('| sqlite(): inserts per second | unreplicated | ratio |\n|---|---|---|')
  console.log(
    `| ${Math.round(oursMedian)} | ${Math.round(theirsMedian)} | ${(oursMedian / theirsMedian).toFixed(2)} |\n`,
  )
}

function unreplicated(path: string, seconds: number): number {
  rmSync(path, { force: true })
  using db = new DatabaseSync(path)
  db.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; ${schema}`)
  const insert = db.prepare(insertSql)
  const row = rowOf(256)

  let inserts = 0
  for (const until = performance.now() + 1000 * seconds; performance.now() < until; inserts++) insert.run(row)
  return inserts / seconds
}

async function copyLargeDatabase(folder: string, megabytes: number): Promise<void> {
  const both = await addressesOf(['a', 'b'])
  const alone = { a: both['a'] ?? '' }
  console.log('| step | seconds | inserts | peak resident MB | longest stall, ms | most CPU time in a tick, ms |')
  console.log('|---|---|---|---|---|---|')

  const first = await start(folder, 'a', alone)
  print('fill', await ask(first, { type: 'fill', bytes: megabytes * 1e6 }))
  await first.kill()

  const began = performance.now()
  const sender = await start(folder, 'a', alone)
  print('restart after kill -9', {
    ...(await ask(sender, { type: 'read' })),
    seconds: (performance.now() - began) / 1000,
  })

  const adding = ask(sender, { type: 'add', name: 'b', address: both['b'] ?? '' })
  const receiver = await start(folder, 'b', both, 'join')
  const [sent, received] = await Promise.all([adding, ask(receiver, { type: 'read' })])
  print('send to a new member', sent)
  print('receive', received)
  console.log(`\nThe new member's database has ${Math.round(statSync(join(folder, 'b/state.sqlite')).size / 1e6)} MB.`)
  await stopMembers([sender, receiver])
}

function print(step: string, { seconds, inserts, residentBytes, stall }: Report): void {
  const numbers = [inserts, residentBytes / 1e6, stall.wall, stall.cpu].map(Math.round)
  console.log(`| ${step} | ${seconds.toFixed(1)} | ${numbers.join(' | ')} |`)
}

async function addressesOf(names: readonly string[]): Promise<Record<string, string>> {
  const ports = await freePorts(names.length)
  return Object.fromEntries(names.map((name, i) => [name, `127.0.0.1:${ports[i]}`]))
}

async function start(folder: string, name: string, members: object, ...more: readonly string[]): Promise<Subprocess> {
  return forkMember('sqlite-member.ts', name, join(folder, name), JSON.stringify(members), ...more)
}

async function ask(member: Subprocess, task: Task): Promise<Report> {
  return member.ask(task)
}
