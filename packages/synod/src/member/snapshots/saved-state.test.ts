import { expect, test } from 'vitest'
import { SavedStates } from './saved-state.ts'

// A snapshot is either whole, or incremental: it then has only the changes since a saved state, its _base_.
// `SavedStates` decides which kind comes next, and when.
//
// Goal: the cost of snapshots is proportional to the changes. Method: model the sizes of a store and its files.

const mebibyte = 2 ** 20
/** The time does not matter here, so it stands still. */
const now = 1

/**
 * Clients put `totalBytes` into a store, which compactions keep at or below `storeBytesMax`. Returns how many bytes of
 * snapshots are written for each byte that is put.
 */
function writeAmplification(totalBytes: number, storeBytesMax: number): number {
  // Only the store's size, `wholeBytes`, matters here. With `oldest` at 0, any saved state can serve as a base.
  const store = { version: 0, wholeBytes: 0, oldest: 0, keepFrom: () => {}, since: () => expect.unreachable() }
  const saved = new SavedStates(store)
  let putBytes = 0
  let writtenBytes = 0

  // Each iteration puts bytes until a snapshot is due, and then takes it.
  for (let index = 1; putBytes < totalBytes; index++) {
    // By default, a member lets its journal grow by at least 16 MiB between snapshots. It may take a snapshot early, at
    // 75% of that limit, so assume that it always does.
    const changedBytes = 0.75 * Math.max(16 * mebibyte, saved.intervalBytes(now))
    putBytes += changedBytes
    store.wholeBytes = Math.min(putBytes, storeBytesMax)

    // Without a base, the whole store is written. With one, only the changes are.
    const base = saved.base(now)
    const fileBytes = base === undefined ? store.wholeBytes : changedBytes
    writtenBytes += fileBytes

    // A saved state consists of the new file and those of its base.
    const position = { index, term: 1 }
    saved.save({ position, version: index, bytes: (base?.bytes ?? 0) + fileBytes, files: (base?.files ?? 0) + 1 })
  }
  return writtenBytes / putBytes
}

test('a store that grows to 8 GiB is written once', () => {
  expect(writeAmplification(8192 * mebibyte, Infinity)).toBe(1)
})

test('a store that is repeatedly compacted to the same size is written at most twice', () => {
  const written = writeAmplification(100_000 * mebibyte, 1024 * mebibyte)
  // Whole snapshots must be written too, or the files would grow without bound.
  expect(written).toBeGreaterThan(1.5)
  expect(written).toBeLessThanOrEqual(2)
})
