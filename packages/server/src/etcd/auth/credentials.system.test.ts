import { createSecretKey } from 'node:crypto'
import { expect, test } from 'vitest'
import { errors } from 'synod/internal/store'
import { accessAlone, callWith, finishLogin } from '../../../test/fixtures/auth/access-alone.ts'

// How `Access` issues tokens and identifies callers. `accessAlone` gives an `Access` without a server, over a store in
// which authentication is on and root is the only user.
//
// `checkRight(call, right)` returns an error if the caller lacks the right. The right `keys` needs some existing user,
// and `anybody` needs no credentials at all.

const secret = createSecretKey(Buffer.from('secret'))

test.each([
  { kind: 'simple token', jwt: undefined },
  { kind: 'JSON web token', jwt: { method: 'HS256', verifyKey: secret, signKey: secret, ttlMs: 1000 } },
])('a login gets no $kind if the password has changed while it was compared', async ({ jwt }) => {
  // A login reads the user's record, compares the password, which is slow, and then issues a token. `finishLogin` is
  // that last step. It gets the original record `root` each time, as if the store had changed during the comparison.
  const { store, access, root } = await accessAlone(jwt)

  // This change does not concern root.
  store.users.change({ type: 'roleAdd', name: 'another' })
  expect(finishLogin(access, root)).toEqual({ token: expect.any(String) })

  store.users.change({ type: 'userPassword', name: 'root', password: Buffer.from('new') })
  expect(finishLogin(access, root)).toEqual({ error: errors.wrongPassword.message })

  store.users.change({ type: 'disable' })
  expect(finishLogin(access, root)).toEqual({ error: errors.authOff.message })
})

test('the common name of a certificate is the user, unless there is a token', async () => {
  const { access } = await accessAlone()

  expect(access.callerOf(callWith({ certificateName: 'root' }))).toMatchObject({ user: 'root' })
  expect(access.callerOf(callWith({ certificateName: 'root', token: 'wrong' }))).toBe(errors.invalidToken)
  expect(access.checkRight(callWith({ certificateName: 'nobody' }), 'keys')).toBe(errors.permissionDenied)
})

test('a call without credentials has only the right that anybody has', async () => {
  const { access } = await accessAlone()

  expect(access.checkRight(callWith({}), 'keys')).toBe(errors.noUser)
  expect(access.checkRight(callWith({}), 'anybody')).toBeUndefined()
})
