import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { despiteSpawns, freePorts } from '../../../../verify/free-ports.ts'
import { crc32, Rejected, Unknown } from '../core/index.ts'
import type { StorageFiles, StorageMachine } from '../machine/index.ts'
import { backupFromDirectory } from '../replicate/backup/offline.ts'
import { replicate, type Replicated, type ReplicateOptions } from '../replicate/index.ts'
import { simulateReplicas } from '../testing/replicas/simulate-replicas.ts'
import { sqlite, type Database, type ReadonlyDatabase } from './index.ts'

// Goal: a database on disk fits the member's log and snapshots. Method: members in this process, on real files.

type Member = Replicated<ReadonlyDatabase, number, unknown>
type Options = ReplicateOptions<ReadonlyDatabase, number, unknown, unknown>

/** `luck` shows whether `random()` gives the same values on all members, and in all runs of a seed. */
const migrations = ['CREATE TABLE t (n INTEGER, luck DEFAULT (random() % 1000))']
/** The commands that `apply` has run, on any member. */
let applied: number[]
const machine = sqlite({
  migrations,
  apply(db, n: number) {
    applied.push(n)
    db.prepare('INSERT INTO t (n) VALUES (?)').run(n)
    if (n < 0) throw new RangeError('negative')
    return n
  },
})

let root: string
let firstPort: number
const running = new Set<Member>()

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'synod-sqlite-'))
  firstPort = await freePorts(4)
  applied = []
})

afterEach(async () => {
  await Promise.all([...running].map(async (member) => member.close()))
  running.clear()
  rmSync(root, { recursive: true })
})

const addressOf = (name: string): string => `127.0.0.1:${firstPort + 'abcd'.indexOf(name)}`

/** Starts a member. `among` has one letter for each member of the cluster. */
async function start(node: string, among: string, more: Partial<Options> = {}): Promise<Member> {
  const members = Object.fromEntries(among.split('').map((name) => [name, addressOf(name)]))
  const data = join(root, node)
  const member = await despiteSpawns(async () =>
    replicate({ node, data, members, machine, snapshotEntries: 5, ...more }),
  )
  running.add(member)
  return member
}

/** The numbers from `from` up to but excluding `to`. */
const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, i) => from + i)
const rowsOf = async (member: Member): Promise<{ n: number }[]> =>
  member.read((db) => db.prepare<{ n: number }>('SELECT * FROM t ORDER BY rowid').all())
const numbersOf = async (member: Member): Promise<number[]> => (await rowsOf(member)).map(({ n }) => n)
const snapshotsOf = (node: string): string[] => readdirSync(join(root, node)).filter((name) => name.startsWith('snap'))

async function insert(member: Member, numbers: readonly number[]): Promise<void> {
  for (const n of numbers) await member.propose(n)
}

/** Returns the machine with some of its file operations replaced. */
function withFiles(
  change: (files: StorageFiles) => Partial<StorageFiles>,
): StorageMachine<ReadonlyDatabase, number, unknown> {
  return {
    ...machine,
    open(options) {
      const storage = machine.open(options)
      return Object.assign(storage, { files: storage.files && { ...storage.files, ...change(storage.files) } })
    },
  }
}

test('the log is cut without a copy of the database, and a restart applies nothing again', async () => {
  const first = await start('a', 'a')
  await insert(first, range(0, 20))
  await expect(first.propose(-1)).rejects.toMatchObject({ name: 'Rejected', message: 'negative' })
  await first.close()

  expect(snapshotsOf('a')).toEqual([])
  const { ino, mode } = statSync(join(root, 'a', 'state.sqlite'))
  expect(mode & 0o777).toBe(0o600)

  applied = []
  const again = await start('a', 'a')
  await again.propose(20)

  expect(await numbersOf(again)).toEqual(range(0, 21))
  expect(applied).toEqual([20])
  expect(statSync(join(root, 'a', 'state.sqlite')).ino).toBe(ino)
})

test('a restart skips the entries that are in both the log and the database', async () => {
  const first = await start('a', 'a', { snapshotEntries: 1000 })
  await first.propose(1)
  await first.close()

  const again = await start('a', 'a', { snapshotEntries: 1000 })
  expect(await numbersOf(again)).toEqual([1])
  // A command that is applied twice would be dropped as a duplicate in its session, so the rows prove little. But an
  // entry that opens a session would open a second one.
  expect(again.metrics()).toMatchObject({ commands: 1, sessions: 1 })
})

test('a power loss that undoes every commit since the last sync loses and repeats nothing', async () => {
  // Only the first two syncs complete. Each keeps a copy of the files, as a power loss would leave them.
  const names = ['state.sqlite', 'state.sqlite-wal']
  let syncs = 0
  const stalling = withFiles((files) => ({
    sync(done) {
      if (++syncs > 2) return
      for (const name of names) cpSync(join(root, 'a', name), join(root, 'synced', name))
      files.sync(done)
    },
  }))

  const first = await start('a', 'a', { machine: stalling })
  await insert(first, range(0, 40))
  await first.close()

  for (const name of names) cpSync(join(root, 'synced', name), join(root, 'a', name))
  applied = []

  expect(await numbersOf(await start('a', 'a'))).toEqual(range(0, 40))
  // The restart has replayed only the commands after the last sync, and each of them once.
  expect(applied[0]).toBeGreaterThan(0)
  expect(applied).toEqual(range(applied[0] ?? 0, 40))
})

