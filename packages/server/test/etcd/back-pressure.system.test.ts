import { setImmediate as nextTick } from 'node:timers/promises'
import { expect, onTestFinished, test, vi } from 'vitest'
import { connect } from 'synod/internal/grpc'
import type { GrpcChannel } from 'synod/internal/grpc'
import { putOf, rangeOf, sortOrders } from 'synod/internal/store'
import { ProtoWriter, writeRange, writeTxn, writeWatchCreate } from 'synod/internal/wire'
import { StoreDatabase } from '../../src/snapshots/store-database.ts'
import type { OneNode } from '../fixtures/one-node.ts'
import { startedNode } from '../fixtures/started-node.ts'

// Goal: a client that asks for much more than the memory budget gets all of it, in bounded memory. Method: a small
// budget, whose peak use is sampled in every tick. The third argument of `startedNode` sets it.

const budget = { connectionBytesMax: 200_000 }
const everything = rangeOf(Buffer.from('k'), { rangeEnd: Buffer.from('l') })

function encoded(write: (out: ProtoWriter) => void): Uint8Array {
  const out = new ProtoWriter()
  write(out)
  return out.finish()
}

function channelTo(node: OneNode): GrpcChannel {
  const channel = connect('127.0.0.1', node.port)
  onTestFinished(() => channel.close())
  return channel
}

/** The highest value that `sample` returns in any tick until the work is done. */
async function peakDuring(sample: () => number, work: Promise<unknown>): Promise<number> {
  const settled = work.then(() => true)
  let peak = 0
  for (;;) {
    peak = Math.max(peak, sample())
    // The next tick resolves to false, and the finished work to true.
    const isDone = await Promise.race([settled, nextTick(false)])
    if (isDone) return peak
  }
}

const range = encoded((out) => writeRange(out, everything))
const sorted = encoded((out) => writeRange(out, { ...everything, sortOrder: sortOrders.descend }))
const readTxn = encoded((out) => writeTxn(out, { type: 'txn', compare: [], success: [everything], failure: [] }))
const writingTxn = encoded((out) => {
  writeTxn(out, { type: 'txn', compare: [], success: [putOf(Buffer.from('a'), Buffer.of()), everything], failure: [] })
})

test.each([
  { what: 'ranges of large values', method: 'Range', request: range, keys: 3 },
  { what: 'ranges of many keys', method: 'Range', request: range, keys: 1100 },
  { what: 'sorted ranges', method: 'Range', request: sorted, keys: 1100 },
  { what: 'read-only transactions', method: 'Txn', request: readTxn, keys: 3 },
  { what: 'transactions that write', method: 'Txn', request: writingTxn, keys: 3 },
])('concurrent $what are built as the client reads, and a put overtakes them', async ({ method, request, keys }) => {
  const node = await startedNode({}, {}, budget)
  // However many keys there are, a response has 1.5 MB: several times the budget.
  const value = Buffer.alloc(Math.ceil(1_500_000 / keys))
  for (let i = 0; i < keys; i++) node.etcd.member.store.apply(putOf(Buffer.from(`k${i}`), value))
  const channel = channelTo(node)

  let received = 0
  const all = Array.from({ length: 8 }, async () => {
    const response = await channel.unary(`/etcdserverpb.KV/${method}`, request)
    expect(response.length).toBeGreaterThan(1_500_000)
    received++
  })
  const putOfKeyA = Uint8Array.of(0x0a, 1, 0x61)
  const receivedBeforePut = channel.unary('/etcdserverpb.KV/Put', putOfKeyA).then(() => received)

  // Count the responses that the member has built, but whose calls have not ended yet.
  const counts = node.grpc.counters.methods.find(({ path }) => path.endsWith(`KV/${method}`))
  const ok = 0
  const unread = (): number => (counts?.messagesSent ?? 0) - (counts?.handled[ok] ?? 0)
  const peakUnread = await peakDuring(unread, Promise.all(all))

  expect(peakUnread).toBe(1)
  // The put was sent after all eight reads, but has finished before half of them.
  expect(await receivedBeforePut).toBeLessThan(4)

  // Afterwards, no memory is reserved, no read holds old revisions, and nothing was logged as a problem.
  expect(node.budget.usedBytes).toBe(0)
  expect(node.etcd.member.store.log.pinned).toBe(false)
  expect(node.complaints).toEqual([])
})

test('a large event reaches every watch stream of a connection, a few at a time', async () => {
  const node = await startedNode({}, {}, budget)
  const channel = channelTo(node)
  const key = Buffer.from('k')
  const create = encoded((out) => {
    const flags = { progressNotify: false, prevKv: false, fragment: false }
    writeWatchCreate(out, { key, rangeEnd: Buffer.of(), startRevision: 0, watchId: 0n, filters: [], ...flags })
  })

  // Each promise resolves when its stream has received the large event.
  const events = Array.from({ length: 10 }, async () => {
    return new Promise((resolve, ended) => {
      const message = ({ length }: Uint8Array): void => (length > 1_400_000 ? resolve(length) : undefined)
      channel.stream('/etcdserverpb.Watch/Watch', { message, ended }).send(create)
    })
  })
  await expect.poll(() => node.etcd.watches.watches.count).toBe(10)

  node.etcd.member.store.apply(putOf(key, Buffer.alloc(1_400_000)))

  // The budget and one event, rather than ten events.
  expect(await peakDuring(() => node.budget.usedBytes, Promise.all(events))).toBeLessThan(1_700_000)
})

test('snapshot downloads beyond the limit wait for their turn', async () => {
  const node = await startedNode()
  const channel = channelTo(node)

  // Each download that is being served has its own database. None gets beyond preparing it for now.
  const prepare = vi.spyOn(StoreDatabase.prototype, 'prepare').mockReturnValue(false)
  onTestFinished(() => prepare.mockRestore())

  const all = Array.from({ length: 10 }, async () => {
    return new Promise((ended) => {
      channel.stream('/etcdserverpb.Maintenance/Snapshot', { message: () => {}, ended }).send(Buffer.of())
    })
  })

  // Once a later read has its response, all ten have arrived. The member serves four at a time.
  await channel.unary('/etcdserverpb.KV/Range', range)
  await nextTick()
  const openDatabases = new Set(prepare.mock.contexts)
  expect(openDatabases.size).toBe(4)

  prepare.mockRestore()

  // Each call ends without an error: `ended` receives undefined.
  expect(await Promise.all(all)).toEqual(Array.from({ length: 10 }))
  expect(node.etcd.member.store.log.pinned).toBe(false)
})

test('--max-concurrent-streams makes the client queue further calls', async () => {
  const node = await startedNode({ maxConcurrentStreams: 2 })
  const channel = channelTo(node)

  const all = Promise.all(Array.from({ length: 10 }, () => channel.unary('/etcdserverpb.KV/Range', range)))
  expect(await peakDuring(() => node.grpc.counters.streamsOpen, all)).toBeLessThanOrEqual(2)
})
