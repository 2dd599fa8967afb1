import { expect, test } from 'vitest'
import { bytesOf, context, install, openStorage, run } from '../../../test/fixtures/replicate/table-storage.ts'
import { versioned } from '../plain/versioned.ts'
import { collections } from './collections.ts'
import { table } from './table.ts'

// `collections` defines a state machine whose state consists of tables, which are like maps. Its arguments are the
// tables, the function that applies a command, and how to migrate from the `previous` version. `openStorage` creates
// the object that holds a machine's state.
//
// Goal: a migration of tables takes effect as a whole or not at all. Method: call the storage as a member does. `run`
// applies and commits a command. `install` restores a snapshot of a given version, in parts of `partBytes` bytes.

// Versions 0 and 1 keep an immutable list of names. Version 2 moves them into a table, and version 3 rewrites its rows.
const v0 = { initial: (): readonly string[] => [], apply: (names: readonly string[], name: string) => [...names, name] }
const v1 = versioned({ ...v0, version: 1, previous: v0, migrate: (names) => names.map((name) => `${name}1`) })
const v2 = collections(
  { names: table<string, number>(), old: table<string, true>() },
  ({ names }, name: string) => names.set(name, 0),
  {
    version: 2,
    previous: v1,
    migrate(state, names) {
      for (const [i, name] of names.entries()) state.names.set(name, i)
      state.old.set('x', true)
    },
  },
)
const v3 = collections({ names: table<string, { at: number }>() }, (_, name: string) => name, {
  version: 3,
  previous: v2,
  migrate({ names }, previous, { now }) {
    if (!('names' in previous)) throw new Error('the previous version has tables')
    for (const [name, place] of previous.names) {
      names.delete(name)
      names.set(`${name}!`, { at: now + place })
      // A name with "!" would mean that the loop has reached a row that this migration wrote.
      if (name === 'bad' || name.endsWith('!')) throw new Error('cannot convert')
    }
  },
})

/** Returns each table's name with its rows. */
const entriesOf = (state: object): unknown => Object.entries(state).map(([name, rows]) => [name, [...rows]])

test('migrations lead from an immutable state to tables, and on to other tables', () => {
  // A new storage runs the earliest version.
  const storage = openStorage(v3)
  const copy = openStorage(v3)
  for (const name of ['a', 'b']) run(storage, name)
  const snapshotOfVersion0 = bytesOf(storage.snapshot())

  // One call runs all migrations up to version 3, and a rollback undoes them all.
  storage.migrate(3, context)
  storage.rollback()
  expect(storage.state).toEqual(['a', 'b'])

  storage.migrate(3, context)
  storage.commit()
  install(copy, bytesOf(storage.snapshot()), { partBytes: 7, version: 3 })

  // Version 1 has appended "1", and version 3 "!". `at` is `context.now` (5) plus the name's place in the list.
  const entries = [
    ['a1!', { at: 5 }],
    ['b1!', { at: 6 }],
  ]
  for (const { state } of [storage, copy]) expect(entriesOf(state)).toEqual([['names', entries]])

  // An early snapshot takes the storage back to the immutable state.
  install(copy, snapshotOfVersion0, { partBytes: 7, version: 0 })
  expect(copy.state).toEqual(['a', 'b'])
})

test('a migration that throws leaves the previous version running', () => {
  const storage = openStorage(v3)
  // Begin with the empty state of version 2.
  storage.reset(2)
  for (const name of ['a', 'bad']) run(storage, name)
  const before = bytesOf(storage.snapshot())

  expect(() => storage.migrate(3, context)).toThrow('cannot convert')
  storage.rollback()

  expect(bytesOf(storage.snapshot())).toEqual(before)
  // Version 2 still applies the commands, and returns nothing. Version 3 would return the name.
  expect(run(storage, 'c')).toBeUndefined()
})

test('a migration sees the previous tables unchanged while it writes', () => {
  const seen: unknown[] = []
  const machine = collections({ rows: table<number, number>() }, ({ rows }) => rows.set(1, 1), {
    version: 2,
    previous: collections({ rows: table<number, number>() }, ({ rows }) => rows.set(1, 1)),
    migrate({ rows }, previous) {
      rows.set(1, 2)
      seen.push(previous.rows.get(1), rows.get(1))
    },
  })
  const storage = openStorage(machine)
  run(storage, undefined)

  storage.migrate(2, context)

  expect(seen).toEqual([1, 2])
})
