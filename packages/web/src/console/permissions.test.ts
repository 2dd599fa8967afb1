import { expect, test } from 'vitest'
import { base64Of, base64OfText, bytesOf, prefixEnd } from './bytes.ts'
import { allowsWrite } from './permissions.ts'

// The console offers to edit a key only if one of the user's permissions allows writing it.

const app = base64OfText('app/')
const config = base64OfText('app/config')
const other = base64OfText('b')
const appEnd = base64Of(prefixEnd(bytesOf(app)))
const noUpperBound = base64Of(Uint8Array.of(0))

// Each case is a permission, and those of the three keys that it allows writing. The default `permType` is READ.
test.each([
  ['for reading only', { key: app, range_end: appEnd }, []],
  ['for one key', { permType: 'WRITE', key: config }, [config]],
  ['for a prefix', { permType: 'READWRITE', key: app, range_end: appEnd }, [app, config]],
  ['for all keys', { permType: 'WRITE', range_end: noUpperBound }, [app, config, other]],
  ['from one key on', { permType: 'WRITE', key: config, range_end: noUpperBound }, [config, other]],
])('a permission %s allows writes to exactly the expected keys', (_, permission, keys) => {
  expect([app, config, other].filter((key) => allowsWrite(permission, key))).toEqual(keys)
})
