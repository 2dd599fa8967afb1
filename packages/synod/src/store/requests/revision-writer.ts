import { assert, type Steps } from '../../core/index.ts'
import type { DeleteRangeRequest, DeleteRangeResult, KeyValue, PutRequest, PutResult } from '../../wire/requests.ts'
import { errors, type StoreError } from '../errors.ts'
import type { Change, KeyId, Place } from '../key.ts'
import type { Leases } from '../leases/leases.ts'
import type { PairBudget } from '../limits/pair-budget.ts'
import type { RevisionLog } from '../mvcc/revisions.ts'
import { keysInRange, type KeysToDelete } from './long-deletion.ts'
import { costs, type Pace } from './pace.ts'
import type { Ranged } from './range-scan.ts'
import type { UnreadPairs } from './range.ts'

/** Receives the changes of each revision. */
export interface ChangeObserver {
  /** Receives all changes of one revision, in order. A deletion has only its key, its revision and version 0. */
  changed?(revision: number, changes: readonly KeyValue[]): void
  /** While this is true, `changed` may receive an empty list. Building the list takes a third of a put's time. */
  readonly ignoresChanges?: boolean
  /** Called instead of `changed` when a revision has so many changes that building the list would take long. */
  changedMuch?(revision: number, changes: () => readonly KeyValue[]): void
}

/** How many operations of each kind a store has run. */
export interface StoreCounters {
  puts: number
  /** The number of `deleteRange` operations, not of deleted keys. */
  deletes: number
  ranges: number
  txns: number
}

/** The parts of the store that writes use. */
export interface Written extends Ranged {
  readonly leases: Leases
  readonly observer: ChangeObserver | undefined
  readonly tally: StoreCounters
  revision: number
  deletedKeys: number
  add(change: Change): Place
}

const noBytes = new Uint8Array(0)
const noChanges: readonly KeyValue[] = []

/**
 * Writes the next revision: the puts and deletions of one operation, which `commit` makes visible together.
 *
 * The `Store` and its `Transactions` call `put` and `deleteRange`. Each appends changes to the revision log at once,
 * but readers stop at `committedEnd`, so they see none of them before the commit. A `Place` is a position in that log.
 */
export class RevisionWriter {
  private readonly store: Written
  /** The number of changes in the revision so far, and the place of the first. */
  private changes = 0
  private firstChange: Place = 0
  /** How many keys the current step may delete, and the value of `deletedKeys` at which it ends. */
  private keysPerStep = Infinity
  private stepEnd = Infinity

  constructor(store: Written) {
    this.store = store
  }

  /** The revision that a response reports, and that a read inside a transaction sees. */
  get revision(): number {
    return this.changes > 0 ? this.store.revision + 1 : this.store.revision
  }

  /** The first place after the completed revisions. */
  get committedEnd(): Place {
    return this.changes > 0 ? this.firstChange : this.store.log.end
  }

  /** Starts a step, after which a long deletion pauses. The step may delete up to `keysPerStep` keys. */
  beginStep(keysPerStep: number): void {
    this.keysPerStep = keysPerStep
    this.stepEnd = this.store.deletedKeys + keysPerStep
  }

  /** Completes the revision if anything changed, and returns `result`. */
  commit<Result>(result: Result): Result {
    const { changes, firstChange, store } = this
    if (changes === 0) return result

    this.changes = 0
    store.revision++

    const { observer, revision } = store
    if (changes > this.keysPerStep && observer?.changedMuch !== undefined) {
      this.reportMany(firstChange, changes)
    } else if (observer?.changed !== undefined) {
      const pairs = observer.ignoresChanges === true ? noChanges : this.changesFrom(firstChange, changes)
      observer.changed(revision, pairs)
    }
    return result
  }

  /** This is a separate method so that `commit` allocates no closure. */
  private reportMany(first: Place, count: number): void {
    this.store.observer?.changedMuch?.(this.store.revision, () => this.changesFrom(first, count))
  }

  private changesFrom(first: Place, count: number): KeyValue[] {
    const changes: KeyValue[] = []
    for (let i = 0; i < count; i++) changes.push(this.keyValue(first + i))
    return changes
  }

  private keyValue(place: Place): KeyValue {
    return this.store.log.pageOf(place).keyValue(place, true)
  }

