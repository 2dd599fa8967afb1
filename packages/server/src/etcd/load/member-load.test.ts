import { expect, test } from 'vitest'
import { keyBytes, keyText, putOf, Store } from 'synod/internal/store'
import { countStored } from './member-load.ts'

// The load report lists the stored keys and their bytes by prefix. The bytes include both names and values.

test('stored keys are counted once each, in steps, without old values and deleted keys', () => {
  const store = new Store()
  const put = (key: string, size: number): unknown => store.apply(putOf(keyBytes(key), new Uint8Array(size)))

  // 5,000 keys under a/, each with a name of 7 bytes and a value of 3.
  for (let i = 10_000; i < 15_000; i++) put(`a/${i}`, 3)
  // b/x is overwritten with a shorter value, and c/x is deleted.
  for (const key of ['b/x', 'c/x']) put(key, 500)
  put('b/x', 97)
  store.apply({ type: 'deleteRange', key: keyBytes('c/x'), rangeEnd: keyBytes(''), prevKv: false })

  // A step counts 1,024 keys, so the fifth is the last.
  const steps = countStored({ store })
  for (let i = 0; i < 4; i++) expect(steps.next().done).toBe(false)

  const { stored } = steps.next().value ?? {}
  const rows = stored?.map(({ prefix, keys, bytes }) => ({ prefix: prefix && keyText(prefix), keys, bytes }))
  expect(rows).toEqual([
    { prefix: 'a/', keys: 5000, bytes: 5000 * (7 + 3) },
    { prefix: 'b/', keys: 1, bytes: 'b/x'.length + 97 },
  ])
})
