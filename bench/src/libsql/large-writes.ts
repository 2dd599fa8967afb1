import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Subprocess } from '../../../scripts/subprocess.ts'
import { table } from '../engines/tables.ts'
import { conditions } from '../machine.ts'
import { positiveInteger, readOptions, runProgram } from '../options.ts'
import { forkMember, stopMembers } from '../replicate/forked-members.ts'
import { scratchFolder } from '../scratch-folder.ts'
import type { Usage } from './large-writes-member.ts'
import { statementsToFill } from './orders.ts'
import { placeMembers } from './placements.ts'

interface Options {
  readonly rows: number
  readonly stopsFollower: boolean
}

interface LocalCost {
  readonly cpuMs: number
  readonly wallMs: number
}

const statements = ['UPDATE orders SET cents = total * 100', 'CREATE INDEX orders_by_email ON orders (email)']
/** Long enough for the checkpoint and the syncs that follow a large transaction. */
const settleMs = 4000

const usage = `Runs statements that change a whole table through synod/libsql on three members, and on a local file in WAL mode.

  npm run bench -- large-writes [options]

  --rows N         number of rows, of about 290 bytes each (default 1000000)
  --stop-follower  kill one follower before the statements
`

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench large-writes', usage, read, run }, args)
}

function read(args: string[]): Options {
  const values = readOptions(args, {
    rows: { type: 'string', default: '1000000' },
    'stop-follower': { type: 'boolean', default: false },
  })
  return { rows: positiveInteger('--rows', values.rows), stopsFollower: values['stop-follower'] }
}

async function run({ rows, stopsFollower }: Options): Promise<number> {
  const folder = scratchFolder()
  console.log(`${conditions(folder)}\n`)
  const localCosts = measureLocalFile(join(folder, 'local.db'), rows)

  const members = await startMembers(mkdtempSync(join(folder, 'members-')))
  try {
    const [maker, ...followers] = await leaderFirst(members)
    if (maker === undefined) throw new Error('the cluster has no leader')

    for (const sql of statementsToFill(rows)) await execute(maker, sql)
    if (stopsFollower) await followers.pop()?.kill()
    await usageOnceSettled([maker, ...followers])

    const lines: string[][] = []
    for (const [index, sql] of statements.entries()) lines.push(await measure(sql, localCosts[index], maker, followers))

    const ratios = ['CPU time: maker', 'CPU time: follower', "Follower's longest stall"]
    console.log(
      table(['Against a local file', 'Local: CPU ms; ms', 'Synod, ms', ...ratios, 'Peak MB: maker; follower'], lines),
    )
    return 0
  } finally {
    await stopMembers(members)
  }
}

/** Returns a line of the table. A follower's figures are those of the worse one. */
async function measure(
  sql: string,
  { cpuMs, wallMs }: LocalCost = { cpuMs: Number.NaN, wallMs: Number.NaN },
  maker: Subprocess,
  followers: readonly Subprocess[],
): Promise<string[]> {
  const began = performance.now()
  const untilResult = await execute(maker, sql)
  const tookMs = performance.now() - began

  const [afterResult = untilResult, ...ofFollowers] = await usageOnceSettled([maker, ...followers])
  const worst = (figure: Exclude<keyof Usage, 'leads'>): number => Math.max(...ofFollowers.map((each) => each[figure]))

  return [
    sql.split(' orders')[0] ?? sql,
    `${cpuMs.toFixed(0)}; ${wallMs.toFixed(0)}`,
    tookMs.toFixed(0),
    ((untilResult.cpuMs + afterResult.cpuMs) / cpuMs).toFixed(2),
    (worst('cpuMs') / cpuMs).toFixed(2),
    (worst('longestStallMs') / wallMs).toFixed(2),
    `${afterResult.peakMemoryMb.toFixed(0)}; ${worst('peakMemoryMb').toFixed(0)}`,
  ]
}

/** Each statement's cost includes its checkpoint. */
function measureLocalFile(path: string, rows: number): LocalCost[] {
  using db = new DatabaseSync(path)
  db.exec('PRAGMA journal_mode = WAL')
  for (const sql of statementsToFill(rows)) db.exec(sql)

  return statements.map((sql) => {
    const cpuBefore = process.cpuUsage()
    const began = performance.now()
    db.exec(sql)

    const { user, system } = process.cpuUsage(cpuBefore)
    return { cpuMs: (user + system) / 1000, wallMs: performance.now() - began }
  })
}

async function startMembers(parent: string): Promise<Subprocess[]> {
  const program = join(import.meta.dirname, 'large-writes-member.ts')
  const placements = await placeMembers(parent)
  return Promise.all(placements.map(async (placement) => forkMember(program, JSON.stringify(placement))))
}

async function execute(member: Subprocess, sql: string): Promise<Usage> {
  return member.ask<Usage>({ sql })
}

/** A query returns once its member has applied everything that is committed. */
async function usageOf(members: readonly Subprocess[]): Promise<Usage[]> {
  return Promise.all(members.map(async (member) => execute(member, 'SELECT 1')))
}

async function usageOnceSettled(members: readonly Subprocess[]): Promise<Usage[]> {
  const untilApplied = await usageOf(members)
  await sleep(settleMs)

  const afterward = await usageOf(members)
  return afterward.map((later, index) => ({
    leads: later.leads,
    peakMemoryMb: later.peakMemoryMb,
    cpuMs: later.cpuMs + (untilApplied[index]?.cpuMs ?? 0),
    longestStallMs: Math.max(later.longestStallMs, untilApplied[index]?.longestStallMs ?? 0),
  }))
}

async function leaderFirst(members: readonly Subprocess[]): Promise<Subprocess[]> {
  const usages = await usageOf(members)
  const leaders = members.filter((_, index) => usages[index]?.leads === true)
  return leaders.length === 0 ? [] : [...leaders, ...members.filter((member) => !leaders.includes(member))]
}
