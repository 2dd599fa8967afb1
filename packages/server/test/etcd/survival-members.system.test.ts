import { createHash } from 'node:crypto'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { testSeed } from '../../../../scripts/seed.ts'
import { grpcCodes } from '../fixtures/grpc-codes.ts'
import { extremeRequests, extremeTransactions, nested } from '../fixtures/hostile-requests.ts'
import { RealCluster } from '../fixtures/real-cluster.ts'
import { methods } from '../fixtures/reference.ts'

// Goal: every member can apply whatever reaches the log, with the same result. Method: extreme requests to three
// durable members in turn. All must keep running and writing, and have the same hash.

let cluster: RealCluster
beforeAll(async () => {
  cluster = await new RealCluster().start(3)
})
afterAll(() => cluster.stop())

let turn = 0

/** Sends the request to the next member in turn, and returns its status code. */
async function codeOf(path: string, bytes: Uint8Array): Promise<number> {
  const member = cluster.member((turn % 3) + 1)
  turn++
  return member.client.codeOf(path, bytes)
}

/**
 * The codes with which a request may end. Locks and elections also end with "unknown" if there is no such lease, and
 * with "deadline exceeded" if they wait until the client gives up.
 */
const allowedCodes = new Set<number>([
  grpcCodes.ok,
  grpcCodes.unknown,
  grpcCodes.invalidArgument,
  grpcCodes.deadlineExceeded,
  grpcCodes.notFound,
  grpcCodes.resourceExhausted,
  grpcCodes.failedPrecondition,
  grpcCodes.outOfRange,
  grpcCodes.unimplemented,
  grpcCodes.internal,
])

/** Writes a key, and checks that every member is still running and has the same hash at that revision. */
async function expectSameHashes(): Promise<void> {
  const put = await cluster.ask(1, 'KV/Put', { key: btoa('still'), value: btoa('here') })
  const { revision } = put['header'] as { revision: string }

  const hashes: string[] = []
  for (const member of [1, 2, 3]) {
    // The read waits for the last write, so the hash includes it.
    await cluster.ask(member, 'KV/Range', { key: btoa('still') })
    const { hash, hashRevision, compactRevision = '0' } = await cluster.ask(member, 'Maintenance/HashKV', { revision })
    expect(hashRevision).toBe(revision)
    hashes.push(JSON.stringify({ hash, hashRevision, compactRevision }))
    expect(cluster.member(member).halted).toBeUndefined()
  }

  expect(new Set(hashes).size, hashes.join(', ')).toBe(1)
}

test('every field of every request at its extremes', async () => {
  for (const method of methods) {
    for (const message of extremeRequests(method)) {
      const label = `${method.path} ${Buffer.from(message).toString('hex').slice(0, 200)}`
      expect(allowedCodes, label).toContain(await codeOf(method.path, message))
    }
  }

  await expectSameHashes()
})

test('every enum in a transaction, and transactions 200 and 20,000 deep', async () => {
  for (const message of extremeTransactions())
    expect(allowedCodes).toContain(await codeOf('/etcdserverpb.KV/Txn', message))

  // Three rounds, so that each member receives both depths in its turn.
  for (let round = 0; round < 3; round++) {
    for (const levels of [200, 20_000]) {
      expect(await codeOf('/etcdserverpb.KV/Txn', nested(levels))).toBe(grpcCodes.invalidArgument)
    }
  }

  await expectSameHashes()
})

test('random bytes in place of each request', async () => {
  for (const { path } of methods) {
    for (const length of [1, 7, 60, 2000]) {
      // Pseudo-random bytes that the test's seed reproduces.
      const bytes = createHash('shake128', { outputLength: length }).update(`${testSeed()} ${path} ${length}`).digest()
      expect(allowedCodes, `${path} ${bytes.toString('hex')}`).toContain(await codeOf(path, bytes))
    }
  }

  await expectSameHashes()
})
