import { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import { alarmTypes, errors, putOf, Store } from '../index.ts'
import type { AlarmOperation, DeleteRangeRequest, Operation, PutRequest, TxnRequest } from '../index.ts'

// Checks what the NOSPACE and CORRUPT alarms forbid, and who may clear them. The tests raise alarms for the members
// with the IDs 5 and 6, as in `raise(type, member, quotaBytes)`.

const key = Uint8Array.of(1)
const none = new Uint8Array(0)
const { noSpace, corrupt } = alarmTypes

const put: PutRequest = putOf(key, key)
const remove: DeleteRangeRequest = { type: 'deleteRange', key, rangeEnd: none, prevKv: false }
const txn = (...success: TxnRequest['success']): Operation => ({ type: 'txn', compare: [], success, failure: [] })

/** Raises an alarm for a member. With a quota, it is an automatic alarm. Without one, it is an operator's. */
function raise(alarm: number, member: bigint, quotaBytes = 0): AlarmOperation {
  return { type: 'alarm', on: true, alarm, member, quotaBytes }
}

/** Clears a member's alarm. With a quota, the request is automatic. Without one, it is an operator's. */
function clear(alarm: number, member: bigint, quotaBytes = 0): AlarmOperation {
  return { type: 'alarm', on: false, alarm, member, quotaBytes }
}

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

  // The alarm was raised again for another quota, so clearing it for the first quota has no effect. The result's
  // `alarm` is the one that was cleared.
  store.apply(raise(noSpace, 5n, 1000))
  store.apply(raise(noSpace, 5n, 2000))
  expect(store.apply(clear(noSpace, 5n, 1000))).toMatchObject({ alarm: undefined })
  expect(store.alarms.list).toMatchObject([{ alarm: noSpace, member: 5n, quotaBytes: 2000 }])

  // Once it has been raised manually, only a manual request clears it.
  store.apply(raise(noSpace, 5n))
  store.apply(raise(noSpace, 5n, 2000))
  expect(store.apply(clear(noSpace, 5n, 2000))).toMatchObject({ alarm: undefined })
  expect(store.alarms.list).toMatchObject([{ alarm: noSpace, member: 5n, quotaBytes: 0 }])
  expect(store.apply(clear(noSpace, 5n))).toMatchObject({ alarm: { member: 5n }, revision: 1 })

  // A manual request also clears an automatic alarm.
  store.apply(raise(noSpace, 5n, 2000))
  expect(store.apply(clear(noSpace, 5n))).toMatchObject({ alarm: { member: 5n } })
  expect(store.alarms.list).toEqual([])
})
