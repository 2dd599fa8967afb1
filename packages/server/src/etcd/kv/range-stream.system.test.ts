import { expect, onTestFinished, test } from 'vitest'
import { putOf } from 'synod/internal/store'
import { Ended, EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import { grpcCodes } from '../../../test/fixtures/grpc-codes.ts'
import type { OneNode } from '../../../test/fixtures/one-node.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'
import type { Json } from '../../../test/conformance/transcript.ts'

// Goal: a streamed range equals KV/Range's, despite concurrent writes. Method: both are called over a real connection,
// and the parts are merged as etcd's .proto file specifies.

type Range = {
  readonly header?: Json
  readonly kvs?: readonly { readonly key: string; readonly value?: string }[]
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

/** Reads a stream to its end. Returns its responses and its final status. Calls `afterPart` after each response. */
async function streamRange(
  client: EtcdClient,
  request: Json,
  afterPart = (): void => {},
): Promise<{ parts: Range[]; code: number }> {
  const stream = client.stream('KV/RangeStream')
  stream.send(request)

  const parts: Range[] = []
  for (;;) {
    const next = await stream.next()
    if (next instanceof Ended) return { parts, code: next.code }
    parts.push((next as { rangeResponse: Range }).rangeResponse)
    afterPart()
  }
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
  const { parts, code } = await streamRange(client, request)

  expect(code).toBe(grpcCodes.ok)
  // Only the last part has the header, `more` and `count`.
  for (const part of parts.slice(0, -1)) expect(Object.keys(part)).toEqual(['kvs'])

  // The client leaves an empty list out of a response.
  const kvs = parts.flatMap((part) => part.kvs ?? [])
  const merged = { ...parts.at(-1), kvs: kvs.length > 0 ? kvs : undefined }
  expect(merged).toEqual(whole)
})

test('writes and a slow client do not affect the result, and large values produce many responses', async () => {
  const node = await startedNode()
  fill(node, { count: 40, bytes: 400_000 })
  const client = connected(node)

  const overwriteWithShortValues = (): void => fill(node, { count: 40, bytes: 5 })
  const { parts, code } = await streamRange(client, all, overwriteWithShortValues)

  expect(code).toBe(grpcCodes.ok)
  expect(parts.length).toBeGreaterThan(10)
  // An empty store has revision 1, so 41 is the revision after the first 40 puts.
  expect(parts.at(-1)).toMatchObject({ header: { revision: '41' }, count: '40' })

  // All 40 keys still have their long values.
  const kvs = parts.flatMap((part) => part.kvs ?? [])
  expect(kvs).toHaveLength(40)
  for (const { value = '' } of kvs) expect(Buffer.byteLength(value, 'base64')).toBe(400_000)
})

// A stream can continue only in the order of the keys. Another order works only if the range fits in one response.
test('a sorted range that needs several responses is refused before any is sent', async () => {
  const node = await startedNode()
  fill(node, { count: 5, bytes: 400_000 })

  const outcome = await streamRange(connected(node), { ...all, sortTarget: 'MOD' })

  expect(outcome).toEqual({ parts: [], code: grpcCodes.unimplemented })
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
  expect(await streamRange(client, { ...all, ...options })).toEqual({ parts: [], code })
})
