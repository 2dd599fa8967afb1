import { expect, test } from 'vitest'
import { commandOf } from '../../../test/fixtures/store/store-command.ts'
import { Operations, putOf, ReplicatedStore, Store, type Operation } from '../index.ts'
import { keyBytes } from './key-text.ts'
import { prefetchFrom } from './prefetch.ts'

// A command is a log entry with many operations. The store decodes them ahead in batches. If it has at least
// `prefetchFrom` keys, it also _prefetches_: it loads the memory that a batch will read into the CPU caches.
//
// Goal: neither changes any result. Method: one large store applies long commands in steps, and another applies each
// operation separately.

const keyOf = (i: number): Uint8Array => keyBytes(`key${String(i).padStart(5, '0')}`)

/** Mostly puts to scattered keys, with an occasional large value, range deletion or compaction. */
function operationAt(i: number, revision: number): Operation {
  // The prime stride scatters the keys over twice as many as a store needs before it starts to prefetch.
  const at = (i * 7919) % (2 * prefetchFrom)

  // None of these periods divides a command's 400 operations, so the rare operations fall on varying positions.
  if (i % 501 === 500) return { type: 'compact', revision, physical: false }
  if (i % 97 === 96) return { type: 'deleteRange', key: keyOf(at), rangeEnd: keyOf(at + 20), prevKv: false }
  return putOf(keyOf(at), new Uint8Array(i % 1000 === 0 ? 20_000 : i % 200))
}

test('decoding ahead stops at a malformed operation', () => {
  const batchSizes: number[] = []
  // Every four zero bytes are an operation of length 0, which is malformed.
  const command = Uint8Array.from([...commandOf([operationAt(1, 1), operationAt(2, 1)]), ...new Uint8Array(4000)])
  const operations = new Operations(command, (batch) => batchSizes.push(batch.length))

  // Taking the first operation decodes a batch, and passes it to the callback.
  operations.take()

  // The batch has the two puts and the first malformed operation.
  expect(batchSizes).toEqual([3])
})

test('long commands on a large store give the same results as their individual operations', () => {
  // A step deletes at most this many keys, so a range deletion pauses its command.
  const keysPerStep = 5
  const defaultChecksum = undefined
  const machine = new ReplicatedStore(defaultChecksum, keysPerStep)
  const reference = new Store()

  for (let index = 1; index <= 60; index++) {
    const operations = Array.from({ length: 400 }, (_, i) => operationAt(400 * index + i, reference.revision))
    const results: unknown[] = []
    // A context receives the result of one operation.
    const context = { applied: (result: unknown) => results.push(result), readable: () => {}, failed: () => {} }
    const contexts = operations.map(() => context)

    let isPaused = machine.applyInSteps(index, commandOf(operations), contexts)
    while (isPaused) isPaused = machine.proceed()

    expect(results).toEqual(operations.map((operation) => reference.apply(operation)))
  }

  // The store has become large enough to prefetch, and has as many keys as the reference.
  expect(machine.store.table.size).toBeGreaterThan(prefetchFrom)
  expect(machine.store.tree.count).toBe(reference.tree.count)
})
