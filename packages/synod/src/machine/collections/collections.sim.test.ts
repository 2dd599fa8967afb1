import { expect, expectTypeOf, test } from 'vitest'
import {
  crc32,
  decodeUtf8,
  encodeUtf8,
  joinBytes,
  Malformed,
  random,
  seeded,
  type SnapshotSource,
} from '../../core/index.ts'
import { rulesAt, usualCommandRules } from '../log/levels.ts'
import { StorageFailure, type CommandContext, type Storage, type StorageMachine } from '../storage.ts'
import { versioned } from '../versioned.ts'
import { collections } from './collections.ts'
import { checkKey, compareKeys, type TableKey } from './keys.ts'
import { table, type Table, type TableRange } from './table.ts'

// Goal: tables behave like sorted maps through commits, rollbacks, snapshots and migrations. Method: call the storage as
// a member does, with functions as commands.

const context: CommandContext = {
  now: 5,
  random: () => 0.5,
  effect: () => undefined,
  schedule() {},
  cancel() {},
  emit() {},
}
type Rows = Table<TableKey, unknown>
const machine = collections({ rows: table<TableKey, unknown>() }, ({ rows }, change: (rows: Rows) => unknown) =>
  change(rows),
)

function open<State, Command, Result>(given: StorageMachine<State, Command, Result>): Storage<State, Command, Result> {
  return given.open({ directory: undefined, isByzantine: false, checksum: crc32 })
}

/** Applies a command, and commits it or rolls it back. */
function run<Command, Result>(storage: Storage<unknown, Command, Result>, command: NoInfer<Command>): Result {
  try {
    const result = storage.apply(command, context)
    storage.commit()
    return result
  } catch (error) {
    storage.rollback()
    throw error
  }
}

function bytesOf(source: SnapshotSource): Uint8Array {
  const chunks: Uint8Array[] = []
  for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) chunks.push(chunk)
  source.close()
  return joinBytes(chunks)
}

/** Installs a snapshot from a machine of this `version`. The storage receives it in parts of `partBytes`. */
function install(
  storage: Storage<unknown, never, unknown>,
  bytes: Uint8Array,
  { partBytes = 1000, version = 1 } = {},
): void {
  const sink = storage.install(version, { index: 1, records: new Map() })
  for (let at = 0; at < bytes.length; at += partBytes) sink.write(bytes.subarray(at, at + partBytes))
  sink.finish()
}

function filledWith(keys: readonly TableKey[]): ReturnType<typeof machine.open> {
  const storage = open(machine)
  for (const key of keys) run(storage, (rows) => rows.set(key, 0))
  return storage
}

test.each([1, 2])('random commands, rollbacks and restores match a model: seed %i', (seed) => {
  const dice = seeded(seed)
  const below = (count: number): number => Math.floor(random(dice) * count)

  // Keys of all three types: numbers, strings that need escapes, and arrays.
  const keys = Array.from({ length: 6000 }, (_, i) => [i / 2, `é\t"${i}`, [i % 7, `${i}`]][i % 3] ?? 0)
  keys.sort(compareKeys)

  /** Makes many random writes to both the table and a map. With a `deletedShare` of 1, it deletes every key. */
  function writeRandomly(rows: Rows, map: Map<TableKey, string>, deletedShare: number): void {
    for (let i = 0; i < keys.length; i++) {
      const key = keys[deletedShare === 1 ? i : below(keys.length)] ?? 0
      // A few values are longer than a page.
      const value = `${i}\n`.padEnd(below(50) === 0 ? 1500 : below(150), 'x')
      if (rows.get(key) !== map.get(key)) throw new Error(`wrong value for ${JSON.stringify(key)}`)

      if (random(dice) >= deletedShare) {
        map.set(key, value)
        rows.set(key, value)
      } else if (rows.delete(key) !== map.delete(key)) {
        throw new Error('wrong result of delete')
      }
    }
  }

  const storage = open(machine)
  let model = new Map<TableKey, string>()

  for (const deletedShare of [0, 0.3, 0, 0.9, 1, 0.1]) {
    const unreadSnapshot = storage.snapshot()
    const textBefore = decodeUtf8(bytesOf(storage.snapshot()))

    // One command is rolled back, and one is committed.
    for (const isCommitted of [false, true]) {
      const next = new Map(model)
      storage.apply((rows) => writeRandomly(rows, next, deletedShare), context)
      if (isCommitted) {
        storage.commit()
        model = next
      } else {
        storage.rollback()
      }

      const sorted = JSON.stringify(keys.filter((key) => model.has(key)).map((key) => [key, model.get(key)]))
      expect(JSON.stringify([...storage.state.rows])).toBe(sorted)
      expect(JSON.stringify([...storage.state.rows.range({ reverse: true })].toReversed())).toBe(sorted)
      expect(storage.state.rows.size).toBe(model.size)
    }

    // The commands have not affected the snapshot that was started before them.
    expect(decodeUtf8(bytesOf(unreadSnapshot))).toBe(textBefore)

    // Restoring a snapshot changes neither the next snapshot nor the digest (a checksum of the state). The rounds
    // without deletions skip the restore, so the rounds after them work on a table that writes have built.
    const bytes = bytesOf(storage.snapshot())
    const digest = storage.digest().step()
    if (deletedShare > 0) install(storage, bytes, { partBytes: 1 + below(5000) })
    expect(decodeUtf8(bytesOf(storage.snapshot()))).toBe(decodeUtf8(bytes))
    expect(storage.digest().step()).toEqual(digest)
  }
})

