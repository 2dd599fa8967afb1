import fc from 'fast-check'
import { expect, test } from 'vitest'
import type { RangeRequest, RangeResponse } from '../api.ts'
import { allowsWrite } from '../permissions.ts'
import { readableKeys } from './readable-keys.ts'

const keys = ['\0', 'a', 'a\0', 'ab', 'b', 'c', '\xff', '\xff\xff'].map((key) => btoa(key))

const covers = (range: Pick<RangeRequest, 'key' | 'range_end'>, key: string): boolean =>
  allowsWrite({ ...range, permType: 'WRITE' }, key)

/** Answers like a member that has these keys. */
function responseFrom(stored: readonly string[], request: RangeRequest): RangeResponse {
  const found = stored.filter((key) => covers(request, key))
  const kvs = found
    .slice(0, request.limit)
    .map((key) => ({ key, mod_revision: '1', create_revision: '1', version: '1' }))
  return { kvs, more: kvs.length < found.length, count: String(found.length) }
}

test('reading the granted parts gives the same response as a store without the other keys', async () => {
  const store = { range: async (request: RangeRequest) => responseFrom(keys, request) }
  const ranges = fc.record({ key: fc.constantFrom(...keys), range_end: fc.constantFrom('', ...keys) })

  await fc.assert(
    fc.asyncProperty(
      fc.array(ranges, { maxLength: 4 }),
      ranges,
      fc.integer({ min: 1, max: 9 }),
      async (granted, range, limit) => {
        const request = { ...range, limit }
        const readable = keys.filter((key) => granted.some((permission) => covers(permission, key)))

        expect(await readableKeys(store, granted).range(request)).toEqual(responseFrom(readable, request))
      },
    ),
    { numRuns: 500 },
  )
})
