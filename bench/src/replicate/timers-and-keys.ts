/**
 * Measures a member with 1,000,000 pending timers and as many idempotency keys: the CPU time of a command against a
 * member with none, and the longest stall of the event loop in a backup, a restart, a restore and a backlog of timers.
 *
 *     npx node -C @synod/source bench/src/replicate/timers-and-keys.ts [sqlite|collections] [PORT]
 */
import { randomUUID } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { collections, replicate, restoreFromBackup, table } from 'synod'
import type { CommandContext, Replicated, ReplicateOptions, StorageMachine } from 'synod'
import { sqlite } from 'synod/sqlite'
import { watch } from './stalls.ts'

type Command = { readonly timer: number; readonly delay: number; readonly count?: number } | 'fired'
type Member = Replicated<unknown, Command, number>

const size = 1_000_000
const callers = 64
const hour = 3_600_000
const backlog = 100_000
const [kind = 'sqlite', port = '7001'] = process.argv.slice(2)
const root = mkdtempSync(join(tmpdir(), 'synod-timers-'))

/** It does not write to the storage, whose cost would hide that of the timers and keys. */
function apply(_: unknown, command: Command, { now, schedule }: CommandContext): number {
  if (command === 'fired') return 0
  for (let i = 0; i < (command.count ?? 1); i++) schedule(`job-${command.timer + i}`, now + command.delay, 'fired')
  return command.timer
}

const machine: StorageMachine<unknown, Command, number> =
  kind === 'sqlite' ? sqlite({ migrations: ['CREATE TABLE jobs (id)'], apply }) : collections({ jobs: table() }, apply)

/** The keys of the empty member expire at once. */
function optionsOf(name: 'empty' | 'full' | 'restored'): ReplicateOptions<unknown, Command, number, unknown> {
  const members = { a: `127.0.0.1:${Number(port) + Number(name === 'empty')}` }
  return {
    node: 'a',
    data: join(root, name),
    members,
    machine,
    keyRetention: name === 'empty' ? 1 : hour,
    timeout: hour,
  }
}

/** Sets timers, each with a new key. Returns the process's CPU time per command, in microseconds. */
async function run(member: Member, commands: number, timer: () => number, concurrency = callers): Promise<number> {
  const before = process.cpuUsage()
  const caller = async (): Promise<void> => {
    for (let i = 0; i < commands / concurrency; i++)
      await member.propose({ timer: timer(), delay: hour + below(hour) }, { key: randomUUID() })
  }
  await Promise.all(Array.from({ length: concurrency }, caller))
  const { user, system } = process.cpuUsage(before)
  return (user + system) / commands
}

function below(limit: number): number {
  return Math.floor(Math.random() * limit)
}

async function started(name: Parameters<typeof optionsOf>[0]): Promise<Member> {
  const member = await replicate(optionsOf(name))
  await member.read()
  return member
}

try {
  const empty = await started('empty')
  const full = await started('full')
  let next = 0
  await watch('fill', async () => run(full, size, () => next++, 500))
  await run(empty, 12_800, () => 0)

  // Compare the CPU time of a command, averaged over four rounds.
  let none = 0
  let adding = 0
  let moving = 0
  for (let round = 0; round < 4; round++) {
    none += (await run(empty, 12_800, () => 0)) / 4
    adding += (await run(full, 12_800, () => next++)) / 4
    moving += (await run(full, 12_800, () => below(size))) / 4
  }
  for (const [name, cost] of Object.entries({
    'with none': none,
    'that adds a timer': adding,
    'that moves a random timer': moving,
  }))
    console.log(`command ${name}: ${cost.toFixed(1)} µs, ratio ${(cost / none).toFixed(2)}`)

  const backup = join(root, 'backup')
  await watch('backup', async () => full.backup(backup))
  await Promise.all([empty.close(), full.close()])
  await (await watch('restart', async () => started('full'))).close()
  await restoreFromBackup(optionsOf('restored'), backup)
  const restored = await watch('snapshot installation', async () => started('restored'))

  await restored.propose({ timer: next, delay: 0, count: backlog })
  let slowest = 0
  await watch(`${backlog} due timers`, async () => {
    const end = restored.metrics().commands + backlog
    for (let proposed = 0; restored.metrics().commands - proposed < end; proposed++) {
      const began = performance.now()
      await restored.propose('fired')
      slowest = Math.max(slowest, performance.now() - began)
    }
  })
  console.log(`slowest command meanwhile: ${slowest.toFixed(0)} ms`)
  await restored.close()
} finally {
  rmSync(root, { recursive: true })
}
