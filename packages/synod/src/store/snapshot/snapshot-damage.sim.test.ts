import fc from 'fast-check'
import { expect, test } from 'vitest'
import { formatOffset, restore, snapshotBytes } from '../../../test/fixtures/store/snapshot-bytes.ts'
import { Malformed } from '../../core/index.ts'
import { Store } from '../index.ts'
import { put } from '../../../test/fixtures/store/text-requests.ts'

// A damaged or unknown snapshot is rejected. `restore` loads a snapshot's bytes into a new store, through `StoreSink`.

/** A short snapshot that has alarms, a lease, and keys with history. */
function smallSnapshot(): Buffer {
  const store = new Store()
  for (const member of [1n, 2n]) store.apply({ type: 'alarm', on: true, alarm: 1, member, quotaBytes: 7 })
  store.apply({ type: 'leaseGrant', id: 1n, ttlSeconds: 60 })
  for (let i = 0; i < 6; i++) store.apply(put(`k${i % 3}`, `value ${i}`, { lease: BigInt(i % 2) }))
  return snapshotBytes(store)
}

test('a snapshot with a flipped bit in any byte is rejected', () => {
  const snapshot = smallSnapshot()

  for (const [at, byte] of snapshot.entries()) {
    const damaged = Buffer.from(snapshot)
    damaged[at] = byte ^ 0x10
    expect(() => restore(damaged), `byte ${at}`).toThrow(Malformed)
  }
})

test('a snapshot that is truncated at any byte is rejected', () => {
  const snapshot = smallSnapshot()

  for (let length = 0; length < snapshot.length; length++)
    expect(() => restore(snapshot.subarray(0, length)), `the first ${length}`).toThrow(Malformed)
})

test('a snapshot with an extra byte is rejected', () => {
  const extended = Buffer.concat([smallSnapshot(), Buffer.of(0)])

  expect(() => restore(extended)).toThrow('1 extra bytes after its end')
})

test('a snapshot whose last 40 bytes are replaced with random ones is rejected', () => {
  const start = smallSnapshot().subarray(0, -40)

  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), (noise) => {
      expect(() => restore(Buffer.concat([start, noise]))).toThrow(Malformed)
    }),
  )
})

test('a snapshot in which a key refers to a missing lease is rejected', () => {
  const store = new Store()
  store.apply({ type: 'leaseGrant', id: 1n, ttlSeconds: 60 })
  store.apply(put('k', 'v', { lease: 1n }))
  // Empty the private list from which a snapshot takes the leases. That writes bad data with valid checksums.
  Reflect.set(store.leases, 'inGrantOrder', [])

  expect(() => restore(snapshotBytes(store))).toThrow('1 keys refer to a lease that does not exist')
})

test('the error for an unknown snapshot format names it and the supported formats', () => {
  const snapshot = snapshotBytes(new Store())
  snapshot.writeUInt32LE(9, formatOffset)

  expect(() => restore(snapshot)).toThrow('it has format 9, but this version reads formats 3 to 6')
})

test('data that is not a snapshot is rejected', () => {
  expect(() => restore(Buffer.from('not a snapshot of any store, but long enough to be one'))).toThrow(
    'does not start with the expected magic bytes',
  )
})
