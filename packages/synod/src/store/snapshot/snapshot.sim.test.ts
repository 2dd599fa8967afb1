import { crc32 } from 'node:zlib'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { AssertionFailed, Malformed, type SnapshotSource, type Writer } from '../../core/index.ts'
import { ReplicatedStore, Store, type Operation, putOf } from '../index.ts'
import { snapshotOf } from '../../../test/fixtures/store/snapshot-pieces.ts'
import { StoreSink } from './snapshot-sink.ts'
import { StoreSnapshot } from './snapshot.ts'

// Writes snapshots of a store with `StoreSnapshot`, which returns them in pieces, and restores them with `StoreSink`.
//
// The store's revision starts at 1, and each put or deletion adds one. A compaction makes the history before a revision
// obsolete, and `reclaim` later frees the memory of that history in steps.

/** The format number follows the eight magic bytes. */
const formatOffset = 8

const bytes = (text: string): Uint8Array => Uint8Array.from(text, (character) => character.charCodeAt(0))
const put = (key: string, value: Uint8Array | string, lease = 0n): Operation =>
  putOf(bytes(key), typeof value === 'string' ? bytes(value) : value, { lease })
const remove = (key: string, end = ''): Operation => ({
  type: 'deleteRange',
  key: bytes(key),
  rangeEnd: bytes(end),
  prevKv: false,
})
const compact = (revision: number): Operation => ({ type: 'compact', revision, physical: false })

/** Reads a whole snapshot, and closes it. */
function drain(source: SnapshotSource): Buffer {
  const pieces: Uint8Array[] = []
  for (let piece = source.next(); piece !== undefined; piece = source.next()) pieces.push(piece)
  source.close()
  return Buffer.concat(pieces)
}

/** Restores a snapshot, which the sink receives in pieces of `pieceBytes`. */
function restore(snapshot: Uint8Array, pieceBytes = snapshot.length): Store {
  const stores: Store[] = []
  const sink = new StoreSink(crc32, (store) => stores.push(store))
  for (let at = 0; at < snapshot.length; at += pieceBytes) sink.write(snapshot.subarray(at, at + pieceBytes))
  sink.finish()
  const [store] = stores
  if (store === undefined) throw new Error('a whole snapshot makes a store')
  return store
}

function reclaimAll(store: Store, pagesPerStep = 1): void {
  while (store.reclaim(pagesPerStep)) continue
}

/** The hash of the store's keys and history up to a revision, where 0 means the current one. */
function hash(store: Store, revision: number): number {
  const hashing = store.hashKv(revision)
  if (!('finish' in hashing)) throw new Error(hashing.message)
  return hashing.finish()
}

/** A store with thousands of changes: long-lived keys, a hot key, deleted keys and leases. */
function storeWithHistory(): Store {
  const store = new Store(crc32)
  for (let i = 1; i <= 300; i++) store.apply({ type: 'leaseGrant', id: BigInt(i), ttlSeconds: i })
  for (let i = 0; i < 4000; i++) {
    store.apply(put(`stays${i}`, `value ${i}`, i % 9 === 0 ? BigInt((i % 300) + 1) : 0n))
    store.apply(put('often', 'x'.repeat(i % 300)))
    if (i % 5 === 0) store.apply(remove(`stays${i - 50}`))
  }
  for (let i = 1; i <= 300; i += 3) store.apply({ type: 'leaseRevoke', id: BigInt(i) })
  return store
}

test('pitfall F5: a snapshot holds the state at its start, whatever is applied while it is read', () => {
  const busy = storeWithHistory()
  const idle = storeWithHistory()
  const wanted = drain(new StoreSnapshot(idle))
  const source = new StoreSnapshot(busy)
  const pieces: Uint8Array[] = []
  const writes = (i: number): Operation[] => [
    put('often', 'changed'),
    put(`new${i}`, 'v'),
    put(`stays${i}`, 'changed', 2n),
    remove(`stays${i * 7}`, `stays${i * 7}9`),
    compact(busy.revision),
    { type: 'leaseRevoke', id: BigInt(3 * i + 2) },
    { type: 'leaseGrant', id: BigInt(1000 + i), ttlSeconds: 9 },
  ]

  let i = 0
  for (let piece = source.next(); piece !== undefined; piece = source.next()) {
    pieces.push(piece)
    for (const operation of writes(i)) busy.apply(operation)
    i++
    busy.reclaim(1)
  }

  expect(pieces.length).toBeGreaterThan(3)
  expect(Buffer.concat(pieces).equals(wanted)).toBe(true)
  source.close()

  // A compaction's memory is freed once there are no more readers.
  const held = busy.sizeBytes
  busy.apply(compact(busy.revision))
  reclaimAll(busy)
  expect(busy.sizeBytes).toBeLessThan(held / 2)
})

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
  expect(hash(restore(Buffer.concat(pieces), 100_000), 0)).toBe(hash(store, 0))
})

