import { expect, test } from 'vitest'
import { putOf, sortOrders } from 'synod/internal/store'
import { writeRange, writeTxn, writeWatchCreate } from 'synod/internal/wire'
import { channelTo, encoded, encodedRange, everything, peakDuring } from '../fixtures/etcd/concurrent-calls.ts'
import { grpcCodes } from '../fixtures/grpc-codes.ts'
import type { OneNode } from '../fixtures/one-node.ts'
import { startedNode } from '../fixtures/started-node.ts'

// Goal: a client that asks for much more than the memory budget gets all of it, in bounded memory. Method: a small
// budget. `peakDuring(sample, work)` returns the highest sample in any tick until the work is done.

/** Starts a member that may hold 200 kB in memory for each connection. */
async function startWithSmallBudget(): Promise<OneNode> {
  const flags = {}
  const httpLimits = {}
  return startedNode(flags, httpLimits, { connectionBytesMax: 200_000 })
}

const sorted = encoded((out) => writeRange(out, { ...everything, sortOrder: sortOrders.descend }))
const readTxn = encoded((out) => writeTxn(out, { type: 'txn', compare: [], success: [everything], failure: [] }))
const writingTxn = encoded((out) => {
  writeTxn(out, { type: 'txn', compare: [], success: [putOf(Buffer.from('a'), Buffer.of()), everything], failure: [] })
})

test.each([
  { what: 'ranges of large values', method: 'Range', request: encodedRange, keys: 3 },
  { what: 'ranges of many keys', method: 'Range', request: encodedRange, keys: 1100 },
  { what: 'sorted ranges', method: 'Range', request: sorted, keys: 1100 },
  { what: 'read-only transactions', method: 'Txn', request: readTxn, keys: 3 },
  { what: 'transactions that write', method: 'Txn', request: writingTxn, keys: 3 },
])('concurrent $what are built as the client reads, and a put overtakes them', async ({ method, request, keys }) => {
  const node = await startWithSmallBudget()
  // However many keys there are, a response has 1.5 MB: several times the budget.
  const value = Buffer.alloc(Math.ceil(1_500_000 / keys))
  for (let i = 0; i < keys; i++) node.etcd.member.store.apply(putOf(Buffer.from(`k${i}`), value))
  const channel = channelTo(node)

  let received = 0
  const reads = Array.from({ length: 8 }, async () => {
    const response = await channel.unary(`/etcdserverpb.KV/${method}`, request)
    expect(response.length).toBeGreaterThan(1_500_000)
    received++
  })
  // A PutRequest in protobuf: the tag of the field `key`, the length 1, and "a".
  const putOfKeyA = Uint8Array.of(0x0a, 1, 0x61)
  const receivedBeforePut = channel.unary('/etcdserverpb.KV/Put', putOfKeyA).then(() => received)

  // The member builds a response only when the previous one has been read, so there is never more than one in memory.
  const counts = node.grpc.counters.methods.find(({ path }) => path.endsWith(`KV/${method}`))
  const responsesBuilt = (): number => counts?.messagesSent ?? 0
  const callsEnded = (): number => counts?.handled[grpcCodes.ok] ?? 0
  const peakUnread = await peakDuring(() => responsesBuilt() - callsEnded(), Promise.all(reads))
  expect(peakUnread).toBe(1)

  // The put was sent after all eight reads, but has finished before half of them.
  expect(await receivedBeforePut).toBeLessThan(4)

  // Afterwards, no memory is reserved, no read holds old revisions, and nothing was logged as a problem.
  expect(node.budget.usedBytes).toBe(0)
  expect(node.etcd.member.store.log.pinned).toBe(false)
  expect(node.complaints).toEqual([])
})

test('a large event reaches every watch stream of a connection, a few at a time', async () => {
  const node = await startWithSmallBudget()
  const channel = channelTo(node)
  const key = Buffer.from('k')
  const eventBytes = 1_400_000
  const create = encoded((out) => {
    const flags = { progressNotify: false, prevKv: false, fragment: false }
    writeWatchCreate(out, { key, rangeEnd: Buffer.of(), startRevision: 0, watchId: 0n, filters: [], ...flags })
  })

  // Each promise resolves when its stream has received the large event.
  const events = Array.from({ length: 10 }, async () => {
    return new Promise((resolve, ended) => {
      const message = ({ length }: Uint8Array): void => {
        if (length > eventBytes) resolve(length)
      }
      channel.stream('/etcdserverpb.Watch/Watch', { message, ended }).send(create)
    })
  })
  await expect.poll(() => node.etcd.watches.watches.count).toBe(10)

  node.etcd.member.store.apply(putOf(key, Buffer.alloc(eventBytes)))

  const peakBytes = await peakDuring(() => node.budget.usedBytes, Promise.all(events))
  // The budget and one event, rather than ten events.
  expect(peakBytes).toBeLessThan(1_700_000)
})
