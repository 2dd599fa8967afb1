import { expect, onTestFinished, test } from 'vitest'
import { putOf } from 'synod/internal/store'
import { ProtoWriter } from 'synod/internal/wire'
import type { WatchCreate } from 'synod/internal/wire'
import { settle, SlowCall, watchAll } from '../../../test/fixtures/etcd/watch-streams.ts'
import type { OneNode } from '../../../test/fixtures/one-node.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'
import { WatchStream } from './watch-stream.ts'

// A revision with many events is encoded in steps, and still reaches the client whole and once. `watches.work()` does
// one step, and `settle` lets all steps run. `SlowCall` stands in for the connection, and records the responses in
// `sent`. `watchAll` creates a watch on all keys.

const keys = Array.from({ length: 10_000 }, (_, i) => `${10_000 + i}`)

/** Starts a watch that is behind by one revision: the deletion of all keys. `bytesMax` limits a response. */
async function watchDeletion({ bytesMax, ...options }: Partial<WatchCreate> & { bytesMax?: number } = {}): Promise<{
  node: OneNode
  call: SlowCall
  stream: WatchStream
}> {
  const node = await startedNode()
  const { etcd } = node
  for (const key of keys) etcd.member.store.apply(putOf(Buffer.from(key), new Uint8Array(300)))
  // The range from a zero byte to a zero byte means all keys.
  etcd.member.store.apply({ type: 'deleteRange', key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), prevKv: false })

  // Responses are encoded with `out`, so replacing it sets their size limit.
  Object.assign(etcd.responses, { out: new ProtoWriter(bytesMax) })
  const call = new SlowCall()
  const stream = new WatchStream(etcd, call)
  onTestFinished(() => stream.cancelled())
  watchAll(stream, { startRevision: etcd.member.store.revision, prevKv: true, ...options })
  return { node, call, stream }
}

/** The keys of all events that the client has received. */
const received = ({ sent }: SlowCall): string[] =>
  sent.flatMap(({ events }) => events.map(({ kv }) => Buffer.from(kv.key).toString()))

// With the previous values, the deletion's events have over 3 MB. A fragment holds about 2 MB, so it takes two.
// `fragment` says whether the client accepts fragments. In a response, that field means that more fragments follow.
test.each([
  { fragment: false, moreFollows: [false] },
  { fragment: true, moreFollows: [true, false] },
])(
  'a large revision is buffered as bytes, and arrives in one response or in fragments: $fragment',
  async ({ fragment, moreFollows }) => {
    const { node, call } = await watchDeletion({ fragment })
    const { watches } = node.etcd.watches

    // The events are encoded step by step, so far fewer than all 10,000 are ever held as objects.
    while (watches.work()) expect(watches.pendingEvents).toBeLessThan(5000)

    // The first response only confirms the watch.
    expect(call.sent.slice(1).map((response) => response.fragment)).toEqual(moreFollows)
    expect(received(call)).toEqual(keys)
    expect(watches.eventsTotal).toBe(keys.length)
    // The response is sent as several buffers. Joining them would block the event loop for too long.
    expect(call.largestPart).toBeLessThan(call.bytes / 2)
  },
)

test('a large revision is delivered once to a client that stops reading midway', async () => {
  const { node, call, stream } = await watchDeletion()

  // After the first step, the client stops reading. `writable` then reports that it reads again.
  node.etcd.watches.watches.work()
  stream.isCongested = true
  await settle()

  stream.writable()
  await settle()

  expect(received(call)).toEqual(keys)
})

test('a revision that is too large for a response cancels the watch with a reason', async () => {
  const { node, call } = await watchDeletion({ bytesMax: 2_000_000 })

  await settle()

  expect(call.sent.slice(1)).toMatchObject([
    { canceled: true, cancelReason: expect.stringContaining('larger than max'), events: [] },
  ])
  // The watch is gone, and keeps no revisions in memory.
  expect(node.etcd.watches.watches.count).toBe(0)
  expect(node.etcd.member.store.log.pinned).toBe(false)
})
