import { crc32 } from 'node:zlib'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { RecordingMember } from '../../../test/fixtures/store/recording-member.ts'
import { compareResults, compareTargets, rangeOf, ReplicatedStore } from '../index.ts'
import type { Operation, TxnRequest } from '../index.ts'
import { snapshotOf } from '../../../test/fixtures/store/snapshot-pieces.ts'
import { bytes, put, remove, txn } from '../../../test/fixtures/store/text-requests.ts'

// A member deletes only a limited number of keys per event loop tick, so a large deletion takes several steps. These
// tests check that clients cannot observe the steps. A `RecordingMember` applies commands to a store, and records their
// results and the events of a watch on all keys.
//
// The keys are numbers written as text, and sort as text. `remove(key, end)` deletes a range without its end, so
// `remove('1', '2')` deletes the keys '10' to '19'. With an empty `end`, it deletes the one key.

/** Makes a range extend from its key to the end of the store. */
const onwards = { rangeEnd: bytes('\0') }

// Generators of random input. The keys are '10' to '40'.
const aKey = fc.integer({ min: 10, max: 40 }).map(String)
const aDeletion = fc
  .tuple(aKey, fc.oneof(aKey, fc.constant('')), fc.boolean())
  .map(([key, end, prevKv]) => remove(key, end, { prevKv }))
/** Two deletions with a read between them, partly in a nested transaction, and then a put outside their ranges. */
const aTxn = fc.tuple(aDeletion, aDeletion, aKey).map(([first, second, key]) => {
  const nested = txn([rangeOf(bytes('1'), onwards), second])
  return txn([first, nested, put(`5${key}`, key)])
})
/** Most keys get the lease 1 or 2, so that the end of a lease deletes many. The ID 0 means no lease. */
const aPut = fc.tuple(aKey, fc.constantFrom(0n, 1n, 1n, 2n)).map(([key, lease]) => put(key, 'v', { lease }))
const anOperation: fc.Arbitrary<Operation> = fc.oneof(
  { weight: 12, arbitrary: aPut },
  { weight: 2, arbitrary: fc.oneof(aDeletion, aTxn) },
  { weight: 2, arbitrary: fc.constantFrom(1n, 2n).map((id): Operation => ({ type: 'leaseGrant', id, ttlSeconds: 9 })) },
  { weight: 1, arbitrary: fc.constantFrom(1n, 2n).map((id): Operation => ({ type: 'leaseRevoke', id })) },
  {
    weight: 1,
    arbitrary: fc
      .tuple(fc.constantFrom(1n, 2n), fc.integer({ min: 1, max: 9 }))
      .map(([id, grantedAt]): Operation => ({ type: 'leaseExpire', id, grantedAt, term: 1 })),
  },
)
/** A command is one log entry, which holds several operations. */
const someCommands = fc.array(fc.array(anOperation, { minLength: 1, maxLength: 8, size: 'max' }), {
  minLength: 5,
  maxLength: 20,
  size: 'max',
})

test('a deletion in steps has one revision, and the same results and events as a deletion at once', () => {
  fc.assert(
    fc.property(someCommands, fc.integer({ min: 1, max: 5 }), (commands, keysPerStep) => {
      const atOnce = new RecordingMember({ keysPerStep: Infinity })
      const inSteps = new RecordingMember({ keysPerStep })

      for (const operations of commands) {
        atOnce.apply(operations)
        expect(atOnce.steps).toBe(1)
        inSteps.apply(operations)
      }

      expect(inSteps.results).toEqual(atOnce.results)
      expect(inSteps.events).toEqual(atOnce.events)
      expect(snapshotOf(inSteps.machine.store)).toEqual(snapshotOf(atOnce.machine.store))
    }),
    { numRuns: 100 },
  )
})

/** The comparison "version > 0", which holds if the key, or each key of the range, exists. A missing operand is 0. */
function exists(key: string, end = ''): TxnRequest['compare'][number] {
  return {
    result: compareResults.greater,
    target: compareTargets.version,
    key: bytes(key),
    rangeEnd: bytes(end),
    operand: undefined,
  }
}

// Goal: a range that is read over several ticks never sees a partial deletion.
test('reads between the steps of a deletion still see all keys', () => {
  const keysPerStep = 3
  const { store } = new ReplicatedStore(crc32, keysPerStep)
  store.apply({ type: 'leaseGrant', id: 1n, ttlSeconds: 9 })
  for (let i = 10; i < 40; i++) store.apply(put(`${i}`, 'v', { lease: 1n }))
  const { revision } = store

  const allKeys = rangeOf(bytes('\0'), onwards)
  // Every kind of read: a range, a range with a limit, a count, one key, and read-only transactions with comparisons.
  // They ask for the newest revision (0), the one before the deletions, an older one and a later one.
  const readAll = (): unknown[] =>
    [0, revision, revision - 5, revision + 1].flatMap((asked) => [
      store.range({ ...allKeys, revision: asked }),
      store.range({ ...allKeys, revision: asked, limit: 4 }),
      store.range({ ...allKeys, revision: asked, countOnly: true }),
      store.range(rangeOf(bytes('10'), { revision: asked })),
      store.read({ ...txn([{ ...allKeys, revision: asked }]), compare: [exists('10'), exists('1', '2')] }),
      store.read({ ...txn([]), compare: [exists('0')] }),
    ])
  // These delete '10' to '19', '20' to '29', and the lease's remaining ten keys. The first also adds the key '0', which
  // must stay invisible until its transaction is complete. It alone remains in the end.
  const deletions: Operation[] = [
    txn([put('0', 'v'), remove('1', '2')]),
    remove('2', '3'),
    { type: 'leaseRevoke', id: 1n },
  ]

  for (const operation of deletions) {
    const before = readAll()
    let steps = 0
    // The result is undefined until the last step.
    let result = store.begin(operation, keysPerStep)
    while (result === undefined) {
      expect(readAll()).toEqual(before)
      steps++
      result = store.proceed(keysPerStep)
    }
    expect(steps).toBeGreaterThan(3)
  }

  expect(store.range(allKeys)).toMatchObject({ count: 1, revision: revision + deletions.length })
})
