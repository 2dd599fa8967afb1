/**
 * Measures `collections` on a real member: the cost of a command at 10,000 and 1,000,000 entries, and the longest
 * event-loop stall during a snapshot, a restore and a replay. Both are CPU time, so a busy machine distorts them little.
 *
 *     npx node -C @synod/source bench/src/replicate/large-state.ts [PORT]
 */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { collections, replicate, table, type ReadonlyTables, type Replicated } from 'synod'
import { watch } from './stalls.ts'

const schema = { accounts: table<string, { readonly balance: number; readonly owner: string }>() }
type Command = { readonly first: number; readonly count: number }
type Bank = Replicated<ReadonlyTables<typeof schema>, Command, undefined>

/** The keys are scattered, so that neither inserts nor updates are sequential. */
const machine = collections(schema, ({ accounts }, { first, count }: Command): undefined => {
  for (let i = first; i < first + count; i++) {
    const id = `account-${(Math.imul(i, 0x9e37_79b1) >>> 0).toString(16)}`
    accounts.set(id, { balance: (accounts.get(id)?.balance ?? 0) + 1, owner: `owner ${i}` })
  }
})

const small = 10_000
const large = 1_000_000
const callers = 64
const firstPort = Number(process.argv[2] ?? 7001)
const root = mkdtempSync(join(tmpdir(), 'synod-large-state-'))
/** A number of entries between snapshots that no run reaches. */
const never = 1e9

async function start(size: number, snapshotEntries: number): Promise<Bank> {
  const members = { a: `127.0.0.1:${firstPort + Number(size === large)}` }
  return replicate({ node: 'a', data: join(root, `${size}`), members, machine, snapshotEntries, timeout: 600_000 })
}

async function filled(size: number): Promise<Bank> {
  const bank = await start(size, never)
  for (let first = 0; first < size; first += 250) await bank.propose({ first, count: 250 })
  return bank
}

/** Returns the process's CPU time per command, in microseconds. */
async function update(bank: Bank, size: number, commands: number): Promise<number> {
  const before = process.cpuUsage()
  const caller = async (): Promise<void> => {
    for (let i = 0; i < commands / callers; i++)
      await bank.propose({ first: Math.floor(Math.random() * size), count: 1 })
  }
  await Promise.all(Array.from({ length: callers }, caller))
  const { user, system } = process.cpuUsage(before)
  return (user + system) / commands
}

async function restarted(snapshotEntries: number): Promise<Bank> {
  const bank = await start(large, snapshotEntries)
  const size = await bank.read(({ accounts }) => accounts.size)
  if (size !== large) throw new Error(`the restarted member has ${size} entries`)
  return bank
}

const snapshots = (): string =>
  readdirSync(join(root, `${large}`), { recursive: true, encoding: 'utf8' })
    .filter((name) => /snapshot-\d+-\d+$/.test(name))
    .join()

try {
  const few = await filled(small)
  const many = await filled(large)

  let atSmall = 0
  let atLarge = 0
  await update(few, small, 32_000)
  for (let round = 0; round < 4; round++) {
    atSmall += (await update(few, small, 32_000)) / 4
    atLarge += (await update(many, large, 32_000)) / 4
  }
  const costs = `${atSmall.toFixed(1)} µs at 10,000 entries, ${atLarge.toFixed(1)} µs at 1,000,000`
  console.log(`command: ${costs}, ratio ${(atLarge / atSmall).toFixed(2)}`)
  await Promise.all([few.close(), many.close()])

  const replayed = await watch('restore and replay', async () => restarted(never))
  await replayed.close()

  const saving = await restarted(500)
  await watch('snapshot under load', async () => {
    for (const before = snapshots(); snapshots() === before;) await update(saving, large, 6400)
  })
  await saving.close()

  const restored = await watch('restore', async () => restarted(never))
  await restored.close()
} finally {
  rmSync(root, { recursive: true })
}
