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
const remove = (key: string, end = '', prevKv = false): Operation & { type: 'deleteRange' } => ({
  type: 'deleteRange',
  key: bytes(key),
  rangeEnd: bytes(end),
  prevKv,
})
const change = (one: UsersChange): Operation => ({ type: 'users', change: one })
const allow = (role: string, permission: number, key: string, end = ''): Operation =>
  change({ type: 'permissionAdd', role, permission, key: bytes(key), rangeEnd: bytes(end) })
const { read, write, readWrite } = permissionTypes

/** A store in which alice may read r…, write w…, and do both with b…. */
function guarded(): Store {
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

const as = (store: Store, user: string): Caller => ({ user, revision: store.users.revision })
function ask(store: Store, user: string, operation: Operation): string {
  if (operation.type === 'caller') throw new Error('one caller is enough')
  const result = store.apply({ type: 'caller', ...as(store, user), operation })
  return result.type === 'error' ? result.message.replace('etcdserver: ', '') : 'ok'
}

const txn = (parts: Partial<Extract<Operation, { type: 'txn' }>>): Extract<Operation, { type: 'txn' }> => ({
  type: 'txn',
  compare: [],
  success: [],
  failure: [],
  ...parts,
})
const denied = 'permission denied'

test('a put needs write permission, and read permission if it returns the previous value', () => {
  const store = guarded()
  expect(ask(store, 'alice', put('w1'))).toBe('ok')
  expect(ask(store, 'alice', put('r1'))).toBe(denied)
  expect(ask(store, 'alice', { ...put('w1'), prevKv: true })).toBe(denied)
  expect(ask(store, 'alice', { ...put('b1'), prevKv: true })).toBe('ok')
  expect(ask(store, 'root', put('anything'))).toBe('ok')
  expect(store.apply(put('w1'))).toMatchObject({ code: 3, message: 'etcdserver: user name is empty' })
})

test('a deletion needs write permission on its range, and read permission if it returns the values', () => {
  const store = guarded()
  expect(ask(store, 'alice', remove('w', 'x'))).toBe('ok')
  expect(ask(store, 'alice', remove('w', 'y'))).toBe(denied)
  expect(ask(store, 'alice', remove('w', '\0'))).toBe(denied)
  expect(ask(store, 'alice', remove('w', 'x', true))).toBe(denied)
  expect(ask(store, 'alice', remove('b', 'c', true))).toBe('ok')
})

test('a transaction needs permission for its comparisons and both branches, at all levels', () => {
  const store = guarded()
  const compare = (key: string) => [
    { result: 0, target: 0, key: bytes(key), rangeEnd: bytes(''), operand: undefined } as const,
  ]
  expect(ask(store, 'alice', txn({ compare: compare('r1'), success: [put('w1')] }))).toBe('ok')
  expect(ask(store, 'alice', txn({ compare: compare('w1'), success: [put('w1')] }))).toBe(denied)
  expect(ask(store, 'alice', txn({ failure: [put('r1')] }))).toBe(denied)
  expect(ask(store, 'alice', txn({ success: [rangeOf(bytes('w1'))] }))).toBe(denied)
  expect(ask(store, 'alice', txn({ success: [txn({ success: [txn({ failure: [put('r1')] })] })] }))).toBe(denied)
  expect(ask(store, 'alice', txn({ success: [{ ...put('w1'), prevKv: true }] }))).toBe(denied)
})

test('revoking a lease or attaching a key to it needs write permission on all its keys', () => {
  const store = guarded()
  expect(store.apply({ type: 'leaseGrant', id: 1n, ttlSeconds: 9 })).toMatchObject({ code: 3 })
  expect(ask(store, 'alice', { type: 'leaseGrant', id: 1n, ttlSeconds: 9 })).toBe('ok')
  expect(ask(store, 'root', put('secret', 1n))).toBe('ok')
  expect(ask(store, 'alice', put('w1', 1n))).toBe(denied)
  expect(ask(store, 'alice', txn({ success: [put('w1', 1n)] }))).toBe(denied)
  expect(ask(store, 'alice', { type: 'leaseRevoke', id: 1n })).toBe(denied)
  expect(store.apply({ type: 'leaseExpire', id: 1n, grantedAt: 1, term: 0 })).toMatchObject({ expired: true })
})

test('pitfall G8: a permission that is revoked between proposing and applying does not count', () => {
  const store = guarded()
  const proposed: Operation = { type: 'caller', ...as(store, 'alice'), operation: put('w1') }
  expect(store.apply(proposed)).toMatchObject({ type: 'put' })
  const taken = { type: 'permissionRemove', role: 'alice', key: bytes('w'), rangeEnd: bytes('x') } as const
  expect(ask(store, 'alice', change(taken))).toBe(denied)
  expect(ask(store, 'root', change(taken))).toBe('ok')
  expect(store.apply(proposed)).toMatchObject({ code: 7, message: 'etcdserver: permission denied' })
})

test('a password change invalidates earlier logins', () => {
  const store = guarded()
  const session = (id: string, since: number): Operation => ({
    type: 'session',
    id,
    user: 'alice',
    since,
    until: 1000,
    now: 1,
  })
  const old = store.users.users.get('alice')?.since ?? 0
  expect(store.apply(session('token 1', old))).toMatchObject({ type: 'users' })
  const proposed: Operation = { type: 'caller', ...as(store, 'alice'), operation: put('w1') }
  expect(ask(store, 'root', change({ type: 'userPassword', name: 'alice', password: bytes('new') }))).toBe('ok')
  expect(store.users.sessions.size).toBe(0)
  expect(store.apply(proposed)).toMatchObject({ code: 16, message: 'etcdserver: invalid auth token' })
  expect(store.apply(session('token 2', old))).toMatchObject({ code: 3 })
  expect(store.users.sessions.size).toBe(0)
})

test('sessions expire according to the clock of a later login', () => {
  const store = guarded()
  const since = store.users.users.get('alice')?.since ?? 0
  for (const [id, now] of Object.entries({ a: 0, b: 100, c: 1050 }))
    store.apply({ type: 'session', id, user: 'alice', since, now, until: now + 1000 })
  expect([...store.users.sessions.keys()]).toEqual(['b', 'c'])
})

test('a range is allowed only if each of its keys is, whichever permissions cover them', () => {
  const key = fc.string({ unit: fc.constantFrom('\0', 'a', 'b'), minLength: 1, maxLength: 2 })
  const end = fc.oneof(fc.constant(''), fc.constant('\0'), key)
  const ranges = fc.array(fc.tuple(key, end), { maxLength: 4 })
  const all = ['\0', 'a', 'b', 'c'].flatMap((a) =>
    ['', '\0', 'a', 'b', 'c'].flatMap((b) => ['', '\0', 'c'].map((c) => a + b + c)),
  )
  const has = ([from, to]: readonly [string, string], one: string): boolean => {
    const { start, end: before } = interval(bytes(from), bytes(to))
    return one >= start && (before === undefined || one < before)
  }
  fc.assert(
    fc.property(ranges, key, end, (granted, from, to) => {
      const wanted = all.filter((one) => has([from, to], one))
      fc.pre(wanted.length > 0)
      const allowed = wanted.every((one) => granted.some((range) => has(range, one)))
      const set = new KeyRanges(granted.map(([a, b]) => interval(bytes(a), bytes(b))))
      // The sampled keys may miss a forbidden one, so this is checked in one direction only.
      if (set.has(interval(bytes(from), bytes(to)))) expect(allowed).toBe(true)
      if (to === '') expect(set.has(interval(bytes(from), bytes(to)))).toBe(allowed)
    }),
  )
  expect(
    new KeyRanges([interval(bytes('a'), bytes('b')), interval(bytes('b'), bytes('c'))]).has({ start: 'a', end: 'c' }),
  ).toBe(true)
  expect(new KeyRanges([interval(bytes('a'), bytes(''))]).has({ start: 'a', end: undefined })).toBe(false)
})

test('reads follow the same rules, and are allowed when authentication is disabled', () => {
  const store = guarded()
  const range = (key: string, end = '') => rangeOf(bytes(key), { rangeEnd: bytes(end) })
  expect(refuseRequest(store, as(store, 'alice'), range('r', 's'))).toBeUndefined()
  expect(refuseReading(store, as(store, 'alice'), range('r', '\0'))).toMatchObject({ code: 7 })
  expect(refuseReading(store, undefined, range('r'))).toMatchObject({ code: 3 })
  expect(refuseReading(store, { user: 'nobody', revision: 99 }, range('r'))).toMatchObject({ code: 7 })
  expect(refuseReading(new Store(crc32), undefined, range('r'))).toBeUndefined()
})

test('snapshots include users, and a store without users writes the format of earlier releases', () => {
  const store = guarded()
  store.apply({ type: 'session', id: 'token', user: 'root', since: 2, until: 1000, now: 1 })
  store.apply({ type: 'caller', ...as(store, 'root'), operation: put('k') })
  const copy = restored(snapshotOf(store))
  expect([copy.users.users, copy.users.roles, copy.users.sessions]).toEqual([
    store.users.users,
    store.users.roles,
    store.users.sessions,
  ])
  expect(copy.users).toMatchObject({ enabled: store.users.enabled, revision: store.users.revision })
  expect(Buffer.concat(snapshotOf(copy))).toEqual(Buffer.concat(snapshotOf(store)))
  expect(Buffer.concat(snapshotOf(store)).readUInt32LE(8)).toBe(4)
  expect(Buffer.concat(snapshotOf(new Store(crc32))).readUInt32LE(8)).toBe(3)
})

test('every auth operation round-trips through the codec', () => {
  const [key, rangeEnd, password] = [bytes('a'), bytes('b'), bytes('hash')]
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
  out.reset()
  // @ts-expect-error No caller asks in the name of another.
  encodeOperation(out, { ...caller, operation: caller })
  expect(() => decodeOperation(new Reader(out.control.slice(0, out.length)))).toThrow(Malformed)
})

test('attaching keys does not rescan the lease, and one forbidden key locks the user out of it', () => {
  const store = guarded()
  ask(store, 'alice', { type: 'leaseGrant', id: 1n, ttlSeconds: 9 })
  const looks = vi.spyOn(store.table, 'text')
  for (let i = 0; i < 500; i++) expect(ask(store, 'alice', put(`${i % 2 === 0 ? 'b' : 'w'}${i}`, 1n))).toBe('ok')
  expect(looks.mock.calls.length).toBeLessThan(1000)
  expect(refuseLeaseKeys(store, as(store, 'alice'), 1n)).toMatchObject({ code: 7 })
  ask(store, 'root', put('c', 1n))
  expect(ask(store, 'alice', put('b', 1n))).toBe(denied)
  ask(store, 'root', remove('c'))
  expect(ask(store, 'alice', put('b', 1n))).toBe('ok')
  ask(store, 'root', change({ type: 'userRoleRemove', name: 'alice', role: 'alice' }))
  expect(ask(store, 'alice', { type: 'leaseRevoke', id: 1n })).toBe(denied)
})

test('the first check of a large lease does not scan keys that lie in one permitted range', () => {
  const original = guarded()
  ask(original, 'root', { type: 'leaseGrant', id: 1n, ttlSeconds: 9 })
  for (let i = 0; i < 500; i++) ask(original, 'root', put(`b${(i * 7) % 500}`, 1n))
  for (const store of [original, restored(snapshotOf(original))]) {
    const looks = vi.spyOn(store.table, 'text')
    expect(refuseLeaseKeys(store, as(store, 'alice'), 1n)).toBeUndefined()
    expect(looks).not.toHaveBeenCalled()
  }
})

test('a lease check agrees with checking every key, whatever was attached and checked before', () => {
  const step = fc.tuple(
    fc.oneof({ weight: 12, arbitrary: fc.constantFrom('b', 'w') }, fc.constantFrom('a', 'c', 'z')),
    fc.nat(40),
    fc.boolean(),
  )
  fc.assert(
    fc.property(fc.array(step, { maxLength: 120, size: 'max' }), (steps) => {
      const store = guarded()
      ask(store, 'root', { type: 'leaseGrant', id: 1n, ttlSeconds: 9 })
      for (const [letter, number, isChecked] of steps) {
        ask(store, 'root', put(`${letter}${number}`, 1n))
        const isAllowed = 'bw'.includes(letter)
        if (isChecked) expect(ask(store, 'alice', put('b', 1n))).toBe(isAllowed ? 'ok' : denied)
        if (!isAllowed) ask(store, 'root', remove(`${letter}${number}`))
      }
    }),
  )
})

test('adding a user again does not replace its password or its roles', () => {
  const { users } = guarded()
  expect(users.change({ type: 'userAdd', name: 'alice', password: bytes('new'), noPassword: false })).toBe(
    errors.userExists,
  )
  expect(users.users.get('alice')).toMatchObject({ password: bytes('hash of alice'), roles: ['alice'] })
})

test('a new role is not granted to the users of a deleted role with the same name', () => {
  const store = guarded()
  expect(ask(store, 'root', change({ type: 'roleDelete', name: 'alice' }))).toBe('ok')
  expect(ask(store, 'root', change({ type: 'roleAdd', name: 'alice' }))).toBe('ok')
  expect(ask(store, 'root', allow('alice', write, 'w'))).toBe('ok')
  expect(ask(store, 'alice', put('w'))).toBe(denied)
})

test('the oldest session ends when there are more than 100,000', () => {
  const { users } = guarded()
  const since = users.users.get('alice')?.since ?? 0
  for (let i = 0; i <= 100_000; i++) users.keep({ type: 'session', id: `${i}`, user: 'alice', since, until: 1, now: 0 })
  expect([users.sessions.size, users.sessions.has('0')]).toEqual([100_000, false])
})
