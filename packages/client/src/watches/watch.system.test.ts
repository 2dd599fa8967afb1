import { expect, onTestFinished, test, vi } from 'vitest'
import { serve } from 'synod/internal/grpc'
import type { Route, Streaming, Unary } from 'synod/internal/grpc'
import { readWatchRequest, writeWatchAnswer, writeWatchEvent, ProtoReader, ProtoWriter } from 'synod/internal/wire'
import type { WatchAnswer, WatchCreate } from 'synod/internal/wire'
import { silent } from '../../../server/test/fixtures/one-node.ts'
import { startedNode } from '../../../server/test/fixtures/started-node.ts'
import { Compacted, connect } from '../api/index.ts'
import type { Changes, Client } from '../api/index.ts'

// Goal: a watch misses nothing and repeats nothing, whatever happens to its member, and throws if it cannot continue.
// Method: one member's services, restarted while the watch is open. `node.etcd.watches` is the server's watch service.
// Its `streams` are the open gRPC streams, and its `watches.count` is the number of watches on all of them.

function client(...endpoints: string[]): Client {
  const connected = connect(endpoints)
  onTestFinished(() => connected.close())
  return connected
}

/** Formats each change as text. */
function described({ changes }: Changes): string[] {
  return changes.map(({ type, key, value }) => `${type} ${key} ${value}`.trim())
}

/** Returns the changes of a watch's next batch, or none if the watch has ended. */
async function nextOf(watch: AsyncGenerator<Changes, void>): Promise<string[]> {
  const next = await watch.next()
  return next.done === true ? [] : described(next.value)
}

test('a watch reports each change once, from its start revision, across a restart of its member', async () => {
  const node = await startedNode()
  const kv = client(node.url)
  const { revision } = await kv.put('a/1', 'one')
  await kv.put('b', 'not watched')

  const received: string[] = []
  for await (const changes of kv.watch({ prefix: 'a/' }, { from: revision })) {
    received.push(...described(changes))
    if (received.length === 1) {
      // The remaining changes happen while the watch has lost its connection.
      await node.restart()
      const other = client(node.url)
      await other.transaction({
        do: [
          { put: 'a/2', value: 'two' },
          { put: 'a/3', value: 'three' },
        ],
      })
      await other.delete('a/1')
    }
    if (received.length === 4) break
  }

  expect(received).toEqual(['put a/1 one', 'put a/2 two', 'put a/3 three', 'delete a/1'])
})

test.each(['watch', 'leaders'] as const)('return() ends %s while it waits for an item', async (method) => {
  const node = await startedNode()
  const kv = client(node.url)
  const stream = kv[method]('quiet')
  const next = stream.next()
  await kv.put('other', 'a round trip later, the stream is open')

  await stream.return()

  expect(await next).toEqual({ done: true, value: undefined })
})

test('a watch of compacted changes reports the oldest revision that can be watched', async () => {
  const node = await startedNode()
  const kv = client(node.url)
  for (const value of ['1', '2', '3']) await kv.put('a', value)

  // The puts have the revisions 2 to 4. Compact up to 3, directly at the member, and ignore the result.
  const context = { applied: () => {}, readable: () => {}, failed: () => {} }
  node.etcd.member.submit({ type: 'compact', revision: 3, physical: false }, context)

  const error: unknown = await kv
    .watch('a', { from: 2 })
    .next()
    .catch((reason: unknown) => reason)

  expect(error).toBeInstanceOf(Compacted)

  const { oldest } = error as Compacted
  expect(await nextOf(kv.watch('a', { from: oldest }))).toEqual(['put a 2', 'put a 3'])
})

test('a signal ends a watch, even if it was already aborted', async () => {
  const kv = client((await startedNode()).url)
  const stop = new AbortController()
  const next = kv.watch('a', { signal: stop.signal }).next()

  stop.abort()

  expect(await next).toMatchObject({ done: true })
  expect(await kv.watch('a', { signal: stop.signal }).next()).toMatchObject({ done: true })
})

test('hundreds of watches share one stream, move together to a restarted member, and leave nothing behind', async () => {
  const node = await startedNode()
  const kv = client(node.url)
  const { watches, streams } = node.etcd.watches
  const keys = Array.from({ length: 300 }, (_, i) => `k${i}`)
  const all = keys.map((key) => kv.watch(key, { from: 1 }))
  const first = Promise.all(all.map(nextOf))
  await expect.poll(() => watches.count, { interval: 5 }).toBe(300)

  await node.restart()
  const writer = client(node.url)
  await Promise.all(keys.map(async (key) => writer.put(key, 'v')))
  expect(await first).toEqual(keys.map((key) => [`put ${key} v`]))
  expect(streams.size).toBe(1)

  await Promise.all(all.slice(1).map(async (watch) => watch.return()))
  await expect.poll(() => watches.count, { interval: 5 }).toBe(1)

  await all[0]?.return()
  await expect.poll(() => streams.size, { interval: 5 }).toBe(0)
})

test('a refused watch does not disturb the others on its stream', async () => {
  const kv = client((await startedNode()).url)
  const { revision: from } = await kv.transaction({ do: ['a', 'b'].map((put) => ({ put, value: '1' })) })
  const watches = [kv.watch('a', { from }), kv.watch({ from: 'z', to: 'y' }), kv.watch('b', { from })]

  expect(await Promise.allSettled(watches.map(nextOf))).toMatchObject([
    { value: ['put a 1'] },
    { reason: { name: 'Rejected', message: 'mvcc: watcher range is empty' } },
    { value: ['put b 1'] },
  ])
})

