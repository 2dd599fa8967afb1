import { readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import { collections, table } from '../../src/api/index.ts'
import type { Machine, StorageMachine } from '../../src/machine/index.ts'
import { backupFromDirectory, restoreFromBackup } from '../../src/replicate/index.ts'
import { sqlite } from '../../src/sqlite/index.ts'
import { counter, LocalCluster } from '../fixtures/replicate/local-cluster.ts'

// Goal: a machine that cannot read the data is refused with the reason, and damages nothing. Method: members in this
// process, on real files.
//
// There are three kinds of machine: `counter` is a plain one, `inTables` uses collections, and `inDatabase` uses
// SQLite. The data is always written by a SQLite machine.

type Counter = Machine<number, number, number> | StorageMachine<unknown, number, unknown>

const inTables = collections({ adds: table<number, true>() }, ({ adds }, add: number) => adds.set(add, true))
/** Each command inserts a row, and returns its row ID. */
const databaseWith = (...migrations: string[]): Counter =>
  sqlite({ migrations, apply: (db, add: number) => db.prepare('INSERT INTO adds VALUES (?)').run(add).lastInsertRowid })
const create = 'CREATE TABLE adds (n INTEGER)'
const inDatabase = databaseWith(create)

function checksumsOf(directory: string): Record<string, number> {
  const names = readdirSync(directory).filter((name) => !name.startsWith('.'))
  return Object.fromEntries(names.map((name) => [name, crc32(readFileSync(join(directory, name)))]))
}

/** Enough commands for a member to compact its log, so that it cannot rebuild its state from the log alone. */
const commandCount = 20
const nextRowId = commandCount + 1

/**
 * Starts a cluster with one member for each letter of `members`, applies `commandCount` commands, saves a backup, and
 * stops it. Returns:
 *
 * - `start(node, machine, folder?)`, which starts a member again with any machine, by default in its old directory.
 * - `options`, which takes the same arguments, and returns that member's options.
 * - `backup`, the path of the backup, and `data`, member a's directory.
 */
async function runAndStop(members: string, machine: Counter) {
  const cluster = await LocalCluster.create()
  const options = (node: string, given: Counter, folder = node) => ({
    ...cluster.options(node, members, folder),
    machine: given,
    snapshotEntries: 5,
  })
  const start = async (node: string, given: Counter, folder?: string) =>
    cluster.start<unknown, number, unknown, unknown>(options(node, given, folder))

  const [first, others] = await Promise.all([
    start('a', machine),
    Promise.all(Array.from(members.slice(1), async (node) => start(node, machine))),
  ])

  for (let i = 0; i < commandCount; i++) await first.propose(i)
  const backup = join(cluster.root, 'backup')
  await first.backup(backup)
  await Promise.all([first, ...others].map(async (member) => member.close()))
  return { options, start, backup, data: options('a', machine).data }
}

test('a start with another kind of machine, or without the database, fails and changes nothing', async () => {
  const { start, data, options, backup } = await runAndStop('a', inDatabase)
  const before = checksumsOf(data)

  await expect(start('a', inTables)).rejects.toThrow('a sqlite machine, but `machine` is a collections machine')
  await expect(start('a', counter)).rejects.toThrow('a sqlite machine, but `machine` is a plain machine')
  await expect(backupFromDirectory(options('a', inTables), backup)).rejects.toThrow('state of a sqlite machine')

  // Take the database away.
  const file = join(data, 'state.sqlite')
  const away = join(data, '..', 'away')
  renameSync(file, away)
  await expect(start('a', inDatabase)).rejects.toThrow('are missing or empty')
  expect(checksumsOf(data)).toEqual({ ...before, 'state.sqlite': undefined })

  // Leave a write-ahead log without its database.
  writeFileSync(`${file}-wal`, 'commits')
  await expect(start('a', inDatabase)).rejects.toThrow('its -wal file is there')

  // With its database back, the member has all its rows.
  renameSync(away, file)
  const restarted = await start('a', inDatabase)
  expect(await restarted.propose(1)).toBe(nextRowId)
})

test('a cluster survives starts with another kind of machine, and without the database', async () => {
  const { start, options } = await runAndStop('abc', inDatabase)
  const nodes = ['a', 'b', 'c']

  for (const node of nodes) {
    const file = join(options(node, inDatabase).data, 'state.sqlite')
    renameSync(file, `${file}.away`)
    // Only a, which has applied every command, is sure to be refused for the missing database. If b or c has lagged, it
    // may still have the log or a snapshot to rebuild the database from.
    if (node === 'a') await expect(start(node, inDatabase)).rejects.toThrow('are missing or empty')
    await expect(start(node, inTables)).rejects.toThrow('state of a sqlite machine')
    renameSync(`${file}.away`, file)
  }

  const [a] = await Promise.all(nodes.map(async (node) => start(node, inDatabase)))
  expect(await a?.propose(1)).toBe(nextRowId)
})

test('a restore refuses a machine that cannot load the backup, and a member refuses such a snapshot', async () => {
  // The second, empty migration makes this version 2.
  const machine = databaseWith(create, '')
  const { options, start, backup } = await runAndStop('a', machine)
  const edited = databaseWith('CREATE TABLE adds (n TEXT)', '')

  const refusals = [
    { wrong: inTables, message: 'a sqlite machine, but `machine` is a collections machine' },
    { wrong: counter, message: 'a sqlite machine, but `machine` is a plain machine' },
    { wrong: inDatabase, message: 'this code supports only version 1' },
    { wrong: edited, message: 'migration 1 differs' },
  ]
  for (const { wrong, message } of refusals)
    await expect(restoreFromBackup(options('a', wrong, 'new'), backup)).rejects.toThrow(message)

  await restoreFromBackup(options('a', machine, 'new'), backup)
  await expect(start('a', inTables, 'new')).rejects.toThrow('the snapshot holds the state of a sqlite machine')
  const restored = await start('a', machine, 'new')
  expect(await restored.propose(1)).toBe(nextRowId)
})

test('one member with another kind of machine stops, and runs again with the right one', async () => {
  const cluster = await LocalCluster.create()
  const start = async (node: string, machine: Counter) =>
    cluster.start<unknown, number, unknown, unknown>({ ...cluster.options(node, 'abc'), machine })
  const [a, , c] = await Promise.all([start('a', inDatabase), start('b', inDatabase), start('c', inTables)])

  expect(await a.propose(1)).toBe(1)
  expect(await c.closed).toMatchObject({ code: 'incompatible', message: expect.stringContaining('a sqlite machine') })

  const corrected = await start('c', inDatabase)
  expect(await corrected.propose(2)).toBe(2)
})