test('snapshots and digests depend on the entries, and not on the order of writes', () => {
  const keys = Array.from({ length: 600 }, (_, i) => i)
  const a = filledWith(keys)
  const b = filledWith(keys.toReversed())

  const digestBefore = a.digest()
  expect(bytesOf(a.snapshot())).toEqual(bytesOf(b.snapshot()))
  expect(digestBefore.step()).toEqual(b.digest().step())

  run(a, (rows) => rows.set(7, 1))
  run(b, (rows) => rows.set(8, 1))

  const sums = [digestBefore, a.digest(), b.digest()].map((digest) => digest.step()?.sum)
  expect(new Set(sums).size).toBe(3)
})

const mixed = [-1, 2, 10, '10', 'a', 'ab', 'b', ['a'], ['a', 2], ['a', 10], ['ab', 1]]

test.each<[TableRange<TableKey>, TableKey[]]>([
  [{}, mixed],
  [{ from: 2, to: 'a' }, [2, 10, '10']],
  [{ prefix: 'a' }, ['a', 'ab']],
  [{ prefix: ['a'], from: ['a', 3] }, [['a', 10]]],
  [{ prefix: ['a'], to: ['a', 10] }, [['a'], ['a', 2]]],
  [{ from: 'b', to: 'a' }, []],
])('the range %j has its keys in order, in both directions', (range, keys) => {
  const { rows } = filledWith(mixed.toReversed()).state

  expect([...rows.range(range)].map(([key]) => key)).toEqual(keys)
  expect([...rows.range({ ...range, reverse: true })].map(([key]) => key)).toEqual(keys.toReversed())
})

test('an iteration sees changes that are made meanwhile', () => {
  const seen: TableKey[] = []

  run(filledWith([1, 2, 3]), (rows) => {
    for (const [key] of rows) {
      seen.push(key)
      for (const deleted of [key, 2]) rows.delete(deleted)
      if (key === 3) rows.set(4, 0)
    }
  })

  expect(seen).toEqual([1, 3, 4])
})

test('a value cannot be changed except through set inside apply', () => {
  const storage = open(machine)
  const make = () => ({ tags: new Set(['a']), byId: new Map([[1n, [0]]]), at: new Date(1), bytes: Uint8Array.of(1) })
  const given = make()
  run(storage, (rows) => rows.set('a', given))

  // Neither the caller's original nor the value that is read can change the table.
  given.tags.clear()
  const value = storage.state.rows.get('a') as typeof given
  expect(() => (value.at = new Date(2))).toThrow(TypeError)
  expect(() => value.tags.add('b')).toThrow('read-only')
  expect(() => value.byId.clear()).toThrow('read-only')
  expect(() => value.byId.get(1n)?.push(1)).toThrow(TypeError)
  expect(() => (storage.state.rows as Rows).delete('a')).toThrow('table rows can be changed only inside `apply`')

  // These two cannot be frozen, but they are copies.
  value.at.setTime(2)
  value.bytes.fill(2)

  expect(storage.state.rows.get('a')).toStrictEqual(make())
})

test.each<[string, (rows: Rows) => unknown]>([
  ['must not be async', async (rows) => rows.set(await Promise.resolve(2), 0)],
  ['result is an iterator', (rows) => rows.range()],
  ['a value of table rows is undefined', (rows) => rows.set(2, undefined)],
  ['a value of table rows.cents is NaN', (rows) => rows.set(2, { cents: Number.NaN })],
  [
    'a key of table rows must be a string, a finite number or an array of those, not NaN',
    (rows) => rows.has(Number.NaN),
  ],
  ['range has no option start', (rows) => [...rows.range({ start: 1 } as TableRange<TableKey>)]],
])('a command is rolled back with the error "%s"', (why, mistake) => {
  const storage = filledWith([1])
  const command = (rows: Rows): unknown => {
    rows.set(1, 9)
    rows.delete(1)
    return mistake(rows)
  }

  expect(() => run(storage, command)).toThrow(why)
  expect([...storage.state.rows]).toEqual([[1, 0]])
})

