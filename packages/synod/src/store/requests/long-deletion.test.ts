import { crc32 } from 'node:zlib'
import fc from 'fast-check'
import { expect, onTestFinished, test, vi } from 'vitest'
import { commandOf } from '../../../test/fixtures/store/store-command.ts'
import { compareResults, compareTargets, errors, putOf, rangeOf, ReplicatedStore } from '../index.ts'
import type { KeyValue, Operation, OperationResult, RequestOp, StoreContext, TxnRequest } from '../index.ts'
import { Page } from '../mvcc/revision-page.ts'
import { snapshotOf } from '../../../test/fixtures/store/snapshot-pieces.ts'
import { Watches } from '../watch/watches.ts'

// A member deletes only a limited number of keys per event loop tick, so a large deletion takes several steps. These
// tests check that the limit holds, and that clients cannot observe the steps.

const bytes = (text: string): Uint8Array => Uint8Array.from(text, (character) => character.charCodeAt(0))

const aKey = fc.integer({ min: 10, max: 40 }).map(String)
const onwards = { rangeEnd: bytes('\0') }
const remove = (key: string, end = '', prevKv = false): Operation & { type: 'deleteRange' } => ({
  type: 'deleteRange',
  key: bytes(key),
  rangeEnd: bytes(end),
  prevKv,
})
const txn = (...success: RequestOp[]): TxnRequest => ({ type: 'txn', compare: [], success, failure: [] })
const aDeletion = fc.tuple(aKey, fc.oneof(aKey, fc.constant('')), fc.boolean()).map((parts) => remove(...parts))
/** Two deletions with a read between them, partly in a nested transaction, and then a put. */
const aTxn = fc.tuple(aDeletion, aDeletion, aKey).map(([first, second, key]) => {
  const nested = txn(rangeOf(bytes('1'), onwards), second)
  return txn(first, nested, putOf(bytes(`5${key}`), bytes(key)))
})
const anOperation: fc.Arbitrary<Operation> = fc.oneof(
  {
    weight: 12,
    arbitrary: fc
      .tuple(aKey, fc.constantFrom(0n, 1n, 1n, 2n))
      .map(([key, lease]) => putOf(bytes(key), bytes('v'), { lease })),
  },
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
const commands = fc.array(fc.array(anOperation, { minLength: 1, maxLength: 8, size: 'max' }), {
  minLength: 5,
  maxLength: 20,
  size: 'max',
})

/** A state machine that records its results, and the events of a watch on all keys. */
class Member {
  readonly machine: ReplicatedStore
  readonly results: OperationResult[] = []
  readonly events: KeyValue[] = []
  private readonly watches: Watches
  private index = 0
  /** How many keys each step of the last command deleted. */
  deleted: number[] = []

  constructor(keysPerStep: number) {
    this.machine = new ReplicatedStore(crc32, keysPerStep)
    this.watches = new Watches(this.machine.store, () => undefined)
    this.machine.observe(this.watches)
    const request = { key: bytes('\0'), rangeEnd: bytes('\0'), from: 0, puts: true, deletions: true }
    this.watches.add(request, {
      isReady: true,
      take: (events) => void this.events.push(...events.map(({ kv }) => kv)),
      compacted: () => expect.unreachable(),
    })
  }

  /** Applies the operations as one command. Returns how many steps it took. */
  apply(operations: readonly Operation[], pairsMax = Infinity): number {
    const command = commandOf(operations)
    const context = { pairsMax, applied: (result: OperationResult) => void this.results.push(structuredClone(result)) }
    const contexts = operations.map(() => context as unknown as StoreContext)
    const { store } = this.machine

    // The total of deleted keys at the start of each step.
    const totals = [store.deletedKeys]
    this.index++
    let isPaused = this.machine.applyInSteps(this.index, command, contexts)
    // A command's buffer may be reused after the first step.
    command.fill(0)
    while (isPaused) {
      totals.push(store.deletedKeys)
      this.watches.work()
      isPaused = this.machine.proceed()
    }

    this.deleted = totals.map((total, i) => (totals[i + 1] ?? store.deletedKeys) - total)
    while (this.watches.work()) continue
    return totals.length
  }
}

/** A member that deletes 10 keys per step. It has the keys 100 to 199, five for each of the leases 1 to 20. */
function filled(): Member {
  const member = new Member(10)
  for (let id = 1n; id <= 20n; id++) member.apply([{ type: 'leaseGrant', id, ttlSeconds: 9 }])
  const puts = Array.from({ length: 100 }, (_, i) =>
    putOf(bytes(`${100 + i}`), bytes('v'), { lease: BigInt(1 + (i % 20)) }),
  )
  expect(member.apply(puts)).toBe(1)
  return member
}

// Goal: the number of steps in which a member deletes keys is not observable. Method: members with different step sizes
// apply the same commands.
test('a deletion in steps has one revision, and the same results and events as a deletion at once', () => {
  fc.assert(
    fc.property(commands, fc.integer({ min: 1, max: 5 }), (all, keysPerStep) => {
      const atOnce = new Member(Infinity)
      const inSteps = new Member(keysPerStep)

      for (const operations of all) {
        expect(atOnce.apply(operations)).toBe(1)
        inSteps.apply(operations)
      }

      expect(inSteps.results).toEqual(atOnce.results)
      expect(inSteps.events).toEqual(atOnce.events)
      expect(snapshotOf(inSteps.machine.store)).toEqual(snapshotOf(atOnce.machine.store))
    }),
    { numRuns: 100 },
  )
})

/** A comparison that holds if the key, or each key of the range, exists. */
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
  const machine = new ReplicatedStore(crc32, 3)
  const { store } = machine
  store.apply({ type: 'leaseGrant', id: 1n, ttlSeconds: 9 })
  for (let i = 10; i < 40; i++) store.apply(putOf(bytes(`${i}`), bytes('v'), { lease: 1n }))
  const { revision } = store

  // These reads use the newest revision (0), the one before the deletions, an older one and a later one.
  const everything = { rangeEnd: bytes('\0') }
  const readAll = (): unknown[] =>
    [0, revision, revision - 5, revision + 1].flatMap((asked) => [
      store.range(rangeOf(bytes('\0'), { ...everything, revision: asked })),
      store.range(rangeOf(bytes('\0'), { ...everything, revision: asked, limit: 4 })),
      store.range(rangeOf(bytes('\0'), { ...everything, revision: asked, countOnly: true })),
      store.range(rangeOf(bytes('10'), { revision: asked })),
      store.read({
        ...txn(rangeOf(bytes('\0'), { ...everything, revision: asked })),
        compare: [exists('10'), exists('1', '2')],
      }),
      store.read({ ...txn(), compare: [exists('0')] }),
    ])
  // Each of these deletes ten keys. The first also adds the key '0', which alone remains in the end.
  const deletions: Operation[] = [
    txn(putOf(bytes('0'), bytes('v')), remove('1', '2')),
    remove('2', '3'),
    { type: 'leaseRevoke', id: 1n },
  ]

  for (const operation of deletions) {
    const before = readAll()
    let steps = 0
    // Each step may delete three keys. The result is undefined until the last step.
    for (let result = store.begin(operation, 3); result === undefined; result = store.proceed(3)) {
      expect(readAll()).toEqual(before)
      steps++
    }
    expect(steps).toBeGreaterThan(3)
  }

  expect(store.range(rangeOf(bytes('\0'), everything))).toMatchObject({ count: 1, revision: revision + 3 })
})

