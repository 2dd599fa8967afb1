import { describe, expect, onTestFinished, test } from 'vitest'
import type { Streaming } from 'synod/internal/grpc'
import { putOf } from 'synod/internal/store'
import { readWatchResponse, writeWatchCreate, noBytes, ProtoReader, ProtoWriter } from 'synod/internal/wire'
import type { WatchCreate, WatchResponse } from 'synod/internal/wire'
import { Ended, EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import type { EtcdStream } from '../../../test/fixtures/etcd-client.ts'
import { grpcCodes } from '../../../test/fixtures/grpc-codes.ts'
import type { OneNode } from '../../../test/fixtures/one-node.ts'
import { RealNode } from '../../../test/fixtures/real-node.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'
import type { Json } from '../../../test/conformance/transcript.ts'
import { WatchStream } from './watch-stream.ts'

// Goal: the guarantees of watch streams that go beyond single responses. Method: a third-party client over real
// connections, and a stream whose client reads only when the test says so.
//
// `startedNode()` is a member's API and store without a disk or peers. Its `etcd.watches` has the member's streams, and
// `etcd.watches.watches` is the store's side of them, whose `work()` does one step of delivery. A new store has
// revision 1, so the first put has revision 2. A progress response has the watch ID -1.

function opened(
  node: OneNode,
  metadata: Readonly<Record<string, string>> = {},
): { client: EtcdClient; stream: EtcdStream } {
  const client = new EtcdClient(node.port)
  onTestFinished(() => client.close())
  return { client, stream: client.stream('Watch/Watch', metadata) }
}

/** An encoded `WatchRequest` whose field 3, the progress request, is empty. */
const progressRequest = Uint8Array.of(0x1a, 0)

const create = (key: string, options: object = {}): Json => ({
  createRequest: { key: Buffer.from(key).toString('base64'), ...options },
})
const put = (key: string, value = ''): Json => ({
  key: Buffer.from(key).toString('base64'),
  value: Buffer.from(value).toString('base64'),
})

/** A call that records its responses. While `isFull` is set, it reports that the client is not reading. */
class SlowCall implements Streaming {
  readonly path = '/etcdserverpb.Watch/Watch'
  readonly peer = 'test'
  readonly deadline = undefined
  readonly isOver = false
  readonly unsentBytes = 0
  isFull = false
  isPaused = false
  readonly sent: WatchResponse[] = []
  bytes = 0
  largestPart = 0

  metadata(): undefined {
    return undefined
  }

  send(beginning: Uint8Array, tail: Uint8Array | readonly Uint8Array[] = noBytes): boolean {
    const parts = [beginning, tail].flat()
    const message = Buffer.concat(parts)
    for (const { length } of parts) this.largestPart = Math.max(this.largestPart, length)
    this.sent.push(readWatchResponse(new ProtoReader(message)))
    this.bytes += message.length
    return !this.isFull
  }

  pause(): void {
    this.isPaused = true
  }

  resume(): void {
    this.isPaused = false
  }

  end(): void {
    throw new Error('a stream of watches does not end by itself')
  }

  fail(): void {
    throw new Error('a stream of watches does not end by itself')
  }
}

/** Creates a watch on all keys. */
function watchAll(stream: WatchStream, options: Partial<WatchCreate> = {}): void {
  const out = new ProtoWriter()
  const everything = { key: noBytes, rangeEnd: Uint8Array.of(0), startRevision: 0, progressNotify: false }
  writeWatchCreate(out.reset(), { ...everything, filters: [], prevKv: false, watchId: 0n, fragment: false, ...options })
  stream.message(out.finish())
}

/** Lets enough ticks pass for the member to deliver what it can. */
async function settle(): Promise<void> {
  for (let i = 0; i < 20; i++) await new Promise(setImmediate)
}

describe('a client that does not read', () => {
  test('gets only one more response, and misses no event', async () => {
    const node = await startedNode()
    const client = new EtcdClient(node.port)
    onTestFinished(() => client.close())
    const call = new SlowCall()
    const stream = new WatchStream(node.etcd, call)
    watchAll(stream)

    call.isFull = true
    for (let i = 0; i < 60; i++) await client.call('KV/Put', put(`${i}`, 'x'.repeat(60_000)))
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

    const revisions = call.sent.flatMap(({ events }) => events.map(({ kv }) => kv.modRevision))
    expect(revisions).toEqual(Array.from({ length: 60 }, (_, i) => i + 2))
    expect(call.sent.length).toBeLessThan(10)

    stream.cancelled()
    expect(node.etcd.watches.watches.count).toBe(0)
  })

  test('has its requests paused, and gets its progress response last', async () => {
    const node = await startedNode()
    const call = new SlowCall()
    call.isFull = true
    const stream = new WatchStream(node.etcd, call)
    await settle()

    watchAll(stream)
    for (let i = 0; i < 100; i++) stream.message(progressRequest)
    await settle()
    expect([call.sent.length, call.isPaused]).toEqual([1, true])

    call.isFull = false
    stream.writable()
    stream.message(progressRequest)
    await settle()
    // The creation, and then a single progress response, whose watch ID is -1.
    expect(call.sent.map(({ watchId }) => watchId)).toEqual([0n, -1n])
    stream.cancelled()
  })
})

test('watches are created in the order of the requests, and each before its events', async () => {
  const node = await startedNode()
  const { client, stream } = opened(node)
  for (let i = 0; i < 5; i++) await client.call('KV/Put', put('a', `${i}`))

  // Every other watch starts in the past, and gets one more response with the five events.
  for (let i = 0; i < 50; i++) stream.send(create('a', { startRevision: i % 2 === 0 ? 1 : 0 }))

  const created: number[] = []
  for (let received = 0; received < 50 + 25; received++) {
    const { watchId = '0', created: isCreated, events } = Object(await stream.next())
    if (isCreated === true) created.push(Number(watchId))
    else expect(created).toContain(Number(watchId))
    expect(events?.length ?? 0).toBe(isCreated === true ? 0 : 5)
  }

  expect(created).toEqual(Array.from({ length: 50 }, (_, i) => i))
})

test('pitfall G6: progress is never reported early, and is reported during writes', async () => {
  const node = await startedNode()
  const { client, stream } = opened(node)

  // Keys from 8 on get no writes. Some watches start in the past, and some at a future revision.
  for (let i = 0; i < 50; i++) stream.send(create(`${i % 12}`, { startRevision: [0, 1, 2, 0, 40][i % 5] }))

  let isWriting = true
  const writing = (async () => {
    for (let i = 0; i < 300; i++) await client.call('KV/Put', put(`${i % 8}`))
    isWriting = false
  })()

  // Keep asking for progress. No event may follow a progress response that covers its revision.
  let progress = 0
  let answers = 0
  while (isWriting || answers === 0) {
    stream.send({ progressRequest: {} })
    for (;;) {
      const { watchId = '0', header, events = [] } = Object(await stream.next())
      for (const { kv } of events) expect(Number(kv.modRevision)).toBeGreaterThan(progress)
      if (watchId !== '-1') continue
      progress = Number(header.revision)
      answers++
      break
    }
  }

  await writing
  expect(answers).toBeGreaterThan(1)

  const fresh = client.stream('Watch/Watch')
  fresh.send(create('quiet'))
  fresh.send({ progressRequest: {} })
  expect(await fresh.next()).toMatchObject({ created: true })
  expect(await fresh.next()).toMatchObject({ watchId: '-1', header: { revision: '301' } })
})

test('a client that reconnects after a restart and a compaction learns which watches are too old', async () => {
  const node = await new RealNode().start()
  onTestFinished(async () => node.stop())
  const before = new EtcdClient(node.port)
  // These puts have the revisions 2 to 21.
  for (let i = 0; i < 20; i++) await before.call('KV/Put', put('a'))
  before.close()

  await node.restart()
  const client = new EtcdClient(node.port)
  onTestFinished(() => client.close())
  await client.call('KV/Compact', { revision: 10 })

  const stream = client.stream('Watch/Watch')
  stream.send(create('a', { startRevision: 5 }))
  expect(await stream.next()).toMatchObject({ created: true })
  expect(await stream.next()).toMatchObject({ canceled: true, compactRevision: '10' })

  const newestRevision = 21
  for (const startRevision of [10, 11]) {
    stream.send(create('a', { startRevision }))
    expect(await stream.next()).toMatchObject({ created: true })
    expect(Object(await stream.next()).events).toHaveLength(newestRevision - startRevision + 1)
  }
  stream.cancel()
})

test('pitfall G6: entries replayed after a start are not reported as new events', async () => {
  const node = await startedNode()
  const { client, stream } = opened(node)

  // The member is still replaying its log, so a new watch first waits for a read. Three old puts are replayed before
  // that read completes.
  node.replica.machine.hasCaughtUp = false
  const { machine } = node.replica
  const read = machine.read.bind(machine)
  machine.read = (context) => {
    for (let i = 0; i < 3; i++) machine.store.apply(putOf(Buffer.from('a'), noBytes))
    read(context)
  }

  stream.send(create('a'))
  expect(await stream.next()).toMatchObject({ created: true, header: { revision: '4' } })

  machine.read = read
  await client.call('KV/Put', put('a', 'new'))
  expect(await stream.next()).toMatchObject({ events: [{ kv: { value: btoa('new') } }] })
})

test('without a leader, only the streams that require one end', async () => {
  const node = await startedNode({ electionTimeout: 50, heartbeatInterval: 10 })
  const { stream } = opened(node, { hasleader: 'true' })
  const { stream: notRequiring } = opened(node)

  for (const each of [stream, notRequiring]) {
    each.send(create('a'))
    expect(await each.next()).toMatchObject({ created: true })
  }

  node.replica.leader = undefined
  expect(await stream.next()).toEqual(new Ended(grpcCodes.unavailable, 'etcdserver: no leader'))
  expect(node.etcd.watches.watches.count).toBe(1)

  node.replica.leader = node.replica.self
  notRequiring.send({ progressRequest: {} })
  expect(await notRequiring.next()).toMatchObject({ watchId: '-1' })
})

test('a stopping member ends its watches, so that clients move to another', async () => {
  const node = await startedNode()
  const { stream } = opened(node)
  stream.send(create('a'))
  await stream.next()

  node.etcd.watches.stop()
  expect(await stream.next()).toEqual(new Ended(grpcCodes.unavailable, 'etcdserver: server stopped'))

  const { stream: late } = opened(node)
  expect(await late.next()).toEqual(new Ended(grpcCodes.unavailable, 'etcdserver: server stopped'))
})

describe('a revision that takes many steps', () => {
  const keys = Array.from({ length: 10_000 }, (_, i) => `${10_000 + i}`)

  /** Starts a watch that is behind by one revision: the deletion of all keys. `bytesMax` limits a response. */
  async function watchDeletion(
    options: Partial<WatchCreate>,
    bytesMax?: number,
  ): Promise<{ node: OneNode; call: SlowCall; stream: WatchStream }> {
    const node = await startedNode()
    const { etcd } = node
    for (const key of keys) etcd.member.store.apply(putOf(Buffer.from(key), new Uint8Array(300)))
    etcd.member.store.apply({ type: 'deleteRange', key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), prevKv: false })

    Object.assign(etcd.responses, { out: new ProtoWriter(bytesMax) })
    const call = new SlowCall()
    const stream = new WatchStream(etcd, call)
    onTestFinished(() => stream.cancelled())
    watchAll(stream, { startRevision: etcd.member.store.revision, prevKv: true, ...options })
    return { node, call, stream }
  }
  const received = ({ sent }: SlowCall): string[] =>
    sent.flatMap(({ events }) => events.map(({ kv }) => Buffer.from(kv.key).toString()))

  // `fragment` says whether the client accepts fragments. In a response, that field means that more fragments follow.
  test.each([
    { fragment: false, moreFollows: [false] },
    { fragment: true, moreFollows: [true, false] },
  ])(
    'is buffered as bytes, and arrives in one response or in fragments: $fragment',
    async ({ fragment, moreFollows }) => {
      const { node, call } = await watchDeletion({ fragment })
      const { watches } = node.etcd.watches

      // The events are encoded step by step, so far fewer than all 10,000 are ever held as objects.
      while (watches.work()) expect(watches.pendingEvents).toBeLessThan(5000)

      // The first response only confirms the watch.
      expect(call.sent.slice(1).map((response) => response.fragment)).toEqual(moreFollows)
      expect([received(call), watches.eventsTotal]).toEqual([keys, keys.length])
      // The response is sent as several buffers. Joining them would block the event loop for too long.
      expect(call.largestPart).toBeLessThan(call.bytes / 2)
    },
  )

  test('is delivered once to a client that stops reading midway', async () => {
    const { node, call, stream } = await watchDeletion({})

    node.etcd.watches.watches.work()
    stream.isCongested = true
    await settle()

    stream.writable()
    await settle()

    expect(received(call)).toEqual(keys)
  })

  test('cancels the watch with a reason if it is too large for a response', async () => {
    const { node, call } = await watchDeletion({}, 2_000_000)

    await settle()

    expect(call.sent.slice(1)).toMatchObject([
      { canceled: true, cancelReason: expect.stringContaining('larger than max'), events: [] },
    ])
    expect([node.etcd.watches.watches.count, node.etcd.member.store.log.pinned]).toEqual([0, false])
  })
})
