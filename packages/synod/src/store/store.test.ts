import fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  putOf,
  checkTxn,
  errors,
  rangeOf,
  sortOrders,
  type Compare,
  type CompareOperand,
  type DeleteRangeRequest,
  type KeyValue,
  type Operation,
  type OperationResult,
  type PutRequest,
  type RangeRequest,
  type RangeResult,
  type RequestOp,
  type ResponseOp,
  Store,
  type StoreError,
  type TxnRequest,
} from './index.ts'
import { restored, snapshotOf } from '../../test/fixtures/store/snapshot-pieces.ts'

// Compares the store with a model that is too simple to be wrong: it keeps all changes forever, and computes each state
// by replaying them from the start. The file has the model, then generators of random requests, and then the tests.

const bytes = (text: string): Uint8Array => Uint8Array.from(text, (character) => character.charCodeAt(0))
const text = (value: Uint8Array): string => String.fromCharCode(...value)

interface ModelKv {
  readonly key: string
  readonly createRevision: number
  readonly modRevision: number
  readonly version: number
  readonly value: string
  readonly lease: bigint
}

interface ModelChange {
  readonly revision: number
  readonly key: string
  /** Undefined for a deletion. */
  readonly put: { readonly value: string; readonly lease: bigint } | undefined
}

/** The field of a pair for each of etcd's sort targets, and for each of its compare targets. */
const sortFields = ['key', 'version', 'createRevision', 'modRevision', 'value'] as const
const compareFields = ['version', 'createRevision', 'modRevision', 'value', 'lease'] as const

/** An empty end selects one key, and the end `\0` means no upper bound. */
function isInRange(candidate: string, key: Uint8Array, rangeEnd: Uint8Array): boolean {
  const start = text(key)
  const end = text(rangeEnd)
  if (end === '') return candidate === start
  return candidate >= start && (end === '\0' || candidate < end)
}

class Model {
  revision = 1
  compacted = 0
  readonly leases = new Set<bigint>()
  private changes: ModelChange[] = []
  /** The changes of the transaction in progress. */
  private pending: ModelChange[] = []

  /** The newest revision, including the transaction in progress. */
  private get newestRevision(): number {
    return this.revision + (this.pending.length > 0 ? 1 : 0)
  }

  /** The pairs that exist at a revision, in key order. */
  state(revision: number): ModelKv[] {
    const keys = new Map<string, ModelKv>()
    for (const change of [...this.changes, ...this.pending]) {
      if (change.revision > revision) continue
      const before = keys.get(change.key)
      if (change.put === undefined) keys.delete(change.key)
      else {
        keys.set(change.key, {
          key: change.key,
          createRevision: before?.createRevision ?? change.revision,
          modRevision: change.revision,
          version: (before?.version ?? 0) + 1,
          ...change.put,
        })
      }
    }
    return [...keys.values()].toSorted((a, b) => (a.key < b.key ? -1 : 1))
  }

  within(revision: number, key: Uint8Array, rangeEnd: Uint8Array): ModelKv[] {
    return this.state(revision).filter((kv) => isInRange(kv.key, key, rangeEnd))
  }

  range(request: RangeRequest): RangeResult | StoreError {
    if (request.revision > this.newestRevision) return errors.futureRevision
    if (request.revision > 0 && request.revision < this.compacted) return errors.compacted

    const all = this.within(
      request.revision > 0 ? request.revision : this.newestRevision,
      request.key,
      request.rangeEnd,
    )
    let kvs = all.filter(
      (kv) =>
        (request.minModRevision === 0 || kv.modRevision >= request.minModRevision) &&
        (request.maxModRevision === 0 || kv.modRevision <= request.maxModRevision) &&
        (request.minCreateRevision === 0 || kv.createRevision >= request.minCreateRevision) &&
        (request.maxCreateRevision === 0 || kv.createRevision <= request.maxCreateRevision),
    )

    const field = sortFields[request.sortTarget] ?? 'key'
    const direction = request.sortOrder === sortOrders.descend ? -1 : 1
    kvs = kvs.toSorted((a, b) => {
      if (a[field] === b[field]) return 0
      return a[field] < b[field] ? -direction : direction
    })

    const more = !request.countOnly && request.limit > 0 && kvs.length > request.limit
    if (request.countOnly) kvs = []
    else if (more) kvs = kvs.slice(0, request.limit)

    const returned = kvs.map((kv) => keyValueOf(kv, !request.keysOnly))
    return { type: 'range', revision: this.newestRevision, kvs: returned, more, count: all.length }
  }

