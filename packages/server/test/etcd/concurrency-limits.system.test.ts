import { setImmediate as nextTick } from 'node:timers/promises'
import { expect, onTestFinished, test, vi } from 'vitest'
import { StoreDatabase } from '../../src/snapshots/store-database.ts'
import { channelTo, encodedRange, peakDuring } from '../fixtures/etcd/concurrent-calls.ts'
import { startedNode } from '../fixtures/started-node.ts'

// Goal: calls beyond a limit on concurrency wait for their turn, and then succeed. Method: ten calls at once on one
// connection. `peakDuring(sample, work)` returns the highest sample in any tick until the work is done.

test('snapshot downloads beyond the limit wait for their turn', async () => {
  const node = await startedNode()
  const channel = channelTo(node)

  // Each download that is being served has its own database. None gets beyond preparing it for now.
  const prepare = vi.spyOn(StoreDatabase.prototype, 'prepare').mockReturnValue(false)
  onTestFinished(() => prepare.mockRestore())

  const downloads = Array.from({ length: 10 }, async () => {
    return new Promise((ended) => {
      channel.stream('/etcdserverpb.Maintenance/Snapshot', { message: () => {}, ended }).send(Buffer.of())
    })
  })

  // Once a later read has its response, all ten have arrived. The member serves four at a time.
  await channel.unary('/etcdserverpb.KV/Range', encodedRange)
  await nextTick()
  const openDatabases = new Set(prepare.mock.contexts)
  expect(openDatabases.size).toBe(4)

  prepare.mockRestore()

  const errors = await Promise.all(downloads)
  expect(errors.filter((error) => error !== undefined)).toEqual([])
  // No download holds old revisions any more.
  expect(node.etcd.member.store.log.pinned).toBe(false)
})

test('--max-concurrent-streams makes the client queue further calls', async () => {
  const node = await startedNode({ maxConcurrentStreams: 2 })
  const channel = channelTo(node)

  const calls = Promise.all(Array.from({ length: 10 }, () => channel.unary('/etcdserverpb.KV/Range', encodedRange)))
  const peakStreams = await peakDuring(() => node.grpc.counters.streamsOpen, calls)

  expect(peakStreams).toBeLessThanOrEqual(2)
})