test('a damaged snapshot, or one with an undeclared table, is refused and leaves the state unchanged', () => {
  const text = decodeUtf8(bytesOf(filledWith([1, 2]).snapshot()))
  const storage = filledWith([3])
  // The text ends with one line per row: the key, a tab and the value.
  const damagedTexts = {
    empty: '',
    withoutLastLineBreak: text.slice(0, -1),
    withoutLastRow: text.slice(0, -4),
    withExtraRow: `${text}3\t0\n`,
    withChangedValue: text.replace('\t0', '\t1'),
    withSwappedRows: text.replace('1\t0\n2\t0', '2\t0\n1\t0'),
  }

  for (const damaged of Object.values(damagedTexts))
    expect(() => install(storage, encodeUtf8(damaged), { partBytes: 3 })).toThrow(Malformed)
  expect(() => install(storage, encodeUtf8(text.replace('rows', 'other')))).toThrow(StorageFailure)

  expect([...storage.state.rows]).toEqual([[3, 0]])
})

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
const entriesOf = (state: object): unknown => Object.entries(state).map(([name, rows]) => [name, [...rows]])

test('migrations lead from an immutable state to tables, and on to other tables', () => {
  const storage = open(v3)
  const copy = open(v3)
  for (const name of ['a', 'b']) run(storage, name)
  const snapshotOfVersion0 = bytesOf(storage.snapshot())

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
  const storage = open(v3)
  storage.reset(2)
  for (const name of ['a', 'bad']) run(storage, name)
  const before = bytesOf(storage.snapshot())

  expect(() => storage.migrate(3, context)).toThrow('cannot convert')
  storage.rollback()

  expect(bytesOf(storage.snapshot())).toEqual(before)
  // Version 3 would return the name.
  expect(run(storage, 'c')).toBeUndefined()
})

test('an invalid definition is refused', () => {
  const schema = { rows: table<string, number>() }

  expect(() => collections({ rows: table as never }, () => 0)).toThrow(
    'rows in the schema must be a result of `table()`',
  )
  expect(() => collections(schema, () => 0, { previous: machine })).toThrow('version must be 2')
  expect(() => collections(schema, () => 0, { previous: v0 })).toThrow('migrate is required')
})

test('types are inferred, and mistakes are type errors', () => {
  const schema = { accounts: table<string, { cents: number; tags: string[] }>() }
  const bank = collections(schema, ({ accounts }, id: string, { effect }: CommandContext<{ mail: string }>) => {
    const account = accounts.get(id) ?? { cents: 0, tags: [] }
    effect({ mail: id })
    // @ts-expect-error -- a misspelled field
    accounts.set(id, { ...account, cemts: 1 })
    // @ts-expect-error -- a value is read-only
    accounts.get(id)?.tags.push('new')
    return account.cents
  })
  expectTypeOf<ReturnType<typeof bank.open>['apply']>().returns.toEqualTypeOf<number>()
  expectTypeOf<ReturnType<typeof bank.open>['state']['accounts']>().not.toHaveProperty('set')
  // @ts-expect-error -- async
  collections(schema, async () => 1)
})

test.each([
  [undefined, 'undefined'],
  [null, 'null'],
  [NaN, 'NaN'],
  [{}, 'this object'],
])('the error for the key %s keeps its text, because snapshots store it', (key, found) => {
  const message = `a key of table t must be a string, a finite number or an array of those, not ${found}`
  expect(() => checkKey(key, 't')).toThrow(new TypeError(message))
})

test('a command that keeps moving entries ahead of its iteration is rejected, once the upgrade is finalized', () => {
  const rules = { cluster: rulesAt(1), command: usualCommandRules }
  const storage = machine.open({
    directory: undefined,
    isByzantine: false,
    checksum: crc32,
    rules,
  })
  // An iteration may read 16 MiB, and after that an amount that depends on the table's size. Rows of 1 MiB soon reach
  // those limits. `move` keeps moving the only row one key ahead, until the row has the key 30.
  const value = 'x'.repeat(2 ** 20)
  const move = (rows: Rows): void => {
    for (const [key] of rows.range({ to: 30 })) {
      rows.delete(key)
      rows.set(Number(key) + 1, value)
    }
  }

  run(storage, (rows) => rows.set(0, value))

  // Cluster level 1, which a finalized upgrade sets, rejects the command.
  expect(() => run(storage, move)).toThrow('table rows keeps reaching entries that were added meanwhile')
  expect(storage.state.rows.has(0)).toBe(true)

  // Level 0 has no limit.
  rules.cluster = rulesAt(0)
  run(storage, move)
  expect(storage.state.rows.has(30)).toBe(true)

  // An iteration that adds nothing may read more than 16 MiB: here the row with the key 30, and 19 new ones.
  rules.cluster = rulesAt(1)
  for (let key = 0; key < 19; key++) run(storage, (rows) => rows.set(key, value))
  expect(run(storage, (rows) => [...rows].length)).toBe(20)
})
