import fc from 'fast-check'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { EtcdClient } from '../fixtures/etcd-client.ts'
import { grpcCodes } from '../fixtures/grpc-codes.ts'
import { OneNode } from '../fixtures/one-node.ts'
import { extremeRequests, extremeTransactions, nested } from '../fixtures/hostile-requests.ts'
import { methods } from '../fixtures/reference.ts'

// Goal: no request crashes a server, or reaches the log unless every member can apply it. Method: every field of every
// request at its extremes, random bytes, and deep nesting. After each, the server must still respond and have logged
// nothing unexpected. `OneNode` serves etcd's API on a real port without a cluster, and `methods` lists all of that
// API's methods.

let node: OneNode
let client: EtcdClient
beforeAll(async () => {
  node = await new OneNode().start()
  client = new EtcdClient(node.port)
})
afterAll(async () => {
  client.close()
  await node.stop()
})

/** The codes with which a valid, invalid or unsupported request may end. */
const allowedCodes = new Set<number>([
  grpcCodes.ok,
  grpcCodes.invalidArgument,
  grpcCodes.notFound,
  grpcCodes.resourceExhausted,
  grpcCodes.failedPrecondition,
  grpcCodes.outOfRange,
  grpcCodes.unimplemented,
  grpcCodes.internal,
])
/** Lock and election errors always have the code "unknown", and a waiting client may give up. */
const allowedLockCodes = new Set<number>([
  grpcCodes.ok,
  grpcCodes.unknown,
  grpcCodes.deadlineExceeded,
  grpcCodes.internal,
])

/** Sends the bytes as a request to this method, and checks its status code and the server's state. */
async function expectSurvival(path: string, bytes: Uint8Array): Promise<void> {
  const code = await client.codeOf(path, bytes)

  const allowed = /Lock|Election/.test(path) ? allowedLockCodes : allowedCodes
  const label = `${path} ${Buffer.from(bytes).toString('hex').slice(0, 200)}`
  expect(allowed, label).toContain(code)
  // The server has logged no problem, and keeps neither a stream nor a waiting call for the request.
  expect(node.complaints).toEqual([])
  expect(node.etcd.watches.streams.size).toBe(0)
  await expect.poll(() => node.etcd.watches.waiting.size).toBe(0)
}

describe('extremes', () => {
  for (const method of methods) {
    const { path } = method
    test(path, async () => {
      for (const message of extremeRequests(method)) await expectSurvival(path, message)
    })
  }

  test('every enum of every comparison and range in a transaction', async () => {
    for (const message of extremeTransactions()) await expectSurvival('/etcdserverpb.KV/Txn', message)
  })
})

test('random bytes in place of each request', async () => {
  const paths = methods.map(({ path }) => path)
  await fc.assert(fc.asyncProperty(fc.constantFrom(...paths), fc.uint8Array({ maxLength: 80 }), expectSurvival), {
    numRuns: 150,
  })
})

describe('nested transactions', () => {
  // `nested(levels)` is a transaction that contains a transaction, and so on. The deepest ones would overflow the stack
  // of a recursive decoder that had no limit.
  const levelsMax = 128
  const tooMany = { code: grpcCodes.invalidArgument, message: 'etcdserver: too many operations in txn request' }

  for (const levels of [127, 128, 129, 130, 200, 20_000, 150_000]) {
    test(`${levels} levels`, async () => {
      const answer = await client.raw('/etcdserverpb.KV/Txn', nested(levels))
      const outcome = answer instanceof Uint8Array ? 'served' : answer.error
      expect(outcome).toEqual(levels <= levelsMax ? 'served' : tooMany)
    })
  }
})

test('a malformed message is refused with grpc-go’s error', async () => {
  // Field 1 announces five bytes, but only one follows.
  expect(await client.raw('/etcdserverpb.KV/Put', Uint8Array.of(0x0a, 5, 1))).toEqual({
    error: { code: grpcCodes.internal, message: 'grpc: error unmarshalling request: unexpected EOF' },
  })
})
