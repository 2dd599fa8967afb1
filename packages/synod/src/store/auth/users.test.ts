import { crc32 } from 'node:zlib'
import fc from 'fast-check'
import { expect, test, vi } from 'vitest'
import { Malformed, Reader, Writer } from '../../core/index.ts'
import { KeyRanges } from './key-ranges.ts'
import { interval } from '../mvcc/key-text.ts'
import { decodeOperation, encodeOperation, errors, putOf, rangeOf, Store } from '../index.ts'
import { permissionTypes, refuseLeaseKeys, refuseReading, refuseRequest } from '../index.ts'
import type { Caller, Operation, UsersChange } from '../index.ts'
import { restored, snapshotOf } from '../../../test/fixtures/store/snapshot-pieces.ts'

// Goal: no caller reads or changes a key without permission, whatever the request, even if it races with a permission
// change. Method: apply operations to a store, as every member does.

const bytes = (text: string): Uint8Array => Uint8Array.from(text, (character) => character.charCodeAt(0))
const put = (key: string, lease = 0n): Operation & { type: 'put' } => putOf(bytes(key), bytes('v'), { lease })
/** As in etcd, an empty `end` selects the one key, and '\0' selects all keys from it on. */
const remove = (key: string, end = '', prevKv = false): Operation & { type: 'deleteRange' } => ({
  type: 'deleteRange',
  key: bytes(key),
  rangeEnd: bytes(end),
  prevKv,
})
const change = (usersChange: UsersChange): Operation => ({ type: 'users', change: usersChange })
const allow = (role: string, permission: number, key: string, end = ''): Operation =>
  change({ type: 'permissionAdd', role, permission, key: bytes(key), rangeEnd: bytes(end) })
const { read, write, readWrite } = permissionTypes

/** A store in which alice may read the keys that start with r, write those with w, and do both with b. */
function storeWithUsers(): Store {
  const store = new Store(crc32)
  for (const name of ['root', 'alice']) {
    store.apply(change({ type: 'userAdd', name, password: bytes(`hash of ${name}`), noPassword: false }))
    store.apply(change({ type: 'roleAdd', name }))
    store.apply(change({ type: 'userRoleAdd', name, role: name }))
  }

  store.apply(allow('alice', read, 'r', 's'))
  store.apply(allow('alice', write, 'w', 'x'))
  store.apply(allow('alice', readWrite, 'b', 'c'))

  expect(store.apply(change({ type: 'enable' }))).toMatchObject({ type: 'users' })
  return store
}

/** The user as a caller who has just logged in. */
const callerOf = (store: Store, user: string): Caller => ({ user, revision: store.users.revision })

/** Applies an operation on behalf of a user. Returns 'ok' or the error message. */
function applyAs(store: Store, user: string, operation: Operation): string {
  if (operation.type === 'caller') throw new Error('one caller is enough')
  const result = store.apply({ type: 'caller', ...callerOf(store, user), operation })
  return result.type === 'error' ? result.message.replace('etcdserver: ', '') : 'ok'
}

const txn = (parts: Partial<Extract<Operation, { type: 'txn' }>>): Extract<Operation, { type: 'txn' }> => ({
  type: 'txn',
  compare: [],
  success: [],
  failure: [],
  ...parts,
})

// gRPC status codes
const invalidArgument = 3
const permissionDenied = 7
const unauthenticated = 16

const denied = 'permission denied'

test('a put needs write permission, and read permission if it returns the previous value', () => {
  const store = storeWithUsers()

  expect(applyAs(store, 'alice', put('w1'))).toBe('ok')
  expect(applyAs(store, 'alice', put('r1'))).toBe(denied)
  expect(applyAs(store, 'alice', { ...put('w1'), prevKv: true })).toBe(denied)
  expect(applyAs(store, 'alice', { ...put('b1'), prevKv: true })).toBe('ok')
  expect(applyAs(store, 'root', put('anything'))).toBe('ok')
  expect(store.apply(put('w1'))).toMatchObject({ code: invalidArgument, message: 'etcdserver: user name is empty' })
})

