import { expect, test } from 'vitest'
import { bytesOf, filledWith, install, run } from '../../../test/fixtures/replicate/table-storage.ts'
import { decodeUtf8, encodeUtf8, Malformed } from '../../core/index.ts'

// Goal: a snapshot of tables depends only on their entries, and a damaged one is refused. `filledWith(keys)` opens a
// storage whose table `rows` has the value 0 for each key, and `run` applies a function of that table as a command.

test('snapshots and digests depend on the entries, and not on the order of writes', () => {
  const keys = Array.from({ length: 600 }, (_, i) => i)
  const a = filledWith(keys)
  const b = filledWith(keys.toReversed())

  // A digest is a checksum of the state. It is computed in steps, and one step is enough for so small a table.
  const digestBefore = a.digest()
  expect(bytesOf(a.snapshot())).toEqual(bytesOf(b.snapshot()))
  expect(digestBefore.step()).toEqual(b.digest().step())

  run(a, (rows) => rows.set(7, 1))
  run(b, (rows) => rows.set(8, 1))

  // The old state and the two new ones all have different checksums.
  const sums = [digestBefore, a.digest(), b.digest()].map((digest) => digest.step()?.sum)
  expect(new Set(sums).size).toBe(3)
})

test('a damaged snapshot is refused and leaves the state unchanged', () => {
  const text = decodeUtf8(bytesOf(filledWith([1, 2]).snapshot()))
  const storage = filledWith([3])
  // The text ends with one line per row: the key, a tab and the value.
  const damagedTexts = {
    empty: '',
    withoutLastLineBreak: text.slice(0, -1),
    withoutLastRow: text.slice(0, -'2\t0\n'.length),
    withExtraRow: `${text}3\t0\n`,
    withChangedValue: text.replace('\t0', '\t1'),
    withSwappedRows: text.replace('1\t0\n2\t0', '2\t0\n1\t0'),
  }

  // `install` loads a snapshot into the storage. Parts of three bytes make it arrive cut in the middle of its rows.
  for (const damaged of Object.values(damagedTexts))
    expect(() => install(storage, encodeUtf8(damaged), { partBytes: 3 })).toThrow(Malformed)

  expect([...storage.state.rows]).toEqual([[3, 0]])
})