  apply(operation: Operation): OperationResult {
    const result = this.run(operation)
    if (result.type === 'error') this.pending = []
    if (this.pending.length > 0) {
      this.revision++
      this.changes.push(...this.pending)
      this.pending = []
    }
    return result
  }

  private run(operation: Operation): OperationResult {
    // oxlint-disable-next-line typescript/switch-exhaustiveness-check -- the model covers only keys and leases
    switch (operation.type) {
      case 'put':
        return this.put(operation)
      case 'deleteRange':
        return this.delete(operation)
      case 'txn':
        return this.txn(operation)
      case 'compact':
        // The revision of the last compaction cannot be compacted again, except that 0 is accepted before the first.
        if (operation.revision < 0 || (operation.revision <= this.compacted && this.compacted > 0))
          return errors.compacted
        if (operation.revision > this.revision) return errors.futureRevision
        this.compacted = operation.revision
        return { type: 'compact', revision: this.revision }
      case 'leaseGrant':
        if (this.leases.has(operation.id)) return errors.leaseExists
        this.leases.add(operation.id)
        return { type: 'leaseGrant', revision: this.revision, id: operation.id, ttlSeconds: operation.ttlSeconds }
      case 'leaseRevoke': {
        if (!this.leases.delete(operation.id)) return errors.leaseNotFound
        const toDelete = this.state(this.revision).filter((kv) => kv.lease === operation.id)
        for (const { key } of toDelete) this.pending.push({ revision: this.revision + 1, key, put: undefined })
        return { type: 'leaseRevoke', revision: this.newestRevision }
      }
      default:
        throw new Error('not of this model')
    }
  }

  private put(request: PutRequest): OperationResult & ({ type: 'put' } | StoreError) {
    const [before] = this.within(this.newestRevision, request.key, bytes(''))
    if (before === undefined && (request.ignoreValue || request.ignoreLease)) return errors.keyNotFound
    if (request.lease !== 0n && !this.leases.has(request.lease)) return errors.leaseNotFound

    const value = request.ignoreValue ? (before?.value ?? '') : text(request.value)
    const lease = request.ignoreLease ? (before?.lease ?? 0n) : request.lease
    this.pending.push({ revision: this.revision + 1, key: text(request.key), put: { value, lease } })

    const prevKv = request.prevKv && before !== undefined ? keyValueOf(before) : undefined
    return { type: 'put', revision: this.newestRevision, prevKv }
  }

  private delete(request: DeleteRangeRequest): ResponseOp & { type: 'deleteRange' } {
    const toDelete = this.within(this.newestRevision, request.key, request.rangeEnd)
    for (const { key } of toDelete) this.pending.push({ revision: this.revision + 1, key, put: undefined })
    const prevKvs = request.prevKv ? toDelete.map((kv) => keyValueOf(kv)) : []
    return { type: 'deleteRange', revision: this.newestRevision, deleted: toDelete.length, prevKvs }
  }

  /** All comparisons see the state at `revision`, from before the outermost transaction. */
  private txn(request: TxnRequest): (ResponseOp & { type: 'txn' }) | StoreError {
    const before = this.state(this.revision)
    const succeeded = request.compare.every((compare) => modelHolds(before, compare))

    const responses: ResponseOp[] = []
    for (const op of succeeded ? request.success : request.failure) {
      const response = this.runInTxn(op)
      if (response.type === 'error') return response
      responses.push(response)
    }
    return { type: 'txn', revision: this.newestRevision, succeeded, responses }
  }