  /** Returns the error with which the put must be rejected, or undefined if it can be applied. */
  checkPut({ key, lease, ignoreValue, ignoreLease }: PutRequest): StoreError | undefined {
    const { store } = this
    const needsExistingKey = ignoreValue || ignoreLease
    if (needsExistingKey && store.table.current(store.find(key)) === 0) return errors.keyNotFound
    if (lease !== 0n && store.leases.get(lease) === undefined) return errors.leaseNotFound
    return undefined
  }

  /** The request must have passed `checkPut`. */
  put(request: PutRequest): PutResult {
    const { store } = this
    store.tally.puts++

    // `before` is the place of the key's current value. If the key does not exist, it is 0 and there is no page.
    const key = store.find(request.key)
    const before = store.table.current(key)
    const page = before === 0 ? undefined : store.log.pageOf(before)
    const modRevision = store.revision + 1
    const prevKv = request.prevKv ? page?.keyValue(before, true) : undefined

    this.append({
      bytes: request.key,
      key,
      modRevision,
      position: this.changes,
      createRevision: page?.createRevision(before) ?? modRevision,
      version: (page?.version(before) ?? 0) + 1,
      lease: request.ignoreLease ? (page?.lease(before) ?? 0n) : request.lease,
      value: request.ignoreValue ? (page?.value(before) ?? noBytes) : request.value,
    })
    return { type: 'put', revision: modRevision, prevKv }
  }

  *deleteRange(request: DeleteRangeRequest, pairBudget: PairBudget): Steps<DeleteRangeResult> {
    const { store } = this
    store.tally.deletes++
    const changesBefore = this.changes
    const first = store.log.end

    // If the client wants the deleted pairs, either collect them now, or leave them to a reader that runs afterward.
    const prevKvs: KeyValue[] = []
    const collect = (key: KeyId): void => {
      if (request.prevKv && pairBudget.take(1)) prevKvs.push(this.keyValue(store.table.newest(key)))
    }
    const reader = request.prevKv && request.rangeEnd.length > 0 ? pairBudget.reader : undefined
    yield* this.deleteAll(keysInRange(store, request), reader === undefined ? collect : undefined)

    const result = {
      type: 'deleteRange',
      revision: this.revision,
      deleted: this.changes - changesBefore,
      prevKvs,
    } as const
    reader?.readLater(result, new DeletedPairs(store.log, first, result.deleted))
    return result
  }

  /** Calls `beforeDelete` for each key, and deletes it. Yields whenever a step reaches its limit of deleted keys. */
  *deleteAll(toDelete: KeysToDelete, beforeDelete?: (key: KeyId) => void): Steps<void> {
    for (;;) {
      const most = this.stepEnd - this.store.deletedKeys
      // Undefined means that `toDelete` has spent this step on preparing its keys.
      const keys = toDelete.next(most)
      for (const key of keys ?? []) {
        beforeDelete?.(key)
        this.delete(key)
      }

      const wasLastBatch = keys !== undefined && keys.length < most
      if (wasLastBatch) return
      yield
    }
  }

  private delete(key: KeyId): void {
    const { store } = this
    assert(store.table.exists(key), 'only existing keys are deleted')

    store.deletedKeys++
    this.append({
      bytes: store.table.view(key),
      key,
      modRevision: store.revision + 1,
      position: this.changes,
      createRevision: 0,
      version: 0,
      lease: 0n,
      value: noBytes,
    })
  }

  private append(change: Change): void {
    const place = this.store.add(change)
    if (this.changes === 0) this.firstChange = place
    this.changes++
  }
}

/**
 * The pairs that one request has deleted. Its deletions are consecutive changes in the log, and the change that
 * precedes each for the same key (`older`) has the deleted value.
 */
class DeletedPairs implements UnreadPairs {
  readonly found: number
  private readonly log: RevisionLog
  private readonly first: Place

  constructor(log: RevisionLog, first: Place, count: number) {
    this.log = log
    this.first = first
    this.found = count
  }

  *read(kvs: KeyValue[], pace: Pace): ReturnType<UnreadPairs['read']> {
    const { log, first, found } = this
    for (let deletion = first; deletion < first + found; deletion++) {
      if (pace.endsStep()) yield

      const place = log.pageOf(deletion).older(deletion)
      const kv = log.pageOf(place).keyValue(place, true)
      kvs.push(kv)
      pace.spend(costs.key + costs.pair + kv.key.length * costs.byteCopied)
    }
    return { count: found, more: false }
  }
}
