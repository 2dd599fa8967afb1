import fc from 'fast-check'
import { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import { Malformed } from '../../core/index.ts'
import { alarmTypes, Store } from '../index.ts'
import { restored, snapshotOf } from '../../../test/fixtures/store/snapshot-pieces.ts'

// Checks how snapshots store the NOSPACE and CORRUPT alarms. An `alarm` operation raises one if `on` is true, and
// otherwise clears it.

const { noSpace, corrupt } = alarmTypes

test('alarms appear in snapshots in a canonical order, and do not affect the key hash', () => {
  const anAlarm = fc.record({
    on: fc.boolean(),
    alarm: fc.constantFrom(noSpace, corrupt),
    member: fc.constantFrom(0n, 1n, 5n, 2n ** 63n, 2n ** 64n - 1n),
    quotaBytes: fc.constantFrom(0, 1000, Number.MAX_SAFE_INTEGER),
  })
  // `hashKv(0)` hashes the keys up to the newest revision. It returns a computation to `finish`, or else an error.
  const hashOf = (store: Store): unknown => {
    const hash = store.hashKv(0)
    return 'finish' in hash ? hash.finish() : hash
  }
  const emptyHash = hashOf(new Store(crc32))

  fc.assert(
    fc.property(fc.array(anAlarm, { maxLength: 12 }), (operations) => {
      const store = new Store(crc32)
      for (const operation of operations) store.apply({ type: 'alarm', ...operation })

      // A snapshot keeps the alarms.
      const copy = restored(snapshotOf(store))
      expect(copy.alarms.list).toEqual(store.alarms.list)
      expect(copy.alarms.noSpace).toBe(store.alarms.noSpace)
      expect(copy.alarms.corrupt).toBe(store.alarms.corrupt)

      // Raising them in the opposite order gives the same snapshot.
      const reversed = new Store(crc32)
      for (const alarm of copy.alarms.list.toReversed()) reversed.apply({ type: 'alarm', on: true, ...alarm })
      expect(Buffer.concat(snapshotOf(reversed)).equals(Buffer.concat(snapshotOf(store)))).toBe(true)

      expect(hashOf(store)).toBe(emptyHash)
    }),
  )
})

test('a snapshot with an unknown or duplicate alarm is rejected', () => {
  const unknownType = [{ alarm: 3, member: 1n, quotaBytes: 0 }]
  const valid = { alarm: noSpace, member: 1n, quotaBytes: 0 }
  const duplicate = [valid, valid]

  for (const list of [unknownType, duplicate]) {
    const store = new Store(crc32)
    // Simulate a bug that writes bad data with valid checksums.
    Reflect.set(store.alarms, 'list', list)

    expect(() => restored(snapshotOf(store))).toThrow(Malformed)
  }
})
