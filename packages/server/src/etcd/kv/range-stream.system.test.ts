import { expect, onTestFinished, test } from 'vitest'
import { putOf } from 'synod/internal/store'
import { Ended, EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import { grpcCodes } from '../../../test/fixtures/grpc-codes.ts'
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

const base64 = (value: string): string => Buffer.from(value).toString('base64')
const all = { key: base64('k'), rangeEnd: base64('l') }

/** Writes `count` keys with values of `bytes` bytes. */
function fill({ etcd }: OneNode, { count, bytes = 10 }: { count: number; bytes?: number }): void {
  for (let i = 0; i < count; i++) {
    etcd.member.store.apply(putOf(Buffer.from(`k${String(i).padStart(6, '0')}`), Buffer.alloc(bytes, i)))
  }
}

function connected(node: OneNode): EtcdClient {
  const client = new EtcdClient(node.port)
  onTestFinished(() => client.close())
  return client
}

/** Returns the stream's responses, followed by its status. Calls `between` after each response. */
async function streamRange(client: EtcdClient, request: Json, between = (): void => {}): Promise<(Range | Ended)[]> {
  const stream = client.stream('KV/RangeStream')
  stream.send(request)

  const responses: (Range | Ended)[] = []
  for (let next = await stream.next(); next !== undefined; next = await stream.next()) {
    responses.push(next instanceof Ended ? next : (Object(next) as { rangeResponse: Range }).rangeResponse)
    if (next instanceof Ended) break
    between()
  }
  return responses
}

test.each([
  { what: 'all keys', options: {} },
  { what: 'a limit below the number of keys', options: { limit: '9000' } },
  { what: 'a limit equal to the number of keys', options: { limit: '10000' } },
  { what: 'keys without values', options: { keysOnly: true } },
  { what: 'only the count', options: { countOnly: true } },
  { what: 'an earlier revision', options: { revision: '5000' } },
  { what: 'a serializable read', options: { serializable: true } },
  { what: 'the lowest values', options: { sortTarget: 'VALUE', limit: '100' } },
  { what: 'one key', options: { rangeEnd: '' } },
])('$what: the merged parts equal the range', async ({ options }) => {
  const node = await startedNode()
  fill(node, { count: 10_000 })
  const client = connected(node)
  const request = { ...all, ...options }

  const whole = await client.call('KV/Range', request)
  const responses = await streamRange(client, request)

  expect(responses.pop()).toMatchObject({ code: grpcCodes.ok })

  const parts = responses as Range[]
  const last = parts.at(-1)
  // Only the last part has the header, `more` and `count`.
  expect(parts.slice(0, -1).every((part) => Object.keys(part).join() === 'kvs')).toBe(true)
  const kvs = parts.flatMap((part) => part.kvs ?? [])
  expect({ ...last, ...(kvs.length > 0 ? { kvs } : {}) }).toEqual(whole)
})

test('writes and a slow client do not affect the result, and large values produce many responses', async () => {
  const node = await startedNode()
  fill(node, { count: 40, bytes: 400_000 })
  const client = connected(node)

  // After each response, overwrite every key with a short value.
  const responses = await streamRange(client, all, () => fill(node, { count: 40, bytes: 5 }))

  expect(responses.pop()).toMatchObject({ code: grpcCodes.ok })
  expect(responses.length).toBeGreaterThan(10)
  const kvs = (responses as Range[]).flatMap((part) => part.kvs ?? [])
  expect(kvs).toHaveLength(40)
  // An empty store has revision 1, so 41 is the revision after the first 40 puts.
  expect(responses.at(-1)).toMatchObject({ header: { revision: '41' }, count: '40' })
  const base64LengthOfOldValue = 533_336
  expect(kvs.every((kv) => (kv as { value?: string }).value?.length === base64LengthOfOldValue)).toBe(true)
})

// A stream can continue only in the order of the keys. Another order works only if the range fits in one response.
test('a sorted range that needs several responses is refused before any is sent', async () => {
  const node = await startedNode()
  fill(node, { count: 5, bytes: 400_000 })

  expect(await streamRange(connected(node), { ...all, sortTarget: 'MOD' })).toMatchObject([
    { code: grpcCodes.unimplemented },
  ])
})

test.each([
  { options: { sortOrder: 'DESCEND' }, code: grpcCodes.unimplemented },
  { options: { sortTarget: 'MOD', sortOrder: 'ASCEND' }, code: grpcCodes.unimplemented },
  { options: { maxModRevision: '7' }, code: grpcCodes.unimplemented },
  { options: { key: '' }, code: grpcCodes.invalidArgument },
  // The empty store has not reached this revision.
  { options: { revision: '100' }, code: grpcCodes.outOfRange },
])('$options is refused with code $code', async ({ options, code }) => {
  const client = connected(await startedNode())
  expect(await streamRange(client, { ...all, ...options })).toMatchObject([{ code }])
})