  private runInTxn(op: RequestOp): ResponseOp | StoreError {
    if (op === undefined) throw new Error('the generators make no empty operations')
    if (op.type === 'put') return this.put(op)
    if (op.type === 'deleteRange') return this.delete(op)
    if (op.type === 'txn') return this.txn(op)
    // A transaction cannot ask for its own revision by number.
    return op.revision > this.revision ? errors.futureRevision : this.range(op)
  }
}

const keyValueOf = (kv: ModelKv, withValue = true): KeyValue => ({
  ...kv,
  key: bytes(kv.key),
  value: bytes(withValue ? kv.value : ''),
})

function modelHolds(state: readonly ModelKv[], compare: Compare): boolean {
  const kvs = state.filter((kv) => isInRange(kv.key, compare.key, compare.rangeEnd))
  return kvs.length === 0 ? modelHoldsFor(undefined, compare) : kvs.every((kv) => modelHoldsFor(kv, compare))
}

function modelHoldsFor(kv: ModelKv | undefined, { target, operand, result }: Compare): boolean {
  const field = compareFields[target]
  if (field === undefined || (field === 'value' && kv === undefined)) return false

  // Both an absent key and an operand for another field count as zero.
  const zero = field === 'value' ? '' : 0n
  const expected = operand?.field === field ? valueOfOperand(operand) : zero
  const stored = kv?.[field] ?? zero
  const actual = typeof stored === 'number' ? BigInt(stored) : stored

  // etcd numbers the results equal, greater, less and not equal.
  const outcomes = [actual === expected, actual > expected, actual < expected, actual !== expected]
  return outcomes[result] === true
}

function valueOfOperand(operand: CompareOperand): bigint | string {
  if ('number' in operand) return BigInt(operand.number)
  return 'id' in operand ? operand.id : text(operand.bytes)
}

// Generators

const aKey = fc.constantFrom('a', 'b', 'ba', 'c', 'd', '\0', '\x7f', '\x80', '\xff', '\xff\xff').map(bytes)
const anEnd = fc.oneof(
  { weight: 3, arbitrary: fc.constant(bytes('')) },
  { weight: 2, arbitrary: fc.constant(bytes('\0')) },
  aKey,
)
const aLease = fc.constantFrom(0n, 0n, 1n, 2n, -9n)
const aRevision = fc.oneof({ weight: 2, arbitrary: fc.constant(0) }, fc.integer({ min: -1, max: 30 }))
/** A bound on the revisions of the pairs that a range returns. It is usually 0, which means no bound. */
const aRevisionFilter = fc.oneof({ weight: 4, arbitrary: fc.constant(0) }, fc.integer({ min: -1, max: 15 }))

const aPut: fc.Arbitrary<PutRequest> = fc
  .record({
    key: aKey,
    value: fc.constantFrom('', 'm', 'n', '\xff', 'long value').map(bytes),
    lease: aLease,
    prevKv: fc.boolean(),
    // One put in ten ignores its value, and one in ten its lease.
    ignore: fc.integer({ min: 0, max: 9 }),
  })
  .map(({ key, value, lease, prevKv, ignore }) => ({
    type: 'put',
    key,
    prevKv,
    ignoreValue: ignore === 0,
    value: ignore === 0 ? bytes('') : value,
    ignoreLease: ignore === 1,
    lease: ignore === 1 ? 0n : lease,
  }))
