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
  /**
   * Set while the observer needs only the revision number. `changed` may then receive an empty list, which saves a
   * third of the time of a put.
   */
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
export interface WritableStore extends Ranged {
  readonly leases: Leases
  readonly observer: ChangeObserver | undefined
  /** The counts of operations, for metrics. */
  readonly tally: StoreCounters
  /** The last committed revision. */
  revision: number
  /** The total number of keys deleted so far. */
  deletedKeys: number
  /** Appends a change to the revision log, and returns its place (its position there). */
  add(change: Change): Place
}

const noBytes = new Uint8Array(0)
const noChanges: readonly KeyValue[] = []

/**
 * Writes the next revision: the _changes_ (puts and deletions of single keys) of one operation.
 *
 * `put` and `deleteRange` append their changes to the revision log at once. Readers stop at `committedEnd`, so they see
 * none of those changes until `commit` makes them visible together. For a transaction with two puts:
 *
 *                       log.end   committedEnd   this.revision   store.revision
 *     before            100       100            7               7
 *     after one put     101       100            8               7
 *     after both        102       100            8               7
 *     after `commit`    102       102            8               8
 *
 * Deleting many keys takes long, so it is done in steps, between which other work can run.
 *
 * A change is identified by its _place_, its position in the log, and a key by a numeric ID. `store.find` returns a
 * key's ID, and `store.table.current` the place of that key's value. Each returns 0 if there is none.
 */
export class RevisionWriter {
  private readonly store: WritableStore
  /** The number of changes in the revision so far. */
  private changeCount = 0
  /** The place of the first of them. */
  private firstChange: Place = 0
  /** How many keys one step may delete. */
  private keysPerStep = Infinity
  /** The current step ends when `store.deletedKeys` reaches this number. */
  private stepEnd = Infinity

  constructor(store: WritableStore) {
    this.store = store
  }

  /** The revision that a response reports, and that a read inside a transaction sees. */
  get revision(): number {
    return this.changeCount > 0 ? this.store.revision + 1 : this.store.revision
  }

  /** The first place after the completed revisions. */
  get committedEnd(): Place {
    return this.changeCount > 0 ? this.firstChange : this.store.log.end
  }

  /** Starts a step, after which a long deletion pauses. The step may delete up to `keysPerStep` keys. */
  beginStep(keysPerStep: number): void {
    this.keysPerStep = keysPerStep
    this.stepEnd = this.store.deletedKeys + keysPerStep
  }

  /**
   * Completes the revision if anything changed, and tells the observer. Returns `result` unchanged, for convenience.
   */
  commit<Result>(result: Result): Result {
    const { changeCount, firstChange, store } = this
    if (changeCount === 0) return result

    this.changeCount = 0
    store.revision++

    const { observer, revision } = store
    // A revision counts as large if it has more changes than one step may make.
    if (changeCount > this.keysPerStep && observer?.changedMuch !== undefined) {
      this.reportMany(firstChange, changeCount)
    } else if (observer?.changed !== undefined) {
      const pairs = observer.ignoresChanges === true ? noChanges : this.changesFrom(firstChange, changeCount)
      observer.changed(revision, pairs)
    }
    return result
  }

  /** Reports a large revision. If this closure were written inside `commit`, V8 would allocate for it on every call. */
  private reportMany(first: Place, count: number): void {
    this.store.observer?.changedMuch?.(this.store.revision, () => this.changesFrom(first, count))
  }

  private changesFrom(first: Place, count: number): KeyValue[] {
    const changes: KeyValue[] = []
    for (let i = 0; i < count; i++) changes.push(this.keyValue(first + i))
    return changes
  }

