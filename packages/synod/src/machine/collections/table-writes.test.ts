import { expect, test } from 'vitest'
import { choose, crc32, present, seeded, type RandomState } from '../../core/index.ts'
import { recorderOf, type WriteRecorder } from '../runs/write-recorder.ts'
import { Writes } from '../runs/writes.ts'
import type { CommandContext } from '../contract/command-context.ts'
import type { Storage } from '../contract/storage.ts'
import { collections } from './collections.ts'
import type { TableKey } from './keys.ts'
import { table, type Table } from './table.ts'

// Goal: every member ends up with the rows that a command saw on the leader, and a speculation leaves nothing behind.
// Method: record a command's writes in one storage, and replay them in another. A command is a function of the tables.
//
// A run is _in flight_ until the log commits it, and all members replay it.

type Views = Record<string, Table<TableKey, unknown>>
type Work = (tables: Views) => void
type Store = Storage<unknown, unknown, unknown, unknown>

const context = { now: 0, random: () => 0 } as CommandContext<unknown>
const options = { directory: undefined, checksum: crc32, isByzantine: false }
const apply = (tables: Views, work: Work): void => work(tables)

function open(...names: string[]): Store {
  const schema = Object.fromEntries(names.map((name) => [name, table<TableKey, unknown>()]))
  return collections(schema, apply).open(options)
}

function recorderIn(store: Store): WriteRecorder {
  return present(recorderOf(store), 'collections record their writes')
}

/** The state's checksum. A large state would need several steps, but these are small enough for one. */
function sumOf(store: Store): number | undefined {
  return store.digest().step()?.sum
}

/** Returns the state's checksum, and the rows of all tables. */
function contentsOf(store: Store): unknown {
  return { sum: sumOf(store), rows: Object.values(store.state as Views).map((rows) => Array.from(rows)) }
}

/**
 * Runs the command, and returns its writes. Each is a line with the table, the key and the value. The change is
 * tentative: `store.commit()` keeps it, and `store.rollback()` undoes it.
 */
function record(store: Store, work: Work): string {
  const writes = new Writes()

  recorderIn(store).record(work, context, writes)
  // The argument lists other texts that must fit into the same log entry. There are none here.
  return writes.textIfFitsWith([])
}

function replay(store: Store, writes: string): void {
  recorderIn(store).replay(writes, context)
  store.commit()
}

// Names, keys and values that are hard to encode in a line with tabs.
const names = ['plain', 'with\t"tab"\n']
const keys: TableKey[] = [0, -0, 1.5, '', 'a', 'a\t\n', '\ud800', '~', [], ['a'], ['a', 1], [1, '\t']]
const values = [null, '', 'x'.repeat(2000), '\t\n\udc00', 7n, new Date(5), new Map([[1, Uint8Array.of(10)]]), { a: [] }]

/** Returns a command that makes up to four random writes, and other ones each time that it runs. */
function randomCommand(dice: RandomState): Work {
  const pick = <Item>(items: readonly Item[]): Item => items[choose(dice, items.length)] as Item
  return (tables) => {
    for (let steps = choose(dice, 5); steps > 0; steps--) {
      const rows = present(tables[pick(names)], 'the table is declared')
      if (choose(dice, 2) === 0) rows.delete(pick(keys))
      else rows.set(pick(keys), pick(values))
    }
  }
}

/** A run that the log has not committed yet. */
interface RunInFlight {
  readonly writes: string
  /** The leader's contents directly after the command. Every member must have the same after it replays the writes. */
  readonly seen: unknown
}

