import { expect, onTestFinished, test } from 'vitest'
import { putOf } from 'synod/internal/store'
import { Ended, EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import type { OneNode } from '../../../test/fixtures/one-node.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'
import type { Json } from '../../../test/conformance/transcript.ts'

// Goal: a streamed range equals KV/Range's, despite concurrent writes. Method: both are called over a real connection,
// and the parts are merged as etcd's .proto file specifies.

interface Range {
  readonly header?: object
  readonly kvs?: readonly { readonly key: string }[]
  readonly more?: boolean
  readonly count?: string
}

const text = (value: string): string => Buffer.from(value).toString('base64')
const all = { key: text('k'), rangeEnd: text('l') }

function fill({ etcd }: OneNode, count: number, bytes = 10): void {
  for (let i = 0; i < count; i++) {
    etcd.member.store.apply(putOf(Buffer.from(`k${String(i).padStart(6, '0')}`), Buffer.alloc(bytes, i)))
  }
}

function connected(node: OneNode): EtcdClient {
  const client = new EtcdClient(node.port)
  onTestFinished(() => client.close())
  return client
}

async function parts(client: EtcdClient, request: Json, between = (): void => {}): Promise<(Range | Ended)[]> {
  const stream = client.stream('KV/RangeStream')
  stream.send(request)
  const heard: (Range | Ended)[] = []
  for (let next = await stream.next(); next !== undefined; next = await stream.next()) {
    heard.push(next instanceof Ended ? next : (Object(next) as { rangeResponse: Range }).rangeResponse)
    if (next instanceof Ended) break
    between()
  }
  return heard
}

test.each([
  { what: 'all', options: {} },
  { what: 'some', options: { limit: '9000' } },
  { what: 'as many as there are', options: { limit: '10000' } },
  { what: 'the names', options: { keysOnly: true } },
  { what: 'the number', options: { countOnly: true } },
  { what: 'an earlier revision', options: { revision: '5000' } },
  { what: 'this state', options: { serializable: true } },
  { what: 'the lowest values', options: { sortTarget: 'VALUE', limit: '100' } },
  { what: 'one key', options: { rangeEnd: '' } },
])('$what: the merged parts equal the range', async ({ options }) => {
  const node = await startedNode()
  fill(node, 10_000)
  const client = connected(node)
  const request = { ...all, ...options }
  const whole = await client.call('KV/Range', request)
  const heard = await parts(client, request)
  expect(heard.pop()).toMatchObject({ code: 0 })
  const chunks = heard as Range[]
  const last = chunks.at(-1)
  expect(chunks.slice(0, -1).every((one) => Object.keys(one).join() === 'kvs')).toBe(true)
  const kvs = chunks.flatMap((one) => one.kvs ?? [])
  expect({ ...last, ...(kvs.length > 0 ? { kvs } : {}) }).toEqual(whole)
})

test('writes and a slow client do not affect the result, and large values produce many responses', async () => {
  const node = await startedNode()
  fill(node, 40, 400_000)
  const client = connected(node)
  const heard = await parts(client, all, () => fill(node, 40, 5))
  expect(heard.pop()).toMatchObject({ code: 0 })
  expect(heard.length).toBeGreaterThan(10)
  const kvs = (heard as Range[]).flatMap((one) => one.kvs ?? [])
  expect(kvs).toHaveLength(40)
  expect(heard.at(-1)).toMatchObject({ header: { revision: '41' }, count: '40' })
  expect(kvs.every((kv) => (kv as { value?: string }).value?.length === 533_336)).toBe(true)
})

test('a sorted range that needs several responses is refused before any is sent', async () => {
  const node = await startedNode()
  fill(node, 5, 400_000)
  expect(await parts(connected(node), { ...all, sortTarget: 'MOD' })).toMatchObject([{ code: 12 }])
})

test.each([
  { options: { sortOrder: 'DESCEND' }, code: 12 },
  { options: { sortTarget: 'MOD', sortOrder: 'ASCEND' }, code: 12 },
  { options: { maxModRevision: '7' }, code: 12 },
  { options: { key: '' }, code: 3 },
  { options: { revision: '100' }, code: 11 },
])('$options is refused with code $code', async ({ options, code }) => {
  const client = connected(await startedNode())
  expect(await parts(client, { ...all, ...options })).toMatchObject([{ code }])
})
