import { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import { hashOf, reclaimAll, restore, snapshotBytes } from '../../../test/fixtures/store/snapshot-bytes.ts'
import type { Writer } from '../../core/index.ts'
import { Store } from '../index.ts'
import { snapshotOf } from '../../../test/fixtures/store/snapshot-pieces.ts'
import { compact, put } from '../../../test/fixtures/store/text-requests.ts'
import { StoreSnapshot } from './snapshot.ts'

// `StoreSnapshot` returns a snapshot in pieces, so that neither its memory nor the work of one step grows with the
// store. `restore` loads a snapshot's bytes into a new store.

test('a snapshot has pieces of bounded size, even if a value is larger than a piece', () => {
  const store = new Store(crc32)
  const large = Uint8Array.from({ length: 1_500_000 }, (_, i) => i % 251)
  for (const key of ['a', 'b', 'c']) store.apply(put(key, large))

  const source = new StoreSnapshot(store)
  const sizes: number[] = []
  const pieces: Uint8Array[] = []
  for (let piece = source.next(); piece !== undefined; piece = source.next()) {
    sizes.push(piece.length)
    pieces.push(piece)
  }
  source.close()

  expect(Math.max(...sizes)).toBeLessThanOrEqual(256 * 1024)
  expect(Math.min(...sizes)).toBeGreaterThan(0)
  const restored = restore(Buffer.concat(pieces), { pieceBytes: 100_000 })
  expect(hashOf(restored)).toBe(hashOf(store))
})

test('a snapshot takes no more memory than a few pieces, however large the store is', () => {
  const store = new Store(crc32)
  for (let i = 0; i < 10_000; i++) store.apply(put(`key${i}`, new Uint8Array(300)))

  const source = new StoreSnapshot(store)
  // The private writer in which the snapshot builds its pieces.
  const writer = Reflect.get(source, 'out') as Writer
  let totalBytes = 0
  for (let piece = source.next(); piece !== undefined; piece = source.next()) totalBytes += piece.length
  source.close()

  expect(totalBytes).toBeGreaterThan(3_000_000)
  expect(writer.control.length).toBeLessThanOrEqual(1024 * 1024)
})

test('snapshot bytes may be split anywhere', () => {
  const store = new Store()
  for (let i = 0; i < 20; i++) store.apply(put(`k${i % 7}`, `value ${i}`))
  const snapshot = snapshotBytes(store)

  for (let pieceBytes = 1; pieceBytes < 40; pieceBytes++)
    expect(hashOf(restore(snapshot, { pieceBytes }))).toBe(hashOf(store))
})

test('a snapshot skips obsolete changes in steps, and its pieces do not depend on them', () => {
  const store = new Store(crc32)
  for (let i = 0; i < 100_000; i++) store.apply(put('key', ''))
  store.apply(compact(store.revision))

  const pieceLengths = (): number[] => snapshotOf(store).map(({ length }) => length)
  const withObsolete = pieceLengths()
  // Free the obsolete changes, so that the second snapshot has nothing to skip.
  reclaimAll(store, { pagesPerStep: 9 })
  const withoutObsolete = pieceLengths()

  // The compaction has made all puts but the last obsolete. A step handles at most 32,768 changes, so three steps do
  // nothing but skip them. Each of those returns an empty piece.
  expect(withObsolete.filter((length) => length === 0)).toHaveLength(3)
  expect(withObsolete.filter((length) => length > 0)).toEqual(withoutObsolete)
})

test('borrowed pieces have the same bytes, and reuse one buffer', () => {
  const store = new Store(crc32)
  for (let i = 0; i < 2000; i++) store.apply(put(`key${i}`, new Uint8Array(1000).fill(i)))
  const source = new StoreSnapshot(store)
  const copies: Uint8Array[] = []
  const buffers = new Set<ArrayBufferLike>()

  // A caller that borrows a piece promises to finish with it before asking for the next.
  const isBorrowed = true
  for (let piece = source.next(isBorrowed); piece !== undefined; piece = source.next(isBorrowed)) {
    copies.push(piece.slice())
    buffers.add(piece.buffer)
  }
  source.close()

  expect(Buffer.concat(copies).equals(snapshotBytes(store))).toBe(true)
  // The first piece is the header. The puts take a little over 2 MiB, which makes nine pieces of up to 256 KiB.
  expect(copies).toHaveLength(1 + 9)
  // Those nine share one buffer, and the header has its own.
  expect(buffers.size).toBe(2)
})