test('a slow consumer is suspended without stalling other watches, and then receives every change once', async () => {
  const node = await startedNode()
  const kv = client(node.url)
  const { revision: from } = await kv.put('a', '')
  const slow = kv.watch('a', { from })
  const fast = kv.watch('a', { from })
  await Promise.all([slow.next(), fast.next()])

  // Only the fast watch is consumed, while more is written than a watch may queue.
  const written: number[] = []
  for (let i = 0; i < 12; i++) {
    const { revision } = await kv.put('a', new Uint8Array(300_000))
    written.push(revision)
    expect((await fast.next()).value).toMatchObject({ revision })
  }
  // The client has suspended the slow watch, so the server has only the fast one.
  expect(node.etcd.watches.watches.count).toBe(1)

  const received: number[] = []
  for await (const { changes } of slow) {
    received.push(...changes.map(({ modRevision }) => modRevision))
    if (received.length >= written.length) break
  }
  expect(received).toEqual(written)
})

/** A server whose only method is Watch. Its login hands out the tokens 1, 2, and so on. */
async function watchServer(create: (call: Streaming, request: WatchCreate) => void): Promise<string> {
  let logins = 0

  const stream = (call: Streaming) => ({
    message: (message: Uint8Array): void => {
      const request = readWatchRequest(new ProtoReader(Uint8Array.from(message)))
      if (request?.type === 'create') create(call, request)
    },
  })
  const logIn = (call: Unary): void => {
    logins++
    // Field 2, the token, with one digit.
    call.respond(Uint8Array.of(0x12, 1, 0x30 + logins))
  }
  const routes = new Map<string, Route>([
    ['/etcdserverpb.Watch/Watch', { stream }],
    ['/etcdserverpb.Auth/Authenticate', { unary: logIn }],
  ])
  const server = serve({ routes, log: silent })
  onTestFinished(async () => server.close())
  return `127.0.0.1:${(await server.listen('127.0.0.1', 0)).port}`
}

/** Sends a response, with one put of `key` if that is given. */
function respond(call: Streaming, answer: WatchAnswer, key?: Uint8Array): void {
  const out = new ProtoWriter().reset()
  const kv = { value: new Uint8Array(0), createRevision: 2, modRevision: 2, version: 1, lease: 0n }
  if (key !== undefined) writeWatchEvent(out, { ...kv, key }, undefined)
  writeWatchAnswer(out, answer)
  call.send(out.finish())
}

test('watches are not mixed up by a proxy that assigns its own IDs and responds out of order', async () => {
  let nextId = 0n
  const url = await watchServer((call, { key }) => {
    const watchId = nextId++
    const answer = (): void => {
      respond(call, { watchId, created: true })
      respond(call, { watchId }, key)
    }
    // Every other request is delayed, so that the next one overtakes it.
    if (watchId % 2n === 0n) setImmediate(answer)
    else answer()
  })
  const kv = client(url)

  expect(await Promise.all(['a', 'b'].map(async (key) => nextOf(kv.watch(key))))).toEqual([['put a'], ['put b']])
})

test('after its token has expired, a stream keeps its watches, and new ones use a new stream', async () => {
  const create = vi.fn<Parameters<typeof watchServer>[0]>((call, { key, watchId }) => {
    const cancelReason = 'rpc error: code = Unauthenticated desc = etcdserver: invalid auth token'
    // Token 1 is good for the first watch only.
    if (call.metadata('token') === '1' && create.mock.calls.length > 1) {
      respond(call, { watchId: -1n, created: true, canceled: true, cancelReason })
      return
    }

    respond(call, { watchId, created: true })
    respond(call, { watchId }, key)
  })
  const kv = connect(await watchServer(create), { user: { name: 'ada', password: 'x' } })
  onTestFinished(() => kv.close())

  expect(await nextOf(kv.watch('a'))).toEqual(['put a'])
  expect(await Promise.all(['b', 'c'].map(async (key) => nextOf(kv.watch(key))))).toEqual([['put b'], ['put c']])

  // Each create request, as its key followed by its token.
  const creates = create.mock.calls.map(([call, { key }]) => `${Buffer.from(key).toString()}${call.metadata('token')}`)
  expect(creates).toEqual(['a1', 'b1', 'c1', 'b2', 'c2'])
  expect(create.mock.calls[0]?.[0].isOver).toBe(false)
})

test('a watch that a learner refuses moves to another member', async () => {
  const refuse = vi.fn<(call: Streaming) => void>((call) => call.fail(9, 'etcdserver: rpc not supported for learner'))
  const watch: Route = {
    stream: (call) => ({ message: () => refuse(call) }),
  }
  const learner = serve({ routes: new Map([['/etcdserverpb.Watch/Watch', watch]]), log: silent })
  onTestFinished(async () => learner.close())
  const { port } = await learner.listen('127.0.0.1', 0)

  const node = await startedNode()
  const { revision } = await client(node.url).put('a', 'one')

  const watching = client(`127.0.0.1:${port}`, node.url).watch('a', { from: revision })

  expect(await nextOf(watching)).toEqual(['put a one'])
  expect(refuse).toHaveBeenCalled()
})