test('a step deletes no more keys than its limit', () => {
  const member = new Member(10)
  member.apply([{ type: 'leaseGrant', id: 1n, ttlSeconds: 9 }])
  for (let i = 0; i < 100; i++) member.apply([putOf(bytes(`${1000 + i}`), bytes('v'), { lease: i < 50 ? 1n : 0n })])
  expect(member.machine.store.isBusy).toBe(false)

  // The revocation deletes the 50 keys with the lease, and the deletion the other 50. `apply` counts the steps.
  expect(member.apply([{ type: 'leaseRevoke', id: 1n }])).toBeGreaterThan(5)
  expect(member.apply([{ type: 'deleteRange', key: bytes('1'), rangeEnd: bytes('2'), prevKv: false }])).toBe(7)
  expect(member.results.at(-1)).toMatchObject({ type: 'deleteRange', deleted: 50 })
})

test.each<[string, Operation[]]>([
  ['a deletion that returns its pairs', [remove('1', '2', true)]],
  ['a transaction', [txn(remove('1', '15'), txn(remove('15', '2')))]],
  ['many small leases', Array.from({ length: 20 }, (_, i) => ({ type: 'leaseRevoke', id: BigInt(i + 1) }))],
  ['many single keys', Array.from({ length: 100 }, (_, i) => remove(`${100 + i}`))],
])('the limit per step applies to %s', (_, operations) => {
  const member = filled()

  member.apply(operations)

  expect(Math.max(...member.deleted)).toBe(10)
  expect(member.machine.store.tree.count).toBe(0)
})

test('a deletion collects at most pairsMax pairs, and none without a context', () => {
  const member = filled()
  const pairsMax = 7

  member.apply([remove('1', '15', true)], pairsMax)
  expect(member.results.at(-1)).toMatchObject({ deleted: 50, prevKvs: { length: 7 } })

  // A command has a context only if a client waits for its result. `observe()` without arguments removes the watch.
  // Nobody needs the pairs then, so none may be built.
  const keyValue = vi.spyOn(Page.prototype, 'keyValue')
  onTestFinished(() => keyValue.mockRestore())
  member.machine.observe()
  const index = 100
  const contexts = undefined
  member.machine.apply(index, commandOf([remove('15', '2', true)]), contexts)
  expect(keyValue).not.toHaveBeenCalled()
  expect(member.machine.store.tree.count).toBe(0)
})

test('a transaction is fully applied even if its response is too large', () => {
  const unlimited = filled()
  const limited = filled()
  // Each response has 50 pairs.
  const operations = [
    txn(remove('1', '15', true), putOf(bytes('a'), bytes('v'))),
    txn(rangeOf(bytes('1'), onwards), remove('150')),
  ]

  unlimited.apply(operations)
  limited.apply(operations, 49)

  expect(limited.results.slice(-2)).toEqual([errors.appliedWithoutAnswer, errors.appliedWithoutAnswer])
  expect(snapshotOf(limited.machine.store)).toEqual(snapshotOf(unlimited.machine.store))
})