test('a snapshot takes no more memory than a few pieces, however large the store is', () => {
  const store = new Store(crc32)
  for (let i = 0; i < 10_000; i++) store.apply(put(`key${i}`, new Uint8Array(300)))

  const source = new StoreSnapshot(store)
  // The private writer in which the snapshot builds its pieces. `control` is its buffer.
  const writer = Reflect.get(source, 'out') as Writer
  let totalBytes = 0
  for (let piece = source.next(); piece !== undefined; piece = source.next()) totalBytes += piece.length
  source.close()

  expect(totalBytes).toBeGreaterThan(3_000_000)
  expect(writer.control.length).toBeLessThanOrEqual(1024 * 1024)
})

test('equal states have equal bytes, however they were reached', () => {
  const reclaimed = storeWithHistory()
  const unreclaimed = storeWithHistory()
  for (const store of [reclaimed, unreclaimed]) store.apply(compact(5000))
  reclaimAll(reclaimed)
  expect(reclaimed.sizeBytes).toBeLessThan(unreclaimed.sizeBytes)

  const wanted = drain(new StoreSnapshot(unreclaimed))
  expect(drain(new StoreSnapshot(reclaimed)).equals(wanted)).toBe(true)
  expect(drain(new StoreSnapshot(restore(wanted))).equals(wanted)).toBe(true)
})

test('snapshot bytes may be split anywhere', () => {
  const store = new Store()
  for (let i = 0; i < 20; i++) store.apply(put(`k${i % 7}`, `value ${i}`))
  const snapshot = drain(new StoreSnapshot(store))

  for (let pieceBytes = 1; pieceBytes < 40; pieceBytes++)
    expect(hash(restore(snapshot, pieceBytes), 0)).toBe(hash(store, 0))
})

test('pitfall G7: a restore never lowers the revision or the compacted revision, even in an empty store', () => {
  const store = new Store()
  for (let i = 0; i < 10; i++) store.apply(put('k', `${i}`))
  store.apply(remove('k'))
  store.apply(compact(store.revision))
  reclaimAll(store)
  expect(store.sizeInUseBytes).toBe(0)

  // Ten puts and a deletion have led to revision 12.
  const copy = restore(drain(new StoreSnapshot(store)))
  expect(copy).toMatchObject({ revision: 12, compacted: 12 })
  expect(copy.apply(compact(12)).type).toBe('error')
  expect(copy.apply(put('k', 'v'))).toMatchObject({ revision: 13 })

  // A member that is at revision 13 refuses the snapshot of revision 12.
  const machine = new ReplicatedStore()
  const ahead = machine.install()
  ahead.write(drain(new StoreSnapshot(copy)))
  ahead.finish()
  const behind = machine.install()
  behind.write(drain(new StoreSnapshot(store)))
  expect(() => behind.finish()).toThrow(AssertionFailed)
})

test('a snapshot that is damaged anywhere is rejected, and nothing is replaced', () => {
  const store = new Store()
  for (const member of [1n, 2n]) store.apply({ type: 'alarm', on: true, alarm: 1, member, quotaBytes: 7 })
  store.apply({ type: 'leaseGrant', id: 1n, ttlSeconds: 60 })
  for (let i = 0; i < 6; i++) store.apply(put(`k${i % 3}`, `value ${i}`, BigInt(i % 2)))
  const snapshot = drain(new StoreSnapshot(store))

  // Flip a bit in each byte, and truncate the snapshot at each byte.
  for (let at = 0; at < snapshot.length; at++) {
    const damaged = Buffer.from(snapshot)
    damaged[at] = (damaged[at] ?? 0) ^ 0x10
    expect(() => restore(damaged), `byte ${at}`).toThrow(Malformed)
    expect(() => restore(snapshot.subarray(0, at)), `the first ${at}`).toThrow(Malformed)
  }

  expect(() => restore(Buffer.concat([snapshot, Buffer.of(0)]))).toThrow('1 extra bytes after its end')

  // Replace its end with random bytes.
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), (noise) => {
      expect(() => restore(Buffer.concat([snapshot.subarray(0, snapshot.length - 40), noise]))).toThrow(Malformed)
    }),
  )
})

