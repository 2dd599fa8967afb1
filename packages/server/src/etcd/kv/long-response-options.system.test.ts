import { expect, test } from 'vitest'
import { putOf } from 'synod/internal/store'
import {
  allKeys,
  holdsNoRevision,
  keyCount,
  keyName,
  startNodeWithManyKeys,
} from '../../../test/fixtures/kv/many-keys.ts'

// A response with many keys is built in steps. The request's limit, sort order and `prevKv` apply to the whole
// response, and not to each step. The store has 3,500 keys (`keyCount`), which is enough for several steps.

type RangeResponse = {
  readonly kvs: readonly { readonly key: string; readonly value?: string }[]
  readonly count: string
  readonly more?: boolean
}

test('a limit that takes several steps to reach is honored', async () => {
  const { client } = await startNodeWithManyKeys()
  const some = (await client.call('KV/Range', { ...allKeys, limit: '2100' })) as RangeResponse
  expect(some.kvs).toHaveLength(2100)
  expect(some.more).toBe(true)
  expect(some.count).toBe(String(keyCount))

  const all = (await client.call('KV/Range', { ...allKeys, limit: String(keyCount) })) as RangeResponse
  expect(all.kvs).toHaveLength(keyCount)
  expect(all.more).toBeFalsy()
})

test('a range with a sort target but no sort order is sorted as a whole, in ascending order', async () => {
  const { store, client } = await startNodeWithManyKeys()
  // Rewrite the first key, so that it comes last when the keys are sorted by their modification.
  store.apply(putOf(Buffer.from(keyName(0)), Buffer.from('later')))

  const { kvs } = (await client.call('KV/Range', { ...allKeys, sortTarget: 'MOD' })) as RangeResponse
  expect(kvs).toHaveLength(keyCount)
  expect(kvs.at(-1)?.key).toBe(btoa(keyName(0)))
})

test('a deletion of many keys returns all of them, and then lets their revisions be freed', async () => {
  const { store, client } = await startNodeWithManyKeys()
  const { kvs } = (await client.call('KV/Range', allKeys)) as RangeResponse

  const response = await client.call('KV/DeleteRange', { ...allKeys, prevKv: true })

  expect(response).toMatchObject({
    header: { revision: String(store.revision) },
    deleted: String(keyCount),
    prevKvs: kvs,
  })
  // While the response is built, it keeps the deleted values from being freed. That must have ended.
  expect(holdsNoRevision(store)).toBe(true)
})
