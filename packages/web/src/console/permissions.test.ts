import { expect, test } from 'vitest'
import { base64Of, base64OfText, bytesOf, prefixEnd } from './bytes.ts'
import { allowsWrite } from './permissions.ts'

// The console offers to edit a key only if one of the user's permissions allows writing it.

const app = base64OfText('app/')
const config = base64OfText('app/config')
const other = base64OfText('b')
const appEnd = base64Of(prefixEnd(bytesOf(app)))
const noUpperBound = base64Of(Uint8Array.of(0))

// The default `permType` is READ.
test.each([
  { scope: 'for reading only', permission: { key: app, range_end: appEnd }, writable: [] },
  { scope: 'for one key', permission: { permType: 'WRITE', key: config }, writable: [config] },
  {
    scope: 'for a prefix',
    permission: { permType: 'READWRITE', key: app, range_end: appEnd },
    writable: [app, config],
  },
  { scope: 'for all keys', permission: { permType: 'WRITE', range_end: noUpperBound }, writable: [app, config, other] },
  {
    scope: 'from one key on',
    permission: { permType: 'WRITE', key: config, range_end: noUpperBound },
    writable: [config, other],
  },
])('a permission $scope allows writes to exactly the expected keys', ({ permission, writable }) => {
  expect([app, config, other].filter((key) => allowsWrite(permission, key))).toEqual(writable)
})