  private keyValue(place: Place): KeyValue {
    // `true` includes the value.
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

    // The log is divided into pages. `oldPage` has the key's current value, and is undefined if the key does not exist.
    const keyId = store.find(request.key)
    const oldPlace = store.table.current(keyId)
    const oldPage = oldPlace === 0 ? undefined : store.log.pageOf(oldPlace)
    const modRevision = store.revision + 1
    // `true` includes the value in the pair.
    const prevKv = request.prevKv ? oldPage?.keyValue(oldPlace, true) : undefined

    this.append({
      bytes: request.key,
      key: keyId,
      modRevision,
      position: this.changeCount,
      createRevision: oldPage?.createRevision(oldPlace) ?? modRevision,
      version: (oldPage?.version(oldPlace) ?? 0) + 1,
      lease: request.ignoreLease ? (oldPage?.lease(oldPlace) ?? 0n) : request.lease,
      value: request.ignoreValue ? (oldPage?.value(oldPlace) ?? noBytes) : request.value,
    })
    return { type: 'put', revision: modRevision, prevKv }
  }

  /** Deletes the keys in the request's range. `pairBudget` limits how many deleted pairs the result may hold. */
  *deleteRange(request: DeleteRangeRequest, pairBudget: PairBudget): Steps<DeleteRangeResult> {
    const { store } = this
    store.tally.deletes++
    const changesBefore = this.changeCount
    const firstDeletion = store.log.end

    // With `prevKv`, the client wants the deleted key-value pairs. They can get into the result in two ways:
    //
    // - Normally `collect` adds each pair just before its key is deleted, until the budget is used up.
    // - For a range of keys, that could delay the operations that follow. So if the budget comes with a `reader`, the
    //   result is returned without the pairs, and that reader fetches them from the log afterward.
    const prevKvs: KeyValue[] = []
    const collect = (key: KeyId): void => {
      if (request.prevKv && pairBudget.take(1)) prevKvs.push(this.keyValue(store.table.newest(key)))
    }
    const lateReader = request.prevKv && request.rangeEnd.length > 0 ? pairBudget.reader : undefined
    yield* this.deleteAll(keysInRange(store, request), lateReader === undefined ? collect : undefined)

    const result = {
      type: 'deleteRange',
      revision: this.revision,
      deleted: this.changeCount - changesBefore,
      prevKvs,
    } as const
    lateReader?.readLater(result, new DeletedPairs(store.log, firstDeletion, result.deleted))
    return result
  }

  /** Calls `beforeDelete` for each key, and deletes it. Yields whenever a step reaches its limit of deleted keys. */
  *deleteAll(toDelete: KeysToDelete, beforeDelete?: (key: KeyId) => void): Steps<void> {
    for (;;) {
      const keysLeftInStep = this.stepEnd - this.store.deletedKeys
      // Undefined means that `toDelete` has spent this step on preparing its keys.
      const keys = toDelete.next(keysLeftInStep)
      for (const key of keys ?? []) {
        beforeDelete?.(key)
        this.delete(key)
      }

      // A full batch has used up the step. A smaller one means that no keys are left.
      const wasLastBatch = keys !== undefined && keys.length < keysLeftInStep
      if (wasLastBatch) return
      yield
    }
  }

  private delete(key: KeyId): void {
    const { store } = this
    assert(store.table.exists(key), 'only existing keys are deleted')

    // A deletion is a change with version 0, and without a value or a lease.
    store.deletedKeys++
    this.append({
      bytes: store.table.view(key),
      key,
      modRevision: store.revision + 1,
      position: this.changeCount,
      createRevision: 0,
      version: 0,
      lease: 0n,
      value: noBytes,
    })
  }

  private append(change: Change): void {
    const place = this.store.add(change)
    if (this.changeCount === 0) this.firstChange = place
    this.changeCount++
  }
}

/**
 * The pairs that one request has deleted, to be read later. The request's deletions are consecutive changes in the log.
 * Each links to the previous change of its key (`older`), which has the deleted value.
 */
class DeletedPairs implements UnreadPairs {
  /** The number of pairs. */
  readonly found: number
  private readonly log: RevisionLog
  private readonly first: Place

  constructor(log: RevisionLog, first: Place, count: number) {
    this.log = log
    this.first = first
    this.found = count
  }

  /** Appends the pairs to `kvs`. `pace` adds up the estimated work, and says when to yield to other work. */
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
