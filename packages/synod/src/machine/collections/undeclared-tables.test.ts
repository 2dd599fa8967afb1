import { expect, test } from 'vitest'
import { bytesOf, context, install, run } from '../../../test/fixtures/replicate/table-storage.ts'
import { crc32 } from '../../core/index.ts'
import type { Storage, StorageMachine } from '../contract/storage.ts'
import { collections, type CollectionsOptions } from './collections.ts'
import { table, type Tables, type TableSchema } from './table.ts'

// Goal: code that declares other tables than the state has, as during a deployment or after its rollback, holds the
// same state as the other members. A command is a function of the tables.

type Views = Tables<TableSchema>
type Work = (tables: Views) => unknown
type Machine = StorageMachine<unknown, Work, unknown>
type Store = Storage<unknown, Work, unknown>

function machineWith(names: string[], options: CollectionsOptions<TableSchema, unknown, unknown, never> = {}): Machine {
  const schema: TableSchema = Object.fromEntries(names.map((name) => [name, table()]))
  return collections(schema, (tables, work: Work) => work(tables), options)
}

function open(machine: Machine, warnings: string[] = []): Store {
  const log = { debug() {}, info() {}, error() {}, warn: (message: string) => void warnings.push(message) }
  return machine.open({ directory: undefined, isByzantine: false, checksum: crc32, log })
}

/** A storage with one row in each of the tables `orders` and `audit`. */
function withAudit(): Store {
  const store = open(machineWith(['orders', 'audit']))
  run(store, ({ orders, audit }) => {
    orders?.set(1, 'order')
    audit?.set(1, 'entry')
  })
  return store
}

function contentsOf(store: Store): unknown {
  return { digest: store.digest().step(), snapshot: bytesOf(store.snapshot()) }
}

test.each([[['orders']], [['orders', 'audit', 'unused']], [['unused']]])(
  'code with the tables %j has the same digest and snapshot',
  (names) => {
    const source = withAudit()
    const store = open(machineWith(names))

    install(store, bytesOf(source.snapshot()))

    expect(contentsOf(store)).toEqual(contentsOf(source))
    expect(run(store, (tables) => Object.keys(tables))).toEqual(names)
  },
)

test('the log warns once of an undeclared table', () => {
  const warnings: string[] = []
  const store = open(machineWith(['orders']), warnings)

  install(store, bytesOf(withAudit().snapshot()))
  install(store, bytesOf(withAudit().snapshot()))

  expect(warnings).toEqual([expect.stringContaining('entries in table audit')])
})

test.each([
  { outcome: 'drops it', names: ['orders'], sizes: [1, 0] },
  { outcome: 'keeps it if the new version declares it', names: ['orders', 'audit'], sizes: [1, 1] },
])('a version switch with an undeclared table $outcome', ({ names, sizes }) => {
  const store = open(machineWith(names, { version: 2, previous: machineWith(['orders']) }))
  install(store, bytesOf(withAudit().snapshot()))

  // A migration that is rolled back drops nothing.
  store.migrate(2, context)
  store.rollback()
  expect(contentsOf(store)).toEqual(contentsOf(withAudit()))

  store.migrate(2, context)
  store.commit()

  const reader = open(machineWith(['orders', 'audit']))
  install(reader, bytesOf(store.snapshot()))
  const found = run(reader, (tables) => Object.values(tables).map(({ size }) => size))
  expect(found).toEqual(sizes)
})
