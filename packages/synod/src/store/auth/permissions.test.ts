import { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import {
  applyAs,
  bytes,
  callerOf,
  change,
  codes,
  denied,
  put,
  remove,
  storeWithUsers,
  txn,
} from '../../../test/fixtures/store/store-with-users.ts'
import { rangeOf, Store } from '../index.ts'
import { refuseReading, refuseRequest } from '../index.ts'
import type { Operation } from '../index.ts'

// Goal: no caller reads or changes a key without permission, even if the request races with a permission change.
// In `storeWithUsers`, alice may read the keys that start with r, write those with w, and do both with b. `applyAs`
// applies an operation on behalf of a user, as every member does, and returns 'ok' or the error message.
//
// As in etcd, a range excludes its end, and the end '\0' means "all later keys". So `remove('w', 'x')` deletes exactly
// the keys that start with w, while `remove('w', 'y')` also deletes those that start with x.

test('a put needs write permission, and read permission if it returns the previous value', () => {
  const store = storeWithUsers()

  expect(applyAs(store, 'alice', put('w1'))).toBe('ok')
  expect(applyAs(store, 'alice', put('r1'))).toBe(denied)
  expect(applyAs(store, 'alice', { ...put('w1'), prevKv: true })).toBe(denied)
  expect(applyAs(store, 'alice', { ...put('b1'), prevKv: true })).toBe('ok')
  expect(applyAs(store, 'root', put('anything'))).toBe('ok')
})

test('a put without a caller is rejected', () => {
  const result = storeWithUsers().apply(put('w1'))

  expect(result).toMatchObject({ code: codes.invalidArgument, message: 'etcdserver: user name is empty' })
})

test('a deletion needs write permission on its range, and read permission if it returns the values', () => {
  const store = storeWithUsers()

  expect(applyAs(store, 'alice', remove('w', 'x'))).toBe('ok')
  expect(applyAs(store, 'alice', remove('w', 'y'))).toBe(denied)
  expect(applyAs(store, 'alice', remove('w', '\0'))).toBe(denied)
  expect(applyAs(store, 'alice', { ...remove('w', 'x'), prevKv: true })).toBe(denied)
  expect(applyAs(store, 'alice', { ...remove('b', 'c'), prevKv: true })).toBe('ok')
})

test('a transaction needs permission for its comparisons and both branches, at all levels', () => {
  const store = storeWithUsers()
  // Only the key of a comparison matters here.
  const compare = (key: string) => [
    { result: 0, target: 0, key: bytes(key), rangeEnd: bytes(''), operand: undefined } as const,
  ]

  expect(applyAs(store, 'alice', txn({ compare: compare('r1'), success: [put('w1')] }))).toBe('ok')
  expect(applyAs(store, 'alice', txn({ compare: compare('w1'), success: [put('w1')] }))).toBe(denied)
  expect(applyAs(store, 'alice', txn({ failure: [put('r1')] }))).toBe(denied)
  expect(applyAs(store, 'alice', txn({ success: [rangeOf(bytes('w1'))] }))).toBe(denied)

  const nestedPut = txn({ success: [txn({ success: [txn({ failure: [put('r1')] })] })] })
  expect(applyAs(store, 'alice', nestedPut)).toBe(denied)
  expect(applyAs(store, 'alice', txn({ success: [{ ...put('w1'), prevKv: true }] }))).toBe(denied)
})

test('pitfall G8: a permission that is revoked between proposing and applying does not count', () => {
  const store = storeWithUsers()
  // The operation names its caller, and is built while alice still has the permission.
  const proposed: Operation = { type: 'caller', ...callerOf(store, 'alice'), operation: put('w1') }
  expect(store.apply(proposed)).toMatchObject({ type: 'put' })

  // Root revokes her permission for the keys that start with w. She may not change permissions herself.
  const revocation = change({ type: 'permissionRemove', role: 'alice', key: bytes('w'), rangeEnd: bytes('x') })
  expect(applyAs(store, 'alice', revocation)).toBe(denied)
  expect(applyAs(store, 'root', revocation)).toBe('ok')

  // The very same operation is now denied, because permissions are checked when it is applied.
  expect(store.apply(proposed)).toMatchObject({
    code: codes.permissionDenied,
    message: 'etcdserver: permission denied',
  })
})

test('reads follow the same rules, and are allowed when authentication is disabled', () => {
  const store = storeWithUsers()
  const range = (key: string, end = '') => rangeOf(bytes(key), { rangeEnd: bytes(end) })

  const alice = callerOf(store, 'alice')
  const anonymous = undefined
  const unknownUser = { user: 'nobody', revision: 99 }

  // A read is not applied. The member that serves it calls `refuseRequest`, which takes any request, or
  // `refuseReading`, which takes only a range of keys. Both return an error, or undefined if the read is allowed.
  expect(refuseRequest(store, alice, range('r', 's'))).toBeUndefined()
  expect(refuseReading(store, alice, range('r', '\0'))).toMatchObject({ code: codes.permissionDenied })
  expect(refuseReading(store, anonymous, range('r'))).toMatchObject({ code: codes.invalidArgument })
  expect(refuseReading(store, unknownUser, range('r'))).toMatchObject({ code: codes.permissionDenied })

  const storeWithoutAuth = new Store(crc32)
  expect(refuseReading(storeWithoutAuth, anonymous, range('r'))).toBeUndefined()
})