test('a deletion needs write permission on its range, and read permission if it returns the values', () => {
  const store = storeWithUsers()

  expect(applyAs(store, 'alice', remove('w', 'x'))).toBe('ok')
  expect(applyAs(store, 'alice', remove('w', 'y'))).toBe(denied)
  expect(applyAs(store, 'alice', remove('w', '\0'))).toBe(denied)
  expect(applyAs(store, 'alice', remove('w', 'x', true))).toBe(denied)
  expect(applyAs(store, 'alice', remove('b', 'c', true))).toBe('ok')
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

test('revoking a lease or attaching a key to it needs write permission on all its keys', () => {
  const store = storeWithUsers()

  // Any user may grant a lease, but an anonymous client may not.
  expect(store.apply({ type: 'leaseGrant', id: 1n, ttlSeconds: 9 })).toMatchObject({ code: invalidArgument })
  expect(applyAs(store, 'alice', { type: 'leaseGrant', id: 1n, ttlSeconds: 9 })).toBe('ok')

  // Root attaches a key that alice may not write.
  expect(applyAs(store, 'root', put('secret', 1n))).toBe('ok')
  expect(applyAs(store, 'alice', put('w1', 1n))).toBe(denied)
  expect(applyAs(store, 'alice', txn({ success: [put('w1', 1n)] }))).toBe(denied)
  expect(applyAs(store, 'alice', { type: 'leaseRevoke', id: 1n })).toBe(denied)

  // An expiration comes from the leader, and needs no permission.
  expect(store.apply({ type: 'leaseExpire', id: 1n, grantedAt: 1, term: 0 })).toMatchObject({ expired: true })
})

test('pitfall G8: a permission that is revoked between proposing and applying does not count', () => {
  const store = storeWithUsers()
  const proposed: Operation = { type: 'caller', ...callerOf(store, 'alice'), operation: put('w1') }
  expect(store.apply(proposed)).toMatchObject({ type: 'put' })

  const revocation = change({ type: 'permissionRemove', role: 'alice', key: bytes('w'), rangeEnd: bytes('x') })
  expect(applyAs(store, 'alice', revocation)).toBe(denied)
  expect(applyAs(store, 'root', revocation)).toBe('ok')

  expect(store.apply(proposed)).toMatchObject({ code: permissionDenied, message: 'etcdserver: permission denied' })
})

test('a password change invalidates earlier logins', () => {
  const store = storeWithUsers()
  // A login creates a session. Its `since` identifies the password that was checked, by the revision that set it.
  const session = (id: string, since: number): Operation => ({
    type: 'session',
    id,
    user: 'alice',
    since,
    until: 1000,
    now: 1,
  })
  const oldSince = store.users.users.get('alice')?.since ?? 0
  expect(store.apply(session('token 1', oldSince))).toMatchObject({ type: 'users' })
  const proposed: Operation = { type: 'caller', ...callerOf(store, 'alice'), operation: put('w1') }

  expect(applyAs(store, 'root', change({ type: 'userPassword', name: 'alice', password: bytes('new') }))).toBe('ok')

  expect(store.users.sessions.size).toBe(0)
  expect(store.apply(proposed)).toMatchObject({ code: unauthenticated, message: 'etcdserver: invalid auth token' })

  // A login that checked the old password is rejected too.
  expect(store.apply(session('token 2', oldSince))).toMatchObject({ code: invalidArgument })
  expect(store.users.sessions.size).toBe(0)
})

test('sessions expire according to the clock of a later login', () => {
  const store = storeWithUsers()
  const since = store.users.users.get('alice')?.since ?? 0

  // Each session lasts 1,000 ms, so a has expired when c logs in.
  for (const [id, now] of Object.entries({ a: 0, b: 100, c: 1050 }))
    store.apply({ type: 'session', id, user: 'alice', since, now, until: now + 1000 })

  expect([...store.users.sessions.keys()]).toEqual(['b', 'c'])
})

test('a range is allowed only if each of its keys is, whichever permissions cover them', () => {
  // A range is a key and an end. The end '' selects that one key, and '\0' all keys from it on.
  const key = fc.string({ unit: fc.constantFrom('\0', 'a', 'b'), minLength: 1, maxLength: 2 })
  const end = fc.oneof(fc.constant(''), fc.constant('\0'), key)
  const ranges = fc.array(fc.tuple(key, end), { maxLength: 4 })
  const sampleKeys = ['\0', 'a', 'b', 'c'].flatMap((a) =>
    ['', '\0', 'a', 'b', 'c'].flatMap((b) => ['', '\0', 'c'].map((c) => a + b + c)),
  )
  const contains = ([from, to]: readonly [string, string], candidate: string): boolean => {
    const { start, end: before } = interval(bytes(from), bytes(to))
    return candidate >= start && (before === undefined || candidate < before)
  }

  fc.assert(
    fc.property(ranges, key, end, (granted, from, to) => {
      const wanted = sampleKeys.filter((candidate) => contains([from, to], candidate))
      fc.pre(wanted.length > 0)
      const allowed = wanted.every((candidate) => granted.some((range) => contains(range, candidate)))
      const set = new KeyRanges(granted.map(([a, b]) => interval(bytes(a), bytes(b))))

      // The sampled keys may miss a forbidden one, so this is checked in one direction only.
      if (set.has(interval(bytes(from), bytes(to)))) expect(allowed).toBe(true)
      if (to === '') expect(set.has(interval(bytes(from), bytes(to)))).toBe(allowed)
    }),
  )
})

test('adjacent permissions together cover a range', () => {
  const set = new KeyRanges([interval(bytes('a'), bytes('b')), interval(bytes('b'), bytes('c'))])

  expect(set.has({ start: 'a', end: 'c' })).toBe(true)
})

test('a permission on one key does not cover an unbounded range that starts there', () => {
  const set = new KeyRanges([interval(bytes('a'), bytes(''))])

  expect(set.has({ start: 'a', end: undefined })).toBe(false)
})

test('reads follow the same rules, and are allowed when authentication is disabled', () => {
  const store = storeWithUsers()
  const range = (key: string, end = '') => rangeOf(bytes(key), { rangeEnd: bytes(end) })

  expect(refuseRequest(store, callerOf(store, 'alice'), range('r', 's'))).toBeUndefined()
  expect(refuseReading(store, callerOf(store, 'alice'), range('r', '\0'))).toMatchObject({ code: permissionDenied })
  expect(refuseReading(store, undefined, range('r'))).toMatchObject({ code: invalidArgument })
  expect(refuseReading(store, { user: 'nobody', revision: 99 }, range('r'))).toMatchObject({ code: permissionDenied })
  expect(refuseReading(new Store(crc32), undefined, range('r'))).toBeUndefined()
})

test('snapshots include users, and a store without users writes the format of earlier releases', () => {
  const store = storeWithUsers()
  store.apply({ type: 'session', id: 'token', user: 'root', since: 2, until: 1000, now: 1 })
  store.apply({ type: 'caller', ...callerOf(store, 'root'), operation: put('k') })

  const copy = restored(snapshotOf(store))

  expect(copy.users.users).toEqual(store.users.users)
  expect(copy.users.roles).toEqual(store.users.roles)
  expect(copy.users.sessions).toEqual(store.users.sessions)
  expect(copy.users).toMatchObject({ enabled: store.users.enabled, revision: store.users.revision })
  expect(Buffer.concat(snapshotOf(copy))).toEqual(Buffer.concat(snapshotOf(store)))

  // The format number follows the eight magic bytes.
  const formatOf = (source: Store): number => Buffer.concat(snapshotOf(source)).readUInt32LE(8)
  expect(formatOf(store)).toBe(4)
  expect(formatOf(new Store(crc32))).toBe(3)
})

test('every auth operation round-trips through the codec', () => {
  const key = bytes('a')
  const rangeEnd = bytes('b')
  const password = bytes('hash')
  const changes: UsersChange[] = [
    { type: 'enable' },
    { type: 'disable' },
    { type: 'userAdd', name: 'é', password, noPassword: true },
    { type: 'userDelete', name: 'u' },
    { type: 'userPassword', name: 'u', password },
    { type: 'userRoleAdd', name: 'u', role: 'r' },
    { type: 'userRoleRemove', name: 'u', role: 'r' },
    { type: 'roleAdd', name: 'r' },
    { type: 'roleDelete', name: 'r' },
    { type: 'permissionAdd', role: 'r', permission: 2, key, rangeEnd },
    { type: 'permissionRemove', role: 'r', key, rangeEnd },
  ]
  const caller = { type: 'caller', user: 'u', revision: 7, operation: put('k') } as const
  const session = { type: 'session', id: 'i', user: 'u', since: 2, until: 9, now: 8 } as const
  const out = new Writer()

  for (const operation of [...changes.map(change), caller, session]) {
    out.reset()
    encodeOperation(out, operation)
    expect(decodeOperation(new Reader(out.control.slice(0, out.length)))).toEqual(operation)
  }
})

test('a caller operation that is nested in another one is malformed', () => {
  const caller = { type: 'caller', user: 'u', revision: 7, operation: put('k') } as const
  const out = new Writer()

  // @ts-expect-error The type forbids this, but a faulty member could encode it.
  encodeOperation(out, { ...caller, operation: caller })

  expect(() => decodeOperation(new Reader(out.control.slice(0, out.length)))).toThrow(Malformed)
})

test('attaching keys does not rescan the lease, and one forbidden key locks the user out of it', () => {
  const store = storeWithUsers()
  applyAs(store, 'alice', { type: 'leaseGrant', id: 1n, ttlSeconds: 9 })
  const keyReads = vi.spyOn(store.table, 'text')

  for (let i = 0; i < 500; i++) {
    const prefix = i % 2 === 0 ? 'b' : 'w'
    expect(applyAs(store, 'alice', put(`${prefix}${i}`, 1n))).toBe('ok')
  }
  expect(keyReads.mock.calls.length).toBeLessThan(1000)

  // Alice may write all these keys, but may not read those that start with w.
  expect(refuseLeaseKeys(store, callerOf(store, 'alice'), 1n)).toMatchObject({ code: permissionDenied })

  // She cannot use the lease while it has a key that she may not write.
  applyAs(store, 'root', put('c', 1n))
  expect(applyAs(store, 'alice', put('b', 1n))).toBe(denied)

  applyAs(store, 'root', remove('c'))
  expect(applyAs(store, 'alice', put('b', 1n))).toBe('ok')

  applyAs(store, 'root', change({ type: 'userRoleRemove', name: 'alice', role: 'alice' }))
  expect(applyAs(store, 'alice', { type: 'leaseRevoke', id: 1n })).toBe(denied)
})

test('the first check of a large lease does not scan keys that lie in one permitted range', () => {
  const original = storeWithUsers()
  applyAs(original, 'root', { type: 'leaseGrant', id: 1n, ttlSeconds: 9 })
  // Attach the keys b0 to b499 in a shuffled order.
  for (let i = 0; i < 500; i++) applyAs(original, 'root', put(`b${(i * 7) % 500}`, 1n))

  for (const store of [original, restored(snapshotOf(original))]) {
    const keyReads = vi.spyOn(store.table, 'text')
    expect(refuseLeaseKeys(store, callerOf(store, 'alice'), 1n)).toBeUndefined()
    expect(keyReads).not.toHaveBeenCalled()
  }
})

test('a lease check agrees with checking every key, whatever was attached and checked before', () => {
  // A step attaches the key `${letter}${number}`, and may then let alice use the lease. She may write only b and w.
  const step = fc.tuple(
    fc.oneof({ weight: 12, arbitrary: fc.constantFrom('b', 'w') }, fc.constantFrom('a', 'c', 'z')),
    fc.nat(40),
    fc.boolean(),
  )

  fc.assert(
    fc.property(fc.array(step, { maxLength: 120, size: 'max' }), (steps) => {
      const store = storeWithUsers()
      applyAs(store, 'root', { type: 'leaseGrant', id: 1n, ttlSeconds: 9 })

      for (const [letter, number, isChecked] of steps) {
        applyAs(store, 'root', put(`${letter}${number}`, 1n))
        const isAllowed = 'bw'.includes(letter)
        if (isChecked) expect(applyAs(store, 'alice', put('b', 1n))).toBe(isAllowed ? 'ok' : denied)
        if (!isAllowed) applyAs(store, 'root', remove(`${letter}${number}`))
      }
    }),
  )
})

test('adding a user again does not replace its password or its roles', () => {
  const { users } = storeWithUsers()

  const refused = users.change({ type: 'userAdd', name: 'alice', password: bytes('new'), noPassword: false })

  expect(refused).toBe(errors.userExists)
  expect(users.users.get('alice')).toMatchObject({ password: bytes('hash of alice'), roles: ['alice'] })
})

test('a new role is not granted to the users of a deleted role with the same name', () => {
  const store = storeWithUsers()

  expect(applyAs(store, 'root', change({ type: 'roleDelete', name: 'alice' }))).toBe('ok')
  expect(applyAs(store, 'root', change({ type: 'roleAdd', name: 'alice' }))).toBe('ok')
  expect(applyAs(store, 'root', allow('alice', write, 'w'))).toBe('ok')

  expect(applyAs(store, 'alice', put('w'))).toBe(denied)
})

test('the oldest session ends when there are more than 100,000', () => {
  const { users } = storeWithUsers()
  const since = users.users.get('alice')?.since ?? 0

  for (let i = 0; i <= 100_000; i++) users.keep({ type: 'session', id: `${i}`, user: 'alice', since, until: 1, now: 0 })

  expect(users.sessions.size).toBe(100_000)
  expect(users.sessions.has('0')).toBe(false)
})
