import { expect, test } from 'vitest'
import { SavedStates } from './saved-state.ts'

// Goal: the cost of snapshots is proportional to the changes. Method: model the sizes of a store and its files.

const mebibyte = 2 ** 20
/** The time does not matter here, so it stands still. */
const now = 1

/**
 * Returns the snapshot bytes written per byte put, while `total` bytes are put into a store of at most `live` bytes.
 */
function writtenFor(total: number, live: number): number {
  const store = { version: 0, wholeBytes: 0, oldest: 0, keepFrom: () => {}, since: () => expect.unreachable() }
  const saved = new SavedStates(store)
  let put = 0
  let written = 0

  for (let index = 1; put < total; index++) {
    // A snapshot is due at 75% of the limit at the earliest, and the default limit is at least 16 MiB.
    const changed = 0.75 * Math.max(16 * mebibyte, saved.intervalBytes(now))
    put += changed
    store.wholeBytes = Math.min(put, live)

    // Without a base, the whole store is written. With one, only the changes are.
    const base = saved.base(now)
    const bytes = base === undefined ? store.wholeBytes : changed
    written += bytes
    const position = { index, term: 1 }
    saved.save({ position, version: index, bytes: (base?.bytes ?? 0) + bytes, files: (base?.files ?? 0) + 1 })
  }
  return written / put
}

test('a store that grows to 8 GiB is written once', () => {
  expect(writtenFor(8192 * mebibyte, Infinity)).toBe(1)
})

test('a store that is repeatedly compacted to the same size is written at most twice', () => {
  const written = writtenFor(100_000 * mebibyte, 1024 * mebibyte)
  expect(written).toBeGreaterThan(1.5)
  expect(written).toBeLessThanOrEqual(2)
})