test('a snapshot in which a key refers to a missing lease is rejected', () => {
  const store = new Store()
  store.apply({ type: 'leaseGrant', id: 1n, ttlSeconds: 60 })
  store.apply(put('k', 'v', 1n))
  // Simulate a bug that writes bad data with valid checksums.
  Reflect.set(store.leases, 'inGrantOrder', [])

  expect(() => restore(drain(new StoreSnapshot(store)))).toThrow('1 keys refer to a lease that does not exist')
})

test('the error for an unknown snapshot format names it and the supported formats', () => {
  const snapshot = drain(new StoreSnapshot(new Store()))
  snapshot.writeUInt32LE(9, formatOffset)

  expect(() => restore(snapshot)).toThrow('it has format 9, but this version reads formats 3 to 6')
  expect(() => restore(Buffer.from('not a snapshot of any store, but long enough to be one'))).toThrow(
    'does not start with the expected magic bytes',
  )
})

test('a snapshot skips obsolete changes in steps, and its pieces do not depend on them', () => {
  const store = new Store(crc32)
  for (let i = 0; i < 100_000; i++) store.apply(put('key', ''))
  store.apply(compact(store.revision))

  const lengths = (): number[] => snapshotOf(store).map(({ length }) => length)
  const before = lengths()
  reclaimAll(store, 9)

  // Each step that only skips changes yields an empty piece.
  expect(before.filter((length) => length === 0)).toHaveLength(3)
  expect(before.filter((length) => length > 0)).toEqual(lengths())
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

  expect(Buffer.concat(copies).equals(drain(new StoreSnapshot(store)))).toBe(true)
  expect(copies).toHaveLength(10)
  // The header has a buffer of its own.
  expect(buffers.size).toBe(2)
})

test('snapshots and hashes match earlier releases until the upgrade, and are equal on all members after it', () => {
  // The deletion of a has revision 4, which is also the compacted revision. The live store still remembers it.
  const live = new Store()
  for (const operation of [put('a', '1'), put('b', '1'), remove('a'), compact(4)]) live.apply(operation)
  const before = drain(new StoreSnapshot(live))

  // Format 3, which earlier releases read, omits the deletion. So the loaded store has forgotten the key a, and differs
  // from the live one until the `upgrade` operation.
  const loaded = restore(before)
  expect(before.readUInt32LE(formatOffset)).toBe(3)
  expect(live.keys.size).toBe(2)
  expect(loaded.keys.size).toBe(1)

  for (const operation of [{ type: 'upgrade' } as const, remove('b'), compact(5)]) {
    for (const store of [live, loaded]) store.apply(operation)
    expect(drain(new StoreSnapshot(loaded))).toEqual(drain(new StoreSnapshot(live)))
    expect(hash(loaded, 0)).toBe(hash(live, 0))
  }

  // In the new format, the snapshot includes the deletion of b in the compacted revision.
  const after = drain(new StoreSnapshot(live))
  expect(after.readUInt32LE(formatOffset)).toBe(5)
  expect([...restore(after).keys.keys()]).toEqual(['b'])
})

test('a snapshot has the lease checkpoints from the moment it started', () => {
  const store = new Store()
  // A checkpoint records the time, and the leases that clients are renewing. A lease that it omits has been idle.
  const checkpoint = (time: number, renewed: bigint[]): void => {
    store.apply({ type: 'leaseCheckpoint', term: 0, time, grantedThrough: 1, renewed, renewableUntil: time + 9 })
  }
  store.apply({ type: 'upgrade' })
  for (const id of [1n, 2n]) store.apply({ type: 'leaseGrant', id, ttlSeconds: 9 })
  checkpoint(100, [])
  checkpoint(300, [])

  const snapshot = new StoreSnapshot(store)
  checkpoint(500, [1n])
  const { leases } = restore(drain(snapshot))

  // Lease 1 was idle from time 100 to 300. The checkpoints cover only the first grant, so lease 2 has no idle time.
  expect([...leases.values()].map((lease) => leases.idleTime(lease))).toEqual([200, 0])
})
