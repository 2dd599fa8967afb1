import { expect, onTestFinished, test } from 'vitest'
import { EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import { putRequest, settle, SlowCall, watchAll } from '../../../test/fixtures/etcd/watch-streams.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'
import { WatchStream } from './watch-stream.ts'

// A member buffers nothing for a client that does not read its watch stream. `SlowCall` stands in for the connection,
// and records the responses. While `isFull` is set, it reports after each that the client is not reading.
// `stream.writable()` reports that it reads again, and `settle` lets the member deliver what it can. `call.isPaused`
// says that the member has stopped reading the client's requests.

/** An encoded `WatchRequest` whose field 3, the progress request, is empty. */
const progressRequest = Uint8Array.of(0x1a, 0)

test('a client that does not read gets only one more response, and misses no event', async () => {
  const node = await startedNode()
  const client = new EtcdClient(node.port)
  onTestFinished(() => client.close())
  const call = new SlowCall()
  const stream = new WatchStream(node.etcd, call)
  watchAll(stream)

  call.isFull = true
  for (let i = 0; i < 60; i++) await client.call('KV/Put', putRequest(`${i}`, 'x'.repeat(60_000)))
  await settle()
  // Only the first value has been sent, and the other 59 are not buffered.
  expect(call.bytes).toBeLessThan(70_000)
  expect(call.isPaused).toBe(true)
  expect(node.etcd.watches.watches.pendingEvents).toBe(0)

  // The client reads one response at a time. Each has about 1 MiB of events.
  for (let reads = 0; reads < 10; reads++) {
    const before = call.bytes
    stream.writable()
    await settle()
    expect(call.bytes - before).toBeLessThan(1_200_000)
  }

  // A new store has revision 1, so the first put has revision 2.
  const revisions = call.sent.flatMap(({ events }) => events.map(({ kv }) => kv.modRevision))
  expect(revisions).toEqual(Array.from({ length: 60 }, (_, i) => i + 2))
  // The events were batched: 60 values of 60 kB need only a few responses of 1 MiB.
  expect(call.sent.length).toBeLessThan(10)

  // Cancelling the stream removes its watch.
  stream.cancelled()
  expect(node.etcd.watches.watches.count).toBe(0)
})

test('a client that does not read has its requests paused, and gets its progress response last', async () => {
  const node = await startedNode()
  const call = new SlowCall()
  call.isFull = true
  const stream = new WatchStream(node.etcd, call)
  await settle()

  watchAll(stream)
  for (let i = 0; i < 100; i++) stream.message(progressRequest)
  await settle()
  // Only the confirmation of the watch has been sent.
  expect(call.sent).toHaveLength(1)
  expect(call.isPaused).toBe(true)

  call.isFull = false
  stream.writable()
  stream.message(progressRequest)
  await settle()
  // The confirmation of watch 0, and then one response for all progress requests. A progress response has watch ID -1.
  expect(call.sent.map(({ watchId }) => watchId)).toEqual([0n, -1n])
  stream.cancelled()
})
