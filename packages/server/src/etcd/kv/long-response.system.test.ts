import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { ProtoWriter, writeRangeResult, writeTxnResult } from 'synod/internal/wire'
import { compareResults, compareTargets, putOf, rangeOf, sortOrders, sortTargets, Store } from 'synod/internal/store'
import type { Operation, RangeRequest, RequestOp, TxnRequest } from 'synod/internal/store'
import type { Unary } from 'synod/internal/grpc'
import { decode, encode } from '../../proto/codec.ts'
import { askHttp } from '../../../test/fixtures/ask-http.ts'
import { EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import { grpcCodes } from '../../../test/fixtures/grpc-codes.ts'
import { OneNode } from '../../../test/fixtures/one-node.ts'
import { leases, timeToLive } from '../lease/lease-service.ts'
import { status } from '../maintenance/maintenance-service.ts'
import { LongResponse } from './long-response.ts'
import { BulkWriteCall } from './kv-service.ts'

// A response with many keys would block the member if it were built at once. So it is built in steps, one per tick of
// the event loop, each of which encodes a part of it. Meanwhile, the response holds on to the old revisions that it
// needs.
//
// Goal: such a response is the same as one that is built at once, and releases those revisions when it ends. Method:
// keys are changed, deleted and compacted between the steps. A compaction makes old revisions obsolete, and
// `store.reclaim` frees them. It returns true if work remains. `store.log.mayReclaim(Infinity)` is true if nothing
// holds a revision.

interface RangeResponse {
  readonly header: { readonly revision: string }
  readonly kvs: readonly { readonly key: string; readonly value?: string }[]
  readonly count: string
  readonly more?: boolean
}

/** The number of keys with which each test begins. It is enough for a response to take several steps. */
const total = 3500
const base64 = (text: string): string => Buffer.from(text).toString('base64')
const everything = { key: base64('\0'), rangeEnd: base64('\0') }
const nameOf = (i: number): string => `key${String(i).padStart(5, '0')}`

let node: OneNode
let client: EtcdClient

beforeEach(async () => {
  node = await new OneNode({}).start()
  client = new EtcdClient(node.port)
  for (let i = 0; i < total; i++) node.etcd.member.store.apply(putOf(Buffer.from(nameOf(i)), Buffer.from(`${i}`)))
})
afterEach(async () => {
  client.close()
  await node.stop()
})

const rangeOfAll = (options: Partial<RangeRequest> = {}): RangeRequest =>
  rangeOf(Uint8Array.of(0), { rangeEnd: Uint8Array.of(0), ...options })
const txnOf = (...success: RequestOp[]): TxnRequest => ({ type: 'txn', compare: [], success, failure: [] })
const deletionOf = (from: number, to: number): RequestOp & Operation => ({
  type: 'deleteRange',
  key: Buffer.from(nameOf(from)),
  rangeEnd: Buffer.from(nameOf(to)),
  prevKv: true,
})
/** Gives the store a lease, a large value and a deletion. */
const extraWrites: readonly Operation[] = [
  { type: 'leaseGrant', id: 7n, ttlSeconds: 3600 },
  putOf(Buffer.from(nameOf(5)), new Uint8Array(100_000).fill(5), { lease: 7n }),
  deletionOf(100, 110),
]

/** The expected response in base64, from the codecs that take no steps. */
function encodeAtOnce(result: ReturnType<Store['apply' | 'range']>): string {
  const { responses } = node.etcd
  if (result.type === 'range') writeRangeResult(responses.begin(), result)
  else if (result.type === 'txn') writeTxnResult(responses.begin(), result)
  else expect.unreachable(result.type)
  return Buffer.from(responses.finish(Object(result).revision)).toString('base64')
}

/** A call that records its response in base64, or its error message. */
const callInto = (outcomes: string[]): Unary => ({
  path: '',
  peer: '',
  deadline: undefined,
  cancelled: false,
  metadata: () => undefined,
  respond: (message, tail = []) => void outcomes.push(Buffer.concat([message, ...tail]).toString('base64')),
  fail: (_, message) => void outcomes.push(message),
})

/** Starts a response, and changes and compacts the store in every tick until it is complete. Returns it in base64. */
async function respondDuringWrites(start: (call: Unary) => void): Promise<string> {
  const { store } = node.etcd.member
  const outcomes: string[] = []
  start(callInto(outcomes))
  expect(outcomes, 'the response takes several steps').toEqual([])

  for (let tick = 0; outcomes.length === 0; tick++) {
    // Overwrite every 500th key, delete more and more of the last keys, and insert a new one.
    for (let i = total - 1; i > 0; i -= 500) store.apply(putOf(Buffer.from(nameOf(i)), Buffer.from('later')))
    store.apply(deletionOf(3400 - 10 * tick, total))
    store.apply(putOf(Buffer.from(`key02999-${tick}`), Buffer.from('new')))
    store.apply({ type: 'compact', revision: store.revision, physical: true })
    store.reclaim(1000)
    await new Promise(setImmediate)
  }

  expect(store.reclaim(1000), 'the revisions are released').toBe(false)
  return outcomes.join()
}

// Comparisons that each scan all keys. They hold if no key was modified at revision `total + 3` or later. That is the
// store's revision when the request begins, so they would fail if they saw one of the later writes.
const modifiedBefore = { result: compareResults.less, target: compareTargets.modRevision, ...rangeOfAll() }
const compare = Array.from({ length: 4 }, () => ({
  ...modifiedBefore,
  operand: { field: 'modRevision', number: total + 3 } as const,
}))

test.each<[string, RangeRequest | TxnRequest]>([
  ['a plain range', rangeOfAll()],
  ['a range at a past revision', rangeOfAll({ revision: total, limit: 3000 })],
  ['a filtered range', rangeOfAll({ minModRevision: 50 })],
  ['a range in descending order', rangeOfAll({ sortOrder: sortOrders.descend, keysOnly: true })],
  ['the first values', rangeOfAll({ sortTarget: sortTargets.value, sortOrder: sortOrders.descend, limit: 900 })],
  [
    'a transaction',
    { ...txnOf(rangeOfAll({ limit: 3 }), txnOf(rangeOfAll(), txnOf()), rangeOf(Buffer.from(nameOf(3499)))), compare },
  ],
])('%s shows one revision, whatever is written and compacted meanwhile', async (_, request) => {
  const { etcd } = node
  const { store } = etcd.member
  for (const operation of extraWrites) store.apply(operation)
  const expected = encodeAtOnce(request.type === 'range' ? store.range(request) : store.read(request))

  const actual = await respondDuringWrites((call) => new LongResponse(etcd, call).read(request))

  // Compared as a boolean, because a diff of such long strings would be of no use.
  expect(actual === expected).toBe(true)
})

test('a range in a transaction sees the writes before it and none after it', async () => {
  const { etcd } = node
  // The twin has the same data, and runs the transaction at once.
  const twin = new Store()
  for (let i = 0; i < total; i++) twin.apply(putOf(Buffer.from(nameOf(i)), Buffer.from(`${i}`)))
  for (const store of [twin, etcd.member.store]) for (const operation of extraWrites) store.apply(operation)

  const put = putOf(Buffer.from(nameOf(3000)), Buffer.from('changed'), { prevKv: true })
  const counted = rangeOfAll({ countOnly: true })
  const txn = txnOf(
    rangeOfAll(),
    put,
    counted,
    rangeOfAll({ revision: twin.revision }),
    txnOf(deletionOf(0, 2000), counted),
    rangeOfAll(),
  )

  const actual = await respondDuringWrites((call) => {
    // Apply the transaction as the member would after its commit, and pass the result to the call that waits for it.
    const waiting = new BulkWriteCall(etcd, call)
    const keysMax = Infinity
    waiting.applied(etcd.member.store.beginFor(txn, keysMax, waiting.pairsMax, waiting) ?? expect.unreachable())
  })

  expect(actual === encodeAtOnce(twin.apply(txn))).toBe(true)
})

test('a limit larger than one part is honored', async () => {
  const response = Object(await client.call('KV/Range', { ...everything, limit: '2100' })) as RangeResponse
  expect([response.kvs.length, response.more, response.count]).toEqual([2100, true, String(total)])

  const most = Object(await client.call('KV/Range', { ...everything, limit: '3500' })) as RangeResponse
  expect([most.kvs.length, most.more ?? false]).toEqual([3500, false])
})

test.each([
  { what: 'in a later part', bytesMax: 60_000 },
  { what: 'in the first', bytesMax: 20_000 },
])('a response that becomes too large $what is refused, and its revisions can be reclaimed', async ({ bytesMax }) => {
  const { etcd } = node
  const { store } = etcd.member
  // Lower the size limit of responses.
  Object.assign(etcd.responses, { out: new ProtoWriter(bytesMax) })

  const error = {
    code: grpcCodes.resourceExhausted,
    message: expect.stringContaining('trying to send message larger than max'),
  }
  expect(await client.call('KV/Range', everything)).toEqual({ error })
  expect(store.log.mayReclaim(Infinity)).toBe(true)
})

test('a range that names a target and no order is sorted as a whole', async () => {
  // Rewrite the first key, so that it comes last when the keys are sorted by their modification.
  node.etcd.member.store.apply(putOf(Buffer.from(nameOf(0)), Buffer.from('later')))

  const { kvs } = Object(await client.call('KV/Range', { ...everything, sortTarget: 'MOD' })) as RangeResponse
  expect([kvs.length, kvs.at(-1)?.key]).toEqual([total, base64(nameOf(0))])
})

test('a long deletion returns all that it deleted, in parts', async () => {
  const { store } = node.etcd.member
  const { kvs } = Object(await client.call('KV/Range', everything)) as RangeResponse

  const response = await client.call('KV/DeleteRange', { ...everything, prevKv: true })

  expect(response).toMatchObject({ header: { revision: String(store.revision) }, deleted: String(total), prevKvs: kvs })
  expect(store.log.mayReclaim(Infinity)).toBe(true)
})

test('a write whose response is too large is not reported as rejected', async () => {
  const { etcd } = node
  // Lower the limits on a response's bytes and key-value pairs, so that neither response below can be sent.
  Object.assign(etcd.responses, { out: new ProtoWriter(40_000), pairsMax: 10 })
  const success = [{ requestPut: { key: base64('a') } }, { requestRange: { ...everything, sortOrder: 'DESCEND' } }]

  for (const [path, request] of [
    ['txn', { success }],
    ['deleterange', { ...everything, prevKv: true }],
  ] as const) {
    const response = await askHttp(node.port, 'POST', `/v3/kv/${path}`, JSON.stringify(request))
    expect([JSON.parse(response.text).code, response.headers['synod-outcome']]).toEqual([grpcCodes.internal, 'unknown'])
  }

  // The deletion has been applied all the same.
  expect([etcd.member.store.tree.count, etcd.member.store.log.mayReclaim(Infinity)]).toEqual([0, true])
})

test('the keys of a large lease are listed in order, as they were when the request ran', async () => {
  const { store } = node.etcd.member
  const names = Array.from({ length: total }, (_, i) => nameOf(i))
  await client.call('Lease/LeaseGrant', { ID: '7', TTL: '3600' })
  // The first query waits until the leader has taken over the leases.
  await client.call('Lease/LeaseTimeToLive', { ID: '7' })
  for (const name of names.toReversed()) store.apply(putOf(Buffer.from(name), Buffer.from(''), { lease: 7n }))

  // Let the request's linearizable read complete at once, so that the request runs before the first write.
  vi.spyOn(node.etcd.member.replica, 'read').mockImplementation((read) => read.readable())
  const request = encode('LeaseTimeToLiveRequest', { id: 7n, keys: true })
  const response = Buffer.from(await respondDuringWrites((call) => timeToLive(node.etcd, call, request)), 'base64')

  const { keys, id, grantedTTL } = decode('LeaseTimeToLiveResponse', response)
  expect([id, grantedTTL]).toEqual([7n, 3600])
  expect(keys.map((key) => Buffer.from(key).toString())).toEqual(names)
})

test('many leases are listed in steps, in the order of their expiry', async () => {
  const ids = Array.from({ length: 9000 }, (_, i) => BigInt(i + 1))
  // A higher ID gets a shorter TTL.
  for (const id of ids) node.etcd.member.store.apply({ type: 'leaseGrant', id, ttlSeconds: 100_000 - 10 * Number(id) })

  const response = Buffer.from(
    await respondDuringWrites((call) => leases(node.etcd, call, new Uint8Array(0))),
    'base64',
  )
  expect(decode('LeaseLeasesResponse', response).leases.map(({ id }) => id)).toEqual(ids.toReversed())
})

test('the first status after a large compaction measures the store in steps', async () => {
  const { store } = node.etcd.member
  store.apply(putOf(Buffer.from('hot'), Buffer.from('x')))
  const before = store.sizeInUseBytes
  // After the compaction, only the last of these writes counts, so the size in use is the same as before.
  for (let i = 0; i < 70_000; i++) store.apply(putOf(Buffer.from('hot'), Buffer.from('x')))
  store.apply({ type: 'compact', revision: store.revision, physical: false })

  const responses: string[] = []
  status(node.etcd, callInto(responses), new Uint8Array(0))
  expect(responses).toEqual([])

  while (responses.length === 0) {
    store.reclaim(5)
    await new Promise(setImmediate)
  }

  expect(decode('StatusResponse', Buffer.from(responses.join(), 'base64')).dbSizeInUse).toBe(before)
})
