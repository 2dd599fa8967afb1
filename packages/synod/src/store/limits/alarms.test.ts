import fc from 'fast-check'
import { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import { Malformed } from '../../core/index.ts'
import { alarmTypes, errors, Store, putOf } from '../index.ts'
import type { AlarmOperation, DeleteRangeRequest, Operation, PutRequest, TxnRequest } from '../index.ts'
import { restored, snapshotOf } from '../../../test/fixtures/store/snapshot-pieces.ts'

// Checks what the NOSPACE and CORRUPT alarms forbid, who may clear them, and how snapshots store them. The tests raise
// alarms for the members with the IDs 5 and 6, as in `raise(type, member, quotaBytes)`.

const key = Uint8Array.of(1)
const none = new Uint8Array(0)
const { noSpace, corrupt } = alarmTypes

const put: PutRequest = putOf(key, key)
const remove: DeleteRangeRequest = { type: 'deleteRange', key, rangeEnd: none, prevKv: false }
const txn = (...success: TxnRequest['success']): Operation => ({ type: 'txn', compare: [], success, failure: [] })

/** An alarm with a quota is one that a member raised itself. Without a quota, it is a manual one. */
function raise(alarm: number, member: bigint, quotaBytes = 0): AlarmOperation {
  return { type: 'alarm', on: true, alarm, member, quotaBytes }
}

function clear(alarm: number, member: bigint, quotaBytes = 0): AlarmOperation {
  return { type: 'alarm', on: false, alarm, member, quotaBytes }
}

/** Describes each active alarm as "TYPE of MEMBER at QUOTA". NOSPACE is type 1. */
const activeAlarms = (store: Store): string[] =>
  store.alarms.list.map(({ alarm, member, quotaBytes }) => `${alarm} of ${member} at ${quotaBytes}`)

/** Applies each kind of operation to a store with these alarms, and returns the errors by the operation's name. */
function refusals(...alarms: readonly Operation[]): Record<string, string> {
  const operations: Record<string, Operation> = {
    put,
    'txn of a put': txn(put),
    'txn of a deletion': txn(remove),
    deleteRange: remove,
    leaseGrant: { type: 'leaseGrant', id: 2n, ttlSeconds: 9 },
    leaseRevoke: { type: 'leaseRevoke', id: 1n },
    leaseExpire: { type: 'leaseExpire', id: 1n, grantedAt: 1, term: 0 },
    compact: { type: 'compact', revision: 1, physical: false },
    leaseLead: { type: 'leaseLead', term: 1 },
    nothing: { type: 'nothing' },
  }

  const messages: Record<string, string> = {}
  for (const [name, operation] of Object.entries(operations)) {
    const store = new Store(crc32)
    // The lease that `leaseRevoke` and `leaseExpire` end.
    store.apply({ type: 'leaseGrant', id: 1n, ttlSeconds: 9 })
    for (const alarm of alarms) store.apply(alarm)

    const result = store.apply(operation)
    if (result.type === 'error') messages[name] = result.message
  }
  return messages
}

test('NOSPACE from any member rejects exactly the operations that use space', () => {
  const { message } = errors.noSpace

  expect(refusals()).toEqual({})
  expect(refusals(raise(noSpace, 5n))).toEqual({ put: message, 'txn of a put': message, leaseGrant: message })
  expect(refusals(raise(noSpace, 5n), raise(noSpace, 6n), clear(noSpace, 5n))).toHaveProperty('put')
  expect(refusals(raise(noSpace, 5n), clear(noSpace, 5n))).toEqual({})
})

test('CORRUPT prevents all key changes and keeps leases from ending', () => {
  const refused = refusals(raise(corrupt, 5n), raise(noSpace, 5n))

  expect(Object.keys(refused)).toEqual([
    'put',
    'txn of a put',
    'txn of a deletion',
    'deleteRange',
    'leaseGrant',
    'leaseRevoke',
    'leaseExpire',
    'compact',
  ])
  expect(new Set(Object.values(refused))).toEqual(new Set([errors.corrupt.message]))
})

test('an automatic alarm is cleared automatically, unless it has been raised again or manually', () => {
  const store = new Store(crc32)

  // The alarm was raised again for another quota, so clearing it for the first quota has no effect.
  store.apply(raise(noSpace, 5n, 1000))
  store.apply(raise(noSpace, 5n, 2000))
  expect(store.apply(clear(noSpace, 5n, 1000))).toMatchObject({ alarm: undefined })
  expect(activeAlarms(store)).toEqual(['1 of 5 at 2000'])

  // Once it has been raised manually, only a manual request clears it.
  store.apply(raise(noSpace, 5n))
  store.apply(raise(noSpace, 5n, 2000))
  expect(store.apply(clear(noSpace, 5n, 2000))).toMatchObject({ alarm: undefined })
  expect(activeAlarms(store)).toEqual(['1 of 5 at 0'])
  expect(store.apply(clear(noSpace, 5n))).toMatchObject({ alarm: { member: 5n }, revision: 1 })

  // A manual request also clears an automatic alarm.
  store.apply(raise(noSpace, 5n, 2000))
  expect(store.apply(clear(noSpace, 5n))).toMatchObject({ alarm: { member: 5n } })
  expect(activeAlarms(store)).toEqual([])
})

test('alarms appear in snapshots in a canonical order, and do not affect the key hash', () => {
  const anAlarm = fc.record({
    on: fc.boolean(),
    alarm: fc.constantFrom(noSpace, corrupt),
    member: fc.constantFrom(0n, 1n, 5n, 2n ** 63n, 2n ** 64n - 1n),
    quotaBytes: fc.constantFrom(0, 1000, Number.MAX_SAFE_INTEGER),
  })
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
      expect(activeAlarms(copy)).toEqual(activeAlarms(store))
      expect([copy.alarms.noSpace, copy.alarms.corrupt]).toEqual([store.alarms.noSpace, store.alarms.corrupt])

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