test('random commands have the same effect on all members', () => {
  const dice = seeded(1)
  const work = randomCommand(dice)
  const leader = open(...names)
  const follower = open(...names)
  const inFlight: RunInFlight[] = []

  for (let round = 0; round < 100; round++) {
    const before = contentsOf(leader)

    // The leader speculates: it replays the runs in flight, and records one more.
    recorderIn(leader)
      .openDraft()
      .enter(() => {
        for (const { writes } of inFlight) replay(leader, writes)

        // The first command is rejected after it has written.
        record(leader, work)
        leader.rollback()

        const writes = record(leader, work)
        leader.commit()
        inFlight.push({ writes, seen: contentsOf(leader) })
      })
    expect(contentsOf(leader)).toEqual(before)

    // Some of the runs in flight are committed.
    for (const { writes, seen } of inFlight.splice(0, choose(dice, 3))) {
      for (const member of [leader, follower]) {
        replay(member, writes)
        expect(contentsOf(member)).toEqual(seen)
      }
    }
  }
})

test('a write that changes nothing is not recorded', () => {
  const store = open('rows')

  const writes = record(store, ({ rows }) => {
    rows?.delete('missing')
    rows?.set('a', 1)
    rows?.set('a', 1)
  })

  expect(writes).toBe('"rows"\t"a"\t1\n')
})

test('only the last write of a row is recorded, and none if the row ends as it began', () => {
  const store = open('rows', 'others')
  replay(store, '"rows"\t"restored"\t1\n"rows"\t"deleted"\t1\n')

  const writes = record(store, ({ rows, others }) => {
    for (const key of ['a', 'restored', 'deleted', 'temporary']) rows?.set(key, 2)
    others?.set('a', 4)
    rows?.set('a', 3)
    rows?.set('restored', 1)
    rows?.delete('deleted')
    rows?.delete('temporary')
  })

  expect(writes).toBe('"rows"\t"a"\t3\n"rows"\t"deleted"\n"others"\t"a"\t4\n')
})

test('the size limit counts each row once, and stops a command as soon as its rows exceed it', () => {
  const store = open('rows')
  const megabyte = 'x'.repeat(2 ** 20)
  let written = 0
  const writeRows = (keyOf: (count: number) => number): string =>
    record(store, ({ rows }) => {
      for (written = 0; written < 21; written++) rows?.set(keyOf(written), megabyte + written)
    })

  expect(writeRows(() => 0).length).toBeLessThan(2 * megabyte.length)
  store.rollback()

  expect(() => writeRows((count) => count)).toThrow('split the work')
  expect(written).toBe(18)
})

test('a speculation that ends with an error undoes the command in progress too', () => {
  const store = open('rows')
  const before = contentsOf(store)

  const speculate = (): void =>
    recorderIn(store)
      .openDraft()
      .enter(() => {
        record(store, ({ rows }) => rows?.set('a', 1))
        throw new Error('interrupted')
      })

  expect(speculate).toThrow('interrupted')
  expect(contentsOf(store)).toEqual(before)
})

test('a member keeps the rows of a table that its code lacks, and passes them on in its snapshot', () => {
  const leader = open('old', 'added')
  const follower = open('old')
  const writes = record(leader, ({ added }) => added?.set('a', 1))
  leader.commit()

  replay(follower, writes)

  // A member whose code has both tables installs the follower's snapshot, which is small enough to be a single piece.
  const updated = open('old', 'added')
  const version = 1
  const sink = updated.install(version, { index: 0, records: new Map() })
  sink.write(present(follower.snapshot().next(), 'a snapshot has a header'))
  sink.finish()

  expect(sumOf(follower)).toBe(sumOf(leader))
  expect(contentsOf(updated)).toEqual(contentsOf(leader))
})

test('a machine records writes only once its immutable state is converted', () => {
  // The storage starts at version 0, which is the `previous` machine. Its state is a plain number, without tables.
  const previous = { initial: () => 5, apply: (total: number) => total }
  const machine = collections({ rows: table<TableKey, unknown>() }, apply, {
    previous,
    migrate({ rows }, total) {
      rows.set('total', total)
    },
  })
  const store = machine.open(options) as Store
  expect(recorderOf(store)).toBeUndefined()

  const versionWithTables = 1
  store.migrate(versionWithTables, context)
  store.commit()

  const writes = record(store, ({ rows }) => rows?.set('copy', rows.get('total')))
  expect(writes).toBe('"rows"\t"copy"\t5\n')
})
