import { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import { errors, permissionTypes, removedOtherPermission, Store, type Operation } from '../index.ts'
import { restored, snapshotOf } from '../../../test/fixtures/store/snapshot-pieces.ts'
import {
  allow,
  applyAs,
  bytes,
  callerOf,
  change,
  codes,
  denied,
  put,
  storeWithUsers,
} from '../../../test/fixtures/store/store-with-users.ts'

// Checks changes to users and roles, login sessions, and their snapshots. `storeWithUsers` has authentication enabled,
// and the users root and alice, each with a role of the same name. `applyAs` applies an operation on behalf of a user,
// and returns 'ok' or the error message. The auth revision counts the changes to users and roles.

/** The auth revision that set alice's password. A login names it in `since`, to say which password it has checked. */
const passwordRevision = (store: Store): number => present(store.users.users.get('alice'), 'alice exists').since

test('a password change invalidates earlier logins', () => {
  const store = storeWithUsers()
  const since = passwordRevision(store)
  const loginWithOldPassword = (id: string): Operation => ({
    type: 'session',
    id,
    user: 'alice',
    since,
    until: 1000,
    now: 1,
  })
  expect(store.apply(loginWithOldPassword('token 1'))).toMatchObject({ type: 'users' })
  // Alice proposes a put, which is applied only after her password has changed. The `caller` operation wraps it with
  // her name and the auth revision at this moment.
  const proposedBeforeChange: Operation = { type: 'caller', ...callerOf(store, 'alice'), operation: put('w1') }

  expect(applyAs(store, 'root', change({ type: 'userPassword', name: 'alice', password: bytes('new') }))).toBe('ok')

  expect(store.users.sessions.size).toBe(0)
  expect(store.apply(proposedBeforeChange)).toMatchObject({
    code: codes.unauthenticated,
    message: 'etcdserver: invalid auth token',
  })

  // A login that checked the old password is rejected too.
  expect(store.apply(loginWithOldPassword('token 2'))).toMatchObject({ code: codes.invalidArgument })
  expect(store.users.sessions.size).toBe(0)
})

test('sessions expire according to the clock of a later login', () => {
  const store = storeWithUsers()
  const since = passwordRevision(store)

  // Each session lasts 1,000 ms, so a has expired when c logs in.
  for (const [id, now] of Object.entries({ a: 0, b: 100, c: 1050 }))
    store.apply({ type: 'session', id, user: 'alice', since, now, until: now + 1000 })

  expect([...store.users.sessions.keys()]).toEqual(['b', 'c'])
})

test('snapshots include users, and a store without users writes the format of earlier releases', () => {
  const store = storeWithUsers()
  // Root logs in and writes a key. Its password was set at auth revision 2.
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
  expect(applyAs(store, 'root', allow('alice', permissionTypes.write, 'w'))).toBe('ok')

  expect(applyAs(store, 'alice', put('w'))).toBe(denied)
})

test('the oldest session ends when there are more than 100,000', () => {
  const store = storeWithUsers()
  const { users } = store
  const since = passwordRevision(store)

  for (let i = 0; i <= 100_000; i++) users.keep({ type: 'session', id: `${i}`, user: 'alice', since, until: 1, now: 0 })

  expect(users.sessions.size).toBe(100_000)
  expect(users.sessions.has('0')).toBe(false)
})

// Releases up to 0.2.0 take these two ranges for one. Both are in alice's role after the other three.
const grantOfFirst = allow('alice', permissionTypes.read, 'x', 'yyyyyyyyyyz1')
const grantOfSimilar = allow('alice', permissionTypes.read, 'xyyyyyyyyyy', 'z')

/** The start of each range that alice's role has got since `storeWithUsers`. */
function addedRanges(store: Store): string[] {
  const { permissions } = present(store.users.roles.get('alice'), 'the role exists')
  return permissions.slice(3).map(({ key }) => Buffer.from(key).toString())
}

test('from level 3, similar ranges are granted and revoked separately', () => {
  const store = storeWithUsers()
  store.apply({ type: 'raiseLevel', level: 3 })
  const revocation = change({
    type: 'permissionRemove',
    role: 'alice',
    key: bytes('x'),
    rangeEnd: bytes('yyyyyyyyyyz1'),
  })

  expect([grantOfFirst, grantOfSimilar].map((grant) => applyAs(store, 'root', grant))).toEqual(['ok', 'ok'])
  expect(addedRanges(restored(snapshotOf(store)))).toEqual(['x', 'xyyyyyyyyyy'])

  expect(applyAs(store, 'root', revocation)).toBe('ok')
  expect(addedRanges(store)).toEqual(['xyyyyyyyyyy'])
})

test('below level 3, a similar range replaces the other as in 0.2.0, and the result says so', () => {
  const store = storeWithUsers()
  applyAs(store, 'root', grantOfFirst)

  expect(applyAs(store, 'root', grantOfSimilar)).toBe(removedOtherPermission.message)

  expect(addedRanges(store)).toEqual(['xyyyyyyyyyy'])
})