test('a failed sync stops the member', async () => {
  const failing = withFiles(() => ({ sync: (done) => done(new Error('EIO: fdatasync')) }))
  const member = await start('a', 'a', { machine: failing })

  await expect(insert(member, range(0, 1000))).rejects.toThrow('EIO: fdatasync')
  expect(await member.closed).toMatchObject({ code: 'disk' })
})

test('a database without its journal, and a journal without its database, are refused', async () => {
  const first = await start('a', 'a')
  await insert(first, range(0, 20))
  await first.close()

  cpSync(join(root, 'a', 'state.sqlite'), join(root, 'b', 'state.sqlite'))
  await expect(start('b', 'b')).rejects.toThrow('no "identity" file')

  rmSync(join(root, 'a', 'state.sqlite'))
  await expect(start('a', 'a')).rejects.toThrow('are missing or empty')
})

/** A row's value, which `damage` finds in the file and changes. */
const marker = 0x12345678

function damage(node: string): void {
  const path = join(root, node, 'state.sqlite')
  const bytes = readFileSync(path)
  const value = Buffer.alloc(4)
  value.writeInt32BE(marker)
  bytes.writeInt32BE(marker + 1, bytes.indexOf(value))
  writeFileSync(path, bytes)
}

/** Starts a single member, and damages its database once the start has verified that. */
async function startDamaged(more: Partial<Options> = {}): Promise<Member> {
  const first = await start('a', 'a')
  await insert(first, [marker, ...range(0, 20)])
  await first.close()
  const member = await start('a', 'a', more)
  await member.read()
  damage('a')
  return member
}

test('a damaged member writes no backup, stops, and stays out', async () => {
  const member = await startDamaged()

  const file = join(root, 'backup')
  await expect(member.backup(file)).rejects.toThrow('do not match their checksum')
  expect(await member.closed).toMatchObject({ code: 'corrupt' })

  await expect(start('a', 'a')).rejects.toMatchObject({ code: 'corrupt' })
  await expect(backupFromDirectory({ data: join(root, 'a'), machine }, file)).rejects.toThrow('damaged')
  expect(readdirSync(root)).toEqual(['a'])
})

test('a damaged member stops instead of giving a peer a copy', async () => {
  // The background scan is turned off, so that the damage is first found when the copy is made.
  const member = await startDamaged({ machine: withFiles(() => ({ verify: () => undefined })) })

  await member.addMember('b', addressOf('b'), { votes: false })
  await start('b', 'ab', { join: true })

  expect(await member.closed).toMatchObject({ code: 'corrupt' })
  expect(snapshotsOf('b')).toEqual([])
})

test('while SQLite versions behave differently, dependent commands are rejected and migrations wait', async () => {
  // This command turns a number into text, and the text of a float depends on the SQLite version.
  const apply = (db: Database, n: number): unknown => db.prepare(`INSERT INTO t (n) VALUES ('' || ?)`).run(n).changes
  const version1 = sqlite({ migrations, apply })
  // An empty migration is enough to make a new version.
  const version2 = sqlite({ previous: version1, migrations: [...migrations, ''], apply })
  const library = 'SQLite 3.0.0 (other)'

  // With the same SQLite, a float may become text.
  const [a, b] = await Promise.all([start('a', 'ab', { machine: version2 }), start('b', 'ab', { machine: version1 })])
  await a.propose(0.5)

  // Member b gets the new version, but claims another SQLite.
  await b.close()
  const other = await start('b', 'ab', { machine: { ...version2, library } })
  const outcome = async (): Promise<unknown> => a.propose(0.5).catch(String)
  await expect.poll(outcome, { timeout: 20_000 }).toMatch(/^Rejected.*SQLite versions/)
  await insert(a, range(0, 50))
  expect(a.version).toBe(1)

  // Once the libraries agree, the cluster migrates and accepts the command.
  await other.close()
  await start('b', 'ab', { machine: version2 })
  await expect.poll(() => a.version, { timeout: 20_000 }).toBe(2)
  expect(await outcome()).toBe(1)
})

test('an error at startup has a code', async () => {
  const first = await start('a', 'a')
  await insert(first, [1])

  await expect(start('a', 'a')).rejects.toMatchObject({ code: 'locked' })
  await first.close()

  const edited = sqlite({ migrations: ['CREATE TABLE u (n)'], apply: (_, n: number) => n })
  const withoutDatabase = { initial: () => 0, apply: () => 0 } as unknown as Options['machine']
  for (const other of [edited, withoutDatabase])
    await expect(start('a', 'a', { machine: other })).rejects.toMatchObject({ code: 'incompatible' })
})

