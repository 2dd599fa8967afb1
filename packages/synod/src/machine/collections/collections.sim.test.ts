import { expect, test } from 'vitest'
import {
  bytesOf,
  context,
  install,
  oneTableMachine,
  openStorage,
  type Rows,
} from '../../../test/fixtures/replicate/table-storage.ts'
import { decodeUtf8, present, random, seeded } from '../../core/index.ts'
import { compareKeys, type TableKey } from './keys.ts'

// Goal: a table behaves like a sorted map through commits, rollbacks and snapshots. Method: make the same random writes
// to a table and to a `Map`. A command of `oneTableMachine` is a function of its table, `rows`.

/** Returns keys of all three types in turn: a number, a string that needs escapes, and an array. */
function keyNumber(i: number): TableKey {
  if (i % 3 === 0) return i / 2
  if (i % 3 === 1) return `é\t"${i}`
  return [i % 7, `${i}`]
}

test('random commands, rollbacks and restores match a model', () => {
  const generator = seeded(1)
  const randomBelow = (count: number): number => Math.floor(random(generator) * count)

  const keys = Array.from({ length: 6000 }, (_, i) => keyNumber(i))
  keys.sort(compareKeys)

  /**
   * Makes the same random writes to the table and to a map. `deletedShare` is the probability that a write is a
   * deletion. If it is 1, the keys are taken in order, so that every key is deleted.
   */
  function writeRandomly(rows: Rows, map: Map<TableKey, string>, deletedShare: number): void {
    for (let i = 0; i < keys.length; i++) {
      const position = deletedShare === 1 ? i : randomBelow(keys.length)
      const key = present(keys[position], 'the position is in range')
      // One value in 50 is longer than a page of the table's storage.
      const length = randomBelow(50) === 0 ? 1500 : randomBelow(150)
      const value = `${i}\n`.padEnd(length, 'x')
      // `expect` would be too slow in this loop.
      if (rows.get(key) !== map.get(key)) throw new Error(`wrong value for ${JSON.stringify(key)}`)

      if (random(generator) >= deletedShare) {
        map.set(key, value)
        rows.set(key, value)
      } else if (rows.delete(key) !== map.delete(key)) {
        throw new Error('wrong result of delete')
      }
    }
  }

  const storage = openStorage(oneTableMachine)
  let model = new Map<TableKey, string>()

  // The table grows, shrinks, becomes empty, and is filled again.
  for (const deletedShare of [0, 0.3, 0, 0.9, 1, 0.1]) {
    // A snapshot is read lazily, by `bytesOf`. Start two: one is read now, and the other after the commands.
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

    // Restoring a snapshot (`install`) changes neither the next snapshot nor the digest, a checksum of the state.
    // Rounds without deletions skip the restore, so that some rounds begin with a table that was built by writes.
    const bytes = bytesOf(storage.snapshot())
    const digest = storage.digest().step()
    if (deletedShare > 0) install(storage, bytes, { partBytes: 1 + randomBelow(5000) })
    expect(decodeUtf8(bytesOf(storage.snapshot()))).toBe(decodeUtf8(bytes))
    expect(storage.digest().step()).toEqual(digest)
  }
})
