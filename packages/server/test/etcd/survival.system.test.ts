import fc from 'fast-check'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { EtcdClient } from '../fixtures/etcd-client.ts'
import { grpcCodes } from '../fixtures/grpc-codes.ts'
import { noLeader, OneNode } from '../fixtures/one-node.ts'
import { extremeRequests, extremeTransactions, nested } from '../fixtures/hostile-requests.ts'
import { methods } from '../fixtures/reference.ts'
import { startedNode } from '../fixtures/started-node.ts'
import type { Json } from '../conformance/transcript.ts'
import { Unknown } from 'synod/internal/core'

// Goal: no request crashes a server, or reaches the log unless every member can apply it. Method: every field of every
// request at its extremes, random bytes, and deep nesting. After each, the server must still respond and have logged
// nothing unexpected.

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

describe('requests that cannot be served', () => {
  async function callDuring(failure: OneNode['replica']['failure'], op: string): Promise<unknown> {
    node.replica.failure = failure
    try {
      return await client.call(op, { key: 'YQ==' })
    } finally {
      node.replica.failure = undefined
    }
  }

  test('a write that found no leader, and a read', async () => {
    expect(await callDuring(noLeader, 'KV/Put')).toEqual({
      error: { code: grpcCodes.unavailable, message: 'etcdserver: no leader' },
    })
    expect(await callDuring(noLeader, 'KV/Range')).toEqual({
      error: { code: grpcCodes.unavailable, message: 'etcdserver: request timed out' },
    })
  })

  test('a write whose outcome no member knows', async () => {
    const unknown = new Unknown('no answer in time', { code: 'timeout' })
    expect(await callDuring(unknown, 'KV/Put')).toEqual({
      error: { code: grpcCodes.unavailable, message: 'etcdserver: request timed out' },
    })
  })

  test('a serializable read on a member that has not caught up since its start, and may have no data', async () => {
    const started = await startedNode()
    const here = new EtcdClient(started.port)
    onTestFinished(() => here.close())

    const range = { key: 'YQ==', serializable: true }
    const reads: [string, Json][] = [
      ['KV/Range', range],
      ['KV/Txn', { success: [{ requestRange: range }] }],
      ['Maintenance/HashKV', {}],
    ]
    // 'header' for each read that succeeds, and 'error' for each that fails.
    const answers = async (): Promise<string[]> => {
      const all = await Promise.all(reads.map(async ([op, request]) => here.call(op, request)))
      return all.map((response) => Object.keys(Object(response) as object)[0] ?? '')
    }

    started.replica.failure = noLeader
    expect(await answers()).toEqual(['error', 'error', 'error'])

    started.replica.failure = undefined
    expect(await answers()).toEqual(['header', 'header', 'header'])

    // Once it has caught up, it needs no leader.
    started.replica.failure = noLeader
    expect(await answers()).toEqual(['header', 'header', 'header'])
  })

  test('a client that requires a leader fails at once without one, and other clients may read local data', async () => {
    node.replica.leader = undefined
    try {
      const request = { key: 'YQ==', serializable: true }
      expect(await client.call('KV/Range', request, { hasleader: 'true' })).toEqual({
        error: { code: grpcCodes.unavailable, message: 'etcdserver: no leader' },
      })
      expect(await client.call('KV/Range', request)).toHaveProperty('header')
      expect(await client.call('Maintenance/Status', {})).toMatchObject({ errors: ['etcdserver: no leader'] })
      expect(await client.call('Health/Check', {})).toEqual({ status: 'NOT_SERVING' })
    } finally {
      node.replica.leader = node.replica.self
    }
  })
})