test('a closed member migrates without `previous`, and after a failed migration the old code starts again', async () => {
  const startWith = async (migration: string): Promise<Member> =>
    start('a', 'a', { machine: sqlite({ migrations: [...migrations, migration], apply: (_, n: number) => n }) })
  const first = await start('a', 'a')
  await insert(first, [1, 1])
  await first.close()

  // This migration fails, because the number 1 is there twice.
  const failing = await startWith('CREATE UNIQUE INDEX once ON t (n)')
  for await (const event of failing.events({ all: true })) if (event.type === 'migration-failed') break
  await failing.close()
  const again = await start('a', 'a')
  await insert(again, [2])
  await again.close()
  const migrated = await startWith('UPDATE t SET n = 10 * n')

  expect(await numbersOf(migrated)).toEqual([10, 10, 20])
})

test('a member refuses fake timers that stand still, and works with a fake date', async () => {
  onTestFinished(() => void vi.useRealTimers())

  vi.useFakeTimers()
  await expect(
    replicate({ node: 'a', data: join(root, 'a'), members: { a: addressOf('a') }, machine }),
  ).rejects.toThrow('fake timers have stopped them')

  vi.useRealTimers()
  vi.useFakeTimers({ toFake: ['Date'] })
  // The command -1 schedules the command 1 for 15 minutes later, and that command inserts the row.
  const delayed = sqlite({
    migrations,
    apply: (db, n: number, { now, schedule }) =>
      n < 0 ? schedule('later', now + 900_000, -n) : db.prepare('INSERT INTO t (n) VALUES (?)').run(n),
  })
  const member = await start('a', 'a', { machine: delayed })
  await member.propose(-1)
  vi.setSystemTime(Date.now() + 900_000)

  await expect.poll(async () => numbersOf(member), { timeout: 20_000 }).toEqual([1])
})

test('PBFT is refused with the reason', () => {
  expect(() => machine.open({ directory: root, isByzantine: true, checksum: crc32 })).toThrow('identical byte for byte')
})

for (const engine of ['raft', 'multi-paxos'] as const) {
  test(`${engine}: a new member and a lagging one get a copy while commands go on`, async () => {
    const [a, , c] = await Promise.all([
      start('a', 'abc', { engine }),
      start('b', 'abc', { engine }),
      start('c', 'abc', { engine }),
    ])

    // Member c misses more entries than the others keep.
    await insert(a, range(0, 30))
    await c.read()
    await c.close()
    await insert(a, range(30, 60))

    // It returns, and member d joins, while commands go on.
    const writing = insert(a, range(60, 90))
    const repaired = await start('c', 'abc', { engine })
    await a.addMember('d', addressOf('d'))
    const d = await start('d', 'abcd', { engine, join: true })
    await writing
    await d.propose(90)

    expect(await numbersOf(d)).toEqual(range(0, 91))
    expect(await rowsOf(repaired)).toEqual(await rowsOf(d))

    // The copy is deleted once it is installed.
    const snapshotsAfterCommand = async (): Promise<string[]> => {
      await d.propose(0)
      return snapshotsOf('d')
    }
    await expect.poll(snapshotsAfterCommand).toEqual([])
  })
}

test('a member whose apply writes other data stops as diverged, and names its other SQLite', async () => {
  const other = sqlite({ migrations, apply: (db, n: number) => db.prepare('INSERT INTO t (n) VALUES (?)').run(n + 1) })
  const [a, , c] = await Promise.all([
    start('a', 'abc'),
    start('b', 'abc'),
    start('c', 'abc', { machine: { ...other, library: 'SQLite 3.0.0' } }),
  ])

  await insert(a, range(0, 8))
  expect(await c.closed).toMatchObject({
    code: 'diverged',
    message: expect.stringContaining('has SQLite 3.0.0, but a has SQLite'),
  })
})

test('a simulated cluster migrates under faults, and the same seed gives the same rows', async () => {
  const next = sqlite({
    previous: machine,
    migrations: [...migrations, 'ALTER TABLE t ADD COLUMN at; UPDATE t SET at = CURRENT_TIMESTAMP'],
    apply: (db, n: number) => db.prepare(`INSERT INTO t (n, at) VALUES (?, datetime('now'))`).run(n).changes,
  })

  const results: unknown[] = []
  for (const seed of [1, 1]) {
    await simulateReplicas({ machine: next, upgradeFrom: machine, seed }, async (replicas) => {
      const acknowledged: number[] = []
      for (const n of range(0, 40)) {
        if (n === 20) await replicas.upgrade()
        try {
          await replicas.replica().propose(n)
          acknowledged.push(n)
        } catch (error) {
          const isFault = error instanceof Unknown || (error instanceof Rejected && error.detail.code !== 'thrown')
          if (!isFault) throw error
        }
      }

      await replicas.heal()
      const numbers = await numbersOf(replicas.replica())
      expect(numbers).toEqual(expect.arrayContaining(acknowledged))
      expect(new Set(numbers).size).toBe(numbers.length)
      results.push(await rowsOf(replicas.replica()))
    })
  }

  // The simulated clock starts in 2030.
  expect(results[0]).toContainEqual({
    n: expect.any(Number),
    luck: expect.any(Number),
    at: expect.stringMatching(/^2030/),
  })
  expect(results[1]).toEqual(results[0])
})
