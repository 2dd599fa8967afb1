import { expect, onTestFinished, test } from 'vitest'
import { putOf } from 'synod/internal/store'
import { EtcdClient } from '../fixtures/etcd-client.ts'
import { RealNode } from '../fixtures/real-node.ts'
import { startedNode } from '../fixtures/started-node.ts'

// Goal: a client that pages through keys gets the total count and misses none (etcd#13056, #11990, kine#271). Method:
// 2,000 keys, read in pages at one revision while others are added and deleted.

const keyAt = (i: number): string => `key${String(i).padStart(5, '0')}`
/** The end of the range of all keys that begin with "key". */
const afterAllKeys = btoa('kez')

interface Page {
  readonly kvs?: readonly { readonly key: string }[]
  readonly count: string
  readonly more?: boolean
}

test('with a limit, the count covers the whole range, and no key is repeated or missing', async () => {
  const node = await new RealNode().start()
  onTestFinished(() => node.stop())
  const client = new EtcdClient(node.port)
  onTestFinished(() => client.close())

  const put = async (key: string): Promise<unknown> => client.call('KV/Put', { key: btoa(key), value: btoa('v') })
  const page = async (request: object): Promise<Page> => {
    const range = { rangeEnd: afterAllKeys, ...request }
    const response: unknown = await client.call('KV/Range', range)
    return response as Page
  }

  // Put 2,000 keys, 100 at a time, and note the revision at which all pages are read.
  for (let i = 0; i < 2000; i += 100) await Promise.all(Array.from({ length: 100 }, async (_, j) => put(keyAt(i + j))))
  const { header } = (await client.call('KV/Range', { key: btoa('key') })) as { header: { revision: string } }
  const { revision } = header

  expect(await page({ key: btoa('key'), limit: '1' })).toMatchObject({ count: '2000', more: true })

  const seen: string[] = []
  let from: string | undefined = 'key'
  while (from !== undefined) {
    const { kvs = [], count, more } = await page({ key: btoa(from), limit: '500', revision, keysOnly: true })
    expect(count).toBe(String(2000 - seen.length))
    seen.push(...kvs.map(({ key }) => atob(key)))
    // The next page begins at the smallest key after the last one seen.
    from = more === true ? `${seen.at(-1)}\0` : undefined

    // Change keys before and after the current page. The pages must not show that.
    await Promise.all([0, 700, 1400, 1990].map(async (i) => put(`${keyAt(i)}x${seen.length}`)))
    await client.call('KV/DeleteRange', { key: btoa(keyAt(1900)), rangeEnd: btoa(keyAt(1950)) })
  }

  expect(seen).toEqual(Array.from({ length: 2000 }, (_, i) => keyAt(i)))
})

test('a one-key page among 100,000 keys has the total count', async () => {
  const node = await startedNode()
  for (let i = 100_000; i < 200_000; i++) node.etcd.member.store.apply(putOf(Buffer.from(`key${i}`), new Uint8Array(0)))
  const client = new EtcdClient(node.port)
  onTestFinished(() => client.close())

  const page = await client.call('KV/Range', { key: btoa('key'), rangeEnd: afterAllKeys, limit: '1' })
  expect(page).toMatchObject({ count: '100000', more: true, kvs: [{ key: btoa('key100000') }] })
})
