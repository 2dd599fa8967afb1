import { expect, test, vi } from 'vitest'
import type { Streaming, Unary } from 'synod/internal/grpc'
import { ProtoReader, ProtoWriter, readWatchRequest, writeWatchAnswer, writeWatchEvent } from 'synod/internal/wire'
import type { WatchAnswer, WatchCreate } from 'synod/internal/wire'
import { grpcCodes } from '../../../server/test/fixtures/grpc-codes.ts'
import { startedNode } from '../../../server/test/fixtures/started-node.ts'
import { connectForTest } from '../../test/fixtures/client/connect-for-test.ts'
import { loginResponse, startScriptedServer } from '../../test/fixtures/client/scripted-server.ts'
import { nextChanges } from '../../test/fixtures/client/watch-changes.ts'

// Watches against servers with scripted responses: a proxy that reorders them, an expired token, and a learner.

/** Starts a server that calls `create` for each new watch. Its login hands out the tokens 1, 2, and so on. */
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
    call.respond(loginResponse({ token: String(logins) }))
  }
  return startScriptedServer({ 'Watch/Watch': { stream }, 'Auth/Authenticate': logIn })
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
  const kv = connectForTest(url)

  expect(await Promise.all(['a', 'b'].map(async (key) => nextChanges(kv.watch(key))))).toEqual([['put a'], ['put b']])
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
  const kv = connectForTest(await watchServer(create), { user: { name: 'ada', password: 'x' } })

  expect(await nextChanges(kv.watch('a'))).toEqual(['put a'])
  expect(await Promise.all(['b', 'c'].map(async (key) => nextChanges(kv.watch(key))))).toEqual([['put b'], ['put c']])

  const requests = create.mock.calls.map(([call, { key }]) => ({ call, key: Buffer.from(key).toString() }))
  expect(requests.map(({ call, key }) => `${key} with token ${call.metadata('token')}`)).toEqual([
    'a with token 1',
    'b with token 1',
    'c with token 1',
    'b with token 2',
    'c with token 2',
  ])
  expect(requests[0]?.call.isOver, 'the first stream stays open').toBe(false)
})

test('a watch that a learner refuses moves to another member', async () => {
  const refuse = vi.fn<(call: Streaming) => void>((call) =>
    call.fail(grpcCodes.failedPrecondition, 'etcdserver: rpc not supported for learner'),
  )
  const learnerUrl = await startScriptedServer({
    'Watch/Watch': { stream: (call) => ({ message: () => refuse(call) }) },
  })

  const node = await startedNode()
  const { revision } = await connectForTest(node.url).put('a', 'one')

  const watching = connectForTest([learnerUrl, node.url]).watch('a', { from: revision })

  expect(await nextChanges(watching)).toEqual(['put a one'])
  expect(refuse).toHaveBeenCalled()
})
