import { expect, test } from 'vitest'
import { base64Of, base64OfText, bytesOf, prefixEnd } from './bytes.ts'
import { allowsWrite } from './permissions.ts'

const [app, config, other] = [base64OfText('app/'), base64OfText('app/config'), base64OfText('b')]
const end = base64Of(prefixEnd(bytesOf(app)))

test.each([
  ['for reading only', { key: app, range_end: end }, []],
  ['for one key', { permType: 'WRITE', key: config }, [config]],
  ['for a prefix', { permType: 'READWRITE', key: app, range_end: end }, [app, config]],
  ['for all keys', { permType: 'WRITE', range_end: base64Of(Uint8Array.of(0)) }, [app, config, other]],
  ['from one key on', { permType: 'WRITE', key: config, range_end: base64Of(Uint8Array.of(0)) }, [config, other]],
])('a permission %s allows writes to exactly the expected keys', (_, permission, keys) => {
  expect([app, config, other].filter((key) => allowsWrite(permission, key))).toEqual(keys)
})
