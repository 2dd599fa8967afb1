import { expect, test } from 'vitest'
import { closest } from './suggestions.ts'

// `closest` finds the known name that a mistyped one probably stands for.

test('a typo gets a suggestion, and an unrelated word does not', () => {
  const known = ['SYNOD_NAME', 'SYNOD_DATA_DIR', 'SYNOD_LISTEN_CLIENT_URLS']

  expect(closest('SYNOD_DATADIR', known)).toBe('SYNOD_DATA_DIR')
  expect(closest('SYNOD_LISTEN_CLIENT_URL', known)).toBe('SYNOD_LISTEN_CLIENT_URLS')
  expect(closest('XYZZY_PLUGH_QUUX', known)).toBeUndefined()
})