const aDelete: fc.Arbitrary<DeleteRangeRequest> = fc.record({
  type: fc.constant('deleteRange' as const),
  key: aKey,
  rangeEnd: anEnd,
  prevKv: fc.boolean(),
})
const aRange: fc.Arbitrary<RangeRequest> = fc.record({
  type: fc.constant('range' as const),
  key: aKey,
  rangeEnd: anEnd,
  limit: fc.integer({ min: -1, max: 4 }),
  revision: aRevision,
  sortOrder: fc.integer({ min: 0, max: 2 }),
  sortTarget: fc.integer({ min: 0, max: 4 }),
  serializable: fc.boolean(),
  keysOnly: fc.boolean(),
  countOnly: fc.boolean(),
  minModRevision: aRevisionFilter,
  maxModRevision: aRevisionFilter,
  minCreateRevision: aRevisionFilter,
  maxCreateRevision: aRevisionFilter,
})
const anOperand: fc.Arbitrary<CompareOperand | undefined> = fc.oneof(
  fc.constant(undefined),
  fc.record({
    field: fc.constantFrom('version' as const, 'createRevision' as const, 'modRevision' as const),
    number: fc.integer({ min: -1, max: 15 }),
  }),
  fc.record({ field: fc.constant('value' as const), bytes: fc.constantFrom('', 'm', 'n').map(bytes) }),
  fc.record({ field: fc.constant('lease' as const), id: aLease }),
)
const aCompare: fc.Arbitrary<Compare> = fc.record({
  result: fc.integer({ min: 0, max: 3 }),
  target: fc.integer({ min: 0, max: 4 }),
  key: aKey,
  rangeEnd: anEnd,
  operand: anOperand,
})
const { txn: aTxn } = fc.letrec<{ txn: TxnRequest; op: RequestOp }>((tie) => ({
  txn: fc.record({
    type: fc.constant('txn' as const),
    compare: fc.array(aCompare, { maxLength: 2 }),
    success: fc.array(tie('op'), { maxLength: 3 }),
    failure: fc.array(tie('op'), { maxLength: 2 }),
  }),
  op: fc.oneof({ maxDepth: 2 }, aPut, aRange, aDelete, tie('txn')),
}))
const anOperation: fc.Arbitrary<Operation> = fc.oneof(
  { weight: 8, arbitrary: aPut },
  { weight: 3, arbitrary: aDelete },
  { weight: 5, arbitrary: aTxn.filter((txn) => checkTxn(txn) === undefined) },
  {
    weight: 1,
    arbitrary: fc.record({
      type: fc.constant('compact' as const),
      revision: fc.integer({ min: -1, max: 30 }),
      physical: fc.boolean(),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      type: fc.constant('leaseGrant' as const),
      id: aLease.filter((id) => id !== 0n),
      ttlSeconds: fc.constant(60),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({ type: fc.constant('leaseRevoke' as const), id: aLease.filter((id) => id !== 0n) }),
  },
)

/** `reclaim` frees some of the compacted history, and `restore` replaces the store with one from its own snapshot. */
type Step =
  | { readonly operation: Operation }
  | { readonly range: RangeRequest }
  | { readonly reclaim: number }
  | { readonly restore: true }
const aStep: fc.Arbitrary<Step> = fc.oneof(
  { weight: 12, arbitrary: fc.record({ operation: anOperation }) },
  { weight: 8, arbitrary: fc.record({ range: aRange }) },
  { weight: 2, arbitrary: fc.record({ reclaim: fc.integer({ min: 1, max: 3 }) }) },
  { weight: 1, arbitrary: fc.constant({ restore: true as const }) },
)

/** The hash of the store's history up to `revision`, where 0 means the newest revision. */
function hash(store: Store, revision: number): number | StoreError {
  const hashing = store.hashKv(revision)
  return 'finish' in hashing ? hashing.finish() : hashing
}

test('the store matches a simple model for any sequence of requests', () => {
  fc.assert(
    fc.property(fc.array(aStep, { minLength: 1, maxLength: 60 }), (steps) => {
      const model = new Model()
      let store = new Store()
      /** Applies the same operations, but never reclaims and is never restored. */
      const twin = new Store()

      for (const step of steps) {
        if ('operation' in step) {
          const wanted = model.apply(step.operation)
          expect(store.apply(step.operation)).toEqual(wanted)
          expect(twin.apply(step.operation)).toEqual(wanted)
          expect(store.revision).toBe(model.revision)
        } else if ('range' in step) {
          expect(store.range(step.range)).toEqual(model.range(step.range))
        } else if ('reclaim' in step) {
          store.reclaim(step.reclaim)
        } else {
          store = restored(snapshotOf(store))
        }
      }

      // At the end, the leases and the number of keys must match the model.
      expect([...store.leases.values()].map((lease) => lease.id)).toEqual([...model.leases.keys()])
      for (const lease of store.leases.values()) {
        const attached = model.state(model.revision).filter((kv) => kv.lease === lease.id)
        expect(lease.sortedKeys().map((key) => key.text)).toEqual(attached.map((kv) => kv.key))
      }
      expect(store.tree.count).toBe(model.state(model.revision).length)

      // Reclaiming and restoring must not have affected any hash, or the snapshot.
      for (let revision = 0; revision <= model.revision + 1; revision++)
        expect(hash(store, revision)).toEqual(hash(twin, revision))
      expect(Buffer.concat(snapshotOf(store)).equals(Buffer.concat(snapshotOf(twin)))).toBe(true)
    }),
    { numRuns: 400 },
  )
})

test('the hash distinguishes states that differ in one value, one lease or one deletion', () => {
  const put = (value: string, lease = 0n): Operation => putOf(bytes('k'), bytes(value), { lease })
  const grant: Operation = { type: 'leaseGrant', id: 1n, ttlSeconds: 60 }
  const deletion: Operation = { type: 'deleteRange', key: bytes('k'), rangeEnd: bytes(''), prevKv: false }
  const histories = [
    [put('1'), put('2')],
    [put('1'), put('3')],
    [grant, put('1'), put('2', 1n)],
    [put('1'), deletion],
  ]

  const hashes = histories.map((history) => {
    const store = new Store()
    for (const operation of history) store.apply(operation)
    return hash(store, 0)
  })

  expect(new Set(hashes).size).toBe(histories.length)
})

// Members of two releases compare these values. The numbers were computed by the released builds: never update them.
test('the hash is the same as in earlier releases, before and after a compaction', () => {
  const store = new Store()
  store.apply({ type: 'leaseGrant', id: 7n, ttlSeconds: 60 })
  store.apply(putOf(bytes('a'), bytes('1')))
  store.apply(putOf(bytes('b'), bytes('2'), { lease: 7n }))
  store.apply({ type: 'deleteRange', key: bytes('a'), rangeEnd: bytes(''), prevKv: false })
  store.apply(putOf(bytes('b'), bytes('3')))
  expect([hash(store, 4), hash(store, 5)]).toEqual([1_961_147_105, 2_789_703_018])

  store.apply({ type: 'compact', revision: 4, physical: false })
  expect([hash(store, 4), hash(store, 5)]).toEqual([2_274_592_102, 1_980_660_441])
})

test('paging at one revision gives exact counts and misses nothing while others write', () => {
  const store = new Store()
  const put = (key: string): OperationResult => store.apply(putOf(bytes(key), bytes('v')))
  for (let i = 0; i < 2000; i++) put(`key${String(i).padStart(5, '0')}`)
  const revision = store.revision

  const seen: string[] = []
  for (let from = 'key'; from !== '';) {
    const page = store.range(rangeOf(bytes(from), { rangeEnd: bytes('kez'), limit: 300, revision, keysOnly: true }))
    if (page.type === 'error') throw new Error(page.message)

    expect(page.count).toBe(2000 - seen.length)
    seen.push(...page.kvs.map((kv) => text(kv.key)))
    from = page.more ? `${seen.at(-1)}\0` : ''

    // Between the pages, other clients add keys and delete many of those that are still to be read.
    for (let i = 0; i < 100; i++) put(`key${String(i * 7).padStart(5, '0')}x${seen.length}`)
    store.apply({ type: 'deleteRange', key: bytes(`key00${seen.length}`), rangeEnd: bytes('kez'), prevKv: false })
  }

  expect(seen).toHaveLength(2000)
  expect(new Set(seen).size).toBe(2000)
})
