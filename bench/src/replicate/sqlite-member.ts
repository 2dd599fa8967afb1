import { setTimeout as sleep } from 'node:timers/promises'
import { replicate } from 'synod'
import { sqlite } from 'synod/sqlite'
import { insertSql, rowOf, schema } from './sqlite-table.ts'

// One member of the benchmark in sqlite.ts. It performs each task that its parent sends, and responds with a report.

/** What the parent process can ask for. */
export type Task =
  | { readonly type: 'insert'; readonly callers: number; readonly seconds: number }
  | { readonly type: 'fill'; readonly bytes: number }
  /** Adds a member, and inserts until it votes. */
  | { readonly type: 'add'; readonly name: string; readonly address: string }
  /** Waits until this member has applied all commands. */
  | { readonly type: 'read' }

export interface Report {
  /** Zero if another member leads. */
  readonly inserts: number
  readonly seconds: number
  /** The peak since the process started. */
  readonly residentBytes: number
  /** The longest gap between two ticks since the previous report, and the most CPU time in one, in milliseconds. */
  readonly stall: { readonly wall: number; readonly cpu: number }
}

const [node = '', data = '', members = '', join] = process.argv.slice(2)
const member = await replicate({
  node,
  data,
  members: JSON.parse(members) as Readonly<Record<string, string>>,
  join: join !== undefined,
  timeout: 3_600_000,
  machine: sqlite({
    migrations: [schema],
    apply: (db, rows: readonly string[]) => rows.reduce((sum, row) => sum + db.prepare(insertSql).run(row).changes, 0),
  }),
})

const clocks = (): Report['stall'] => {
  const { user, system } = process.threadCpuUsage()
  return { wall: performance.now(), cpu: (user + system) / 1000 }
}

// A timer that should fire every 2 ms shows how long the event loop was blocked.
let lastTick = clocks()
let stall = { wall: 0, cpu: 0 }
setInterval(() => {
  const now = clocks()
  stall = { wall: Math.max(stall.wall, now.wall - lastTick.wall), cpu: Math.max(stall.cpu, now.cpu - lastTick.cpu) }
  lastTick = now
}, 2)

async function load(
  callers: number,
  shouldContinue: (inserts: number) => boolean,
  rows: readonly string[],
  pause = 0,
): Promise<number> {
  let inserts = 0
  const call = async (): Promise<void> => {
    while (shouldContinue(inserts)) {
      await member.propose(rows)
      inserts += rows.length
      if (pause > 0) await sleep(pause)
    }
  }
  await Promise.all(Array.from({ length: callers }, call))
  return inserts
}

async function perform(task: Task): Promise<number> {
  await member.read()
  switch (task.type) {
    case 'insert': {
      const until = performance.now() + 1000 * task.seconds
      return member.leads ? load(task.callers, () => performance.now() < until, [rowOf(256)]) : 0
    }
    case 'fill':
      return load(
        8,
        (inserts) => inserts * 4000 < task.bytes,
        Array.from({ length: 32 }, () => rowOf(4000)),
      )
    case 'add': {
      const isJoining = (): boolean => !member.members.some(({ name, votes }) => name === task.name && votes)
      const [inserts] = await Promise.all([
        load(8, isJoining, [rowOf(256)], 5),
        member.addMember(task.name, task.address),
      ])
      return inserts
    }
    case 'read':
      return 0
  }
}

async function report(task: Task): Promise<void> {
  const began = performance.now()
  const inserts = await perform(task)
  const seconds = (performance.now() - began) / 1000
  process.send?.({ inserts, seconds, residentBytes: 1024 * process.resourceUsage().maxRSS, stall } satisfies Report)
  stall = { wall: 0, cpu: 0 }
}

process.on('message', (task: Task) => void report(task))
process.on('disconnect', () => process.exit())
process.send?.('ready')
