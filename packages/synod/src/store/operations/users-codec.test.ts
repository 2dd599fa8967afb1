import { expect, test } from 'vitest'
import { bytes, change, put } from '../../../test/fixtures/store/store-with-users.ts'
import { Malformed, Reader, Writer } from '../../core/index.ts'
import { decodeOperation, encodeOperation } from '../index.ts'
import { permissionTypes } from '../index.ts'
import type { UsersChange } from '../index.ts'

// Checks the encoding of the auth operations: changes to users and roles, login sessions, and `caller`, which wraps
// another operation with the user who sent it.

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
    { type: 'permissionAdd', role: 'r', permission: permissionTypes.readWrite, key, rangeEnd },
    { type: 'permissionRemove', role: 'r', key, rangeEnd },
  ]
  const caller = { type: 'caller', user: 'u', revision: 7, operation: put('k') } as const
  const session = { type: 'session', id: 'i', user: 'u', since: 2, until: 9, now: 8 } as const
  const out = new Writer()

  for (const operation of [...changes.map(change), caller, session]) {
    out.reset()
    encodeOperation(out, operation)
    expect(decodeOperation(new Reader(out.written.slice()))).toEqual(operation)
  }
})

test('a caller operation that is nested in another one is malformed', () => {
  const caller = { type: 'caller', user: 'u', revision: 7, operation: put('k') } as const
  const out = new Writer()

  // @ts-expect-error The type forbids this, but a faulty member could encode it.
  encodeOperation(out, { ...caller, operation: caller })

  expect(() => decodeOperation(new Reader(out.written.slice()))).toThrow(Malformed)
})
