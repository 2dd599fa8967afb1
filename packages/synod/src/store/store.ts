import { crc32, present, type Checksum, finish, type Steps } from '../core/index.ts'
import type {
  DeleteRangeRequest,
  DeleteRangeResult,
  PutRequest,
  PutResult,
  RangeRequest,
  RangeResult,
  TxnRequest,
  TxnResult,
} from '../wire/requests.ts'
import { confusesRanges, hasSameJoinedText, isSameRange } from './auth/permission-ranges.ts'
import { Users } from './auth/users.ts'
import { errors, removedOtherPermission, type StoreError } from './errors.ts'
import type { Change, KeyId, Place } from './key.ts'
import { Leases, type Lease } from './leases/leases.ts'
import { hasRule, impliedLevel, lastLegacyLevel, requireSupported, type LevelRule } from './levels.ts'
import { Alarms, type Alarm } from './limits/alarms.ts'
import { PairBudget, type LateReader } from './limits/pair-budget.ts'
import { heapBytesFor } from './limits/capacity.ts'
import { KeyIndex } from './mvcc/key-index.ts'
import { KeyTable } from './mvcc/key-table.ts'
import type { KeyTree } from './mvcc/key-tree.ts'
import { Keys } from './mvcc/keys.ts'
import { Reclaiming } from './mvcc/reclaiming.ts'
import { RevisionLog } from './mvcc/revisions.ts'
import { StateHash } from './mvcc/state-hash.ts'
import { countKeysToDelete, keysInOrder } from './requests/long-deletion.ts'
import type {
  AlarmOperation,
  HashReportOperation,
  HashRequestOperation,
  LeaseExpireOperation,
  Operation,
  UsersChange,
} from './operations/operation-types.ts'
import { withoutCaller, type BareOperation } from './operations/operation-types.ts'
import { rowOf } from './operations/table.ts'
import { checkRevision, evaluateRange, type Moment } from './requests/range.ts'
import { RevisionWriter, type ChangeObserver, type StoreCounters } from './requests/revision-writer.ts'
import { Pace } from './requests/pace.ts'
import { Transactions } from './requests/transactions.ts'
import { copyOp, copyTxn, operationsOf, type TxnPath } from './requests/txn-path.ts'

export type { StoreCounters }

/** The results of operations other than key requests. `revision` is the store's revision after the operation. */
export type PlainResult =
  | { readonly type: 'compact' | 'leaseRevoke' | 'leaseLead' | 'users' | 'nothing'; readonly revision: number }
  | { readonly type: 'leaseGrant'; readonly revision: number; readonly id: bigint; readonly ttlSeconds: number }
  /** `alarm` is the alarm that was raised or cleared, or undefined if there was none to clear. */
  | { readonly type: 'alarm'; readonly revision: number; readonly alarm: Alarm | undefined }
  /** `expired` is false if the lease had already ended, or if a new grant or a new leader has voided the expiration. */
  | { readonly type: 'leaseExpire'; readonly revision: number; readonly expired: boolean }

/** The result of applying an operation. `type` is `'error'` if the store rejected the operation. */
export type OperationResult = PutResult | DeleteRangeResult | TxnResult | PlainResult | StoreError

/** Is notified of changes as they are applied, before clients get their responses. It must not modify the store. */
export interface StoreObserver extends ChangeObserver {
  /** A lease was granted or regranted. */
  granted?(lease: Lease): void
  /** A lease was revoked or has expired. */
  ended?(lease: Lease, hasExpired?: boolean): void
  /** A member asks for a lease's remaining TTL. `question` is the ID of the request. */
  asked?(id: bigint, question: bigint): void
  /** A member asks the leader to renew a lease. */
  renewalAsked?(id: bigint, question: bigint): void
  /** The leader responds to one of these two requests, with the lease's TTL in `seconds`. */
  told?(question: bigint, seconds: number): void
  /**
   * A member starts a corruption check, or reports its result.
   *
   * @internal
   */
  checked?(operation: HashRequestOperation | HashReportOperation): void
  /** Users, roles or permissions have changed, or authentication was enabled or disabled. */
  usersChanged?(): void
  /**
   * The store has skipped revisions after a recovery.
   *
   * @internal
   */
  skipped?(): void
  /** A snapshot has replaced the whole state. */
  restored?(store: Store): void
}

/**
 * An in-memory, multi-version key-value store with etcd's semantics. Its state depends only on the operations that were
 * applied and on their order.
 *
 * The store expects valid requests: for example, keys must not be empty. Errors that depend on the state are returned
 * as `StoreError` values, never thrown.
 *
 * A revision is a number that grows by one with each operation that changes keys. Three structures hold the data:
 *
 * - `log` has every change to a key, in order. A `Place` is the position of a change in it, and 0 means none.
 * - `table` has a record for each key, which points to its newest change. A `KeyId` names a record, and 0 means none.
 * - `tree` has the keys in sorted order.
 *
 * A _compaction_ makes the revisions before a given one unreadable. Their memory is then _reclaimed_, in small steps.
 *
 * `ReplicatedStore` calls `beginFor` for each decided operation. Most finish at once. A _long_ operation, which deletes
 * or compares many keys, continues in steps through `proceed`, so that it does not block the event loop. Such work is
 * written as a generator (`Steps`) that yields between steps. A `Pace` counts the work of one request, and says when a
 * step is full. `finish` runs all steps without a pause.
 *
 * An operation takes this path:
 *
 *     beginFor      checks permissions and alarms
 *     run           dispatches on the type, and returns the result of an operation that has no steps
 *     runOrDefer    keeps the steps of a deletion, a transaction or a lease's end, and runs them now unless it is long
 *     proceed       runs the next step, and commits the revision after the last
 *
 * A "pair" is a key with its value, as a result returns it. A `PairBudget` limits the pairs in one result, so that they
 * cannot exhaust the heap. A read or an operation may also be given a `LateReader`, which fills in the pairs of its
 * result afterward, so that reading them delays no other operation.
 */
export class Store {
  readonly table: KeyTable = new KeyTable()
  /** Finds a key's record by its bytes, and keeps `tree` up to date. */
  readonly index: KeyIndex = new KeyIndex(this.table)
  readonly tree: KeyTree = this.index.tree
  readonly log: RevisionLog = new RevisionLog(this.table)
  /** Reads keys and their values from the three structures. */
  readonly keys: Keys = new Keys(this.table, this.tree)
  readonly leases: Leases = new Leases(this.table)
  readonly alarms: Alarms = new Alarms()
  readonly users: Users = new Users()
  readonly checksum: Checksum

  observer: StoreObserver | undefined
  /** Counts the operations on this member. The counts are not replicated. */
  tally: StoreCounters = { puts: 0, deletes: 0, ranges: 0, txns: 0 }
  /** The newest revision. An empty store starts at 1. */
  revision = 1
  /** The revision of the last compaction, or 0 if there was none. Earlier revisions can no longer be read. */
  compacted = 0
  /**
   * Whether snapshots include the deletions that were made in the revision `compacted`. Suppose that revision 10
   * deleted a key, and the store is then compacted at 10. A watch may still start at 10, and must see that deletion.
   *
   * A snapshot may include such deletions only if every member still has them, which is guaranteed for a compaction at
   * cluster level 2 or higher (see `level`). At lower levels, loading a snapshot drops them.
   */
  sharesCompactedRevision = false
  /** Counts the keys deleted on this member, to limit the size of a step. The count is not replicated. */
  deletedKeys = 0

  /** The highest level to which an operation has raised the cluster. */
  private raisedLevel = 0
  /** The remaining steps of the operation in progress. */
  private steps: Steps<OperationResult> | undefined
  /** Collects the changes of an operation, and commits them as one revision. */
  private readonly writer: RevisionWriter = new RevisionWriter(this)
  private readonly transactions: Transactions = new Transactions(this, this.writer)
  /** Frees the memory of compacted revisions, a little at a time. */
  private readonly reclaiming: Reclaiming = new Reclaiming(this.log, (key, place) => this.removeKeyIfGone(key, place))

  constructor(checksum: Checksum = crc32) {
    this.checksum = checksum
  }

  /**
   * The cluster level, which lets members of different releases work together. It says which operations, rules and
   * snapshot format are in force, and never decreases. Having users implies level 1, even without a raise.
   */
  get level(): number {
    return Math.max(this.raisedLevel, impliedLevel(this.users))
  }

  /**
   * Whether a rule is in force at the current level.
   *
   * @internal
   */
  hasRule(rule: LevelRule): boolean {
    return hasRule(this.level, rule)
  }

  /**
   * Raises the cluster level, unless it is already as high. Throws `Incompatible` if this release lacks the level.
   *
   * @internal
   */
  raiseLevel(level: number): void {
    requireSupported(level)
    this.raisedLevel = Math.max(this.raisedLevel, level)
  }

  /** The approximate size in bytes of all keys, values and revisions not yet reclaimed. The quota applies to this. */
  get sizeBytes(): number {
    return this.log.size
  }

  /**
   * The part of `sizeBytes` that reads can return. It is equal on members with the same data, regardless of how they
   * received it and how much they have reclaimed.
   */
  get sizeInUseBytes(): number {
    return this.log.readableSize(this.compacted)
  }

  /** The approximate number of bytes that the store uses on V8's heap. */
  get heapBytes(): number {
    return heapBytesFor(this)
  }

  /**
   * Reads a key or a range of keys. It never sees part of an operation that is still in progress. Returns an error if
   * the requested revision is compacted or in the future, or if the result would have more than `pairsMax` pairs.
   */
  range(request: RangeRequest, pairsMax: number = Infinity): RangeResult | StoreError {
    this.tally.ranges++
    return evaluateRange(this, request, this.committedMoment, pairsMax)
  }

  /** Runs a valid read-only transaction, with the same guarantees and limit as `range`. */
  read(txn: TxnRequest, pairsMax: number = Infinity): TxnResult | StoreError {
    this.tally.txns++
    return finish(this.transactions.read(txn, this.committedMoment, new PairBudget(pairsMax), new Pace()))
  }

  /**
   * Like `range` and `read`, but in steps, and leaves the pairs of ranges to `reader`. The result shows the state at
   * the first step. From the first pause until the reader has finished, the caller must keep the log from being
   * reclaimed.
   *
   * @internal
   */
  *readInSteps(
    request: RangeRequest | TxnRequest,
    pairsMax: number,
    reader: LateReader,
    pace: Pace,
  ): Steps<RangeResult | TxnResult | StoreError> {
    const { committedMoment: now, transactions } = this
    const pairBudget = new PairBudget(pairsMax, reader)
    if (request.type === 'range') {
      const error = checkRevision(request.revision, now.revision, now.compacted)
      return error ?? transactions.range(request, now, pairBudget)
    }

    this.tally.txns++
    return yield* transactions.read(request, now, pairBudget, pace)
  }

  /**
   * The state that reads see: the newest revision. An operation in progress has already appended its changes to the
   * log, so reads stop at `end`, the place of the first such change.
   */
  private get committedMoment(): Moment {
    return { revision: this.revision, compacted: this.compacted, end: this.writer.committedEnd }
  }

  /** Applies one decided operation and returns its result. */
  apply(operation: Operation): OperationResult {
    return present(this.begin(operation, Infinity), 'without a limit, one step is enough')
  }

  /**
   * Like `apply`, but does not finish a long operation. It then returns undefined, and the caller must call `proceed`
   * until that returns the result.
   *
   * `keysLeft` is how many more keys may be deleted in the caller's current step. An operation is long if it deletes
   * more than that, or if it compares many keys.
   *
   * `pairsMax` limits the number of pairs in the result, and does not affect the state. Pass 0 if no client waits for
   * the result.
   */
  begin(operation: Operation, keysLeft: number, pairsMax: number = Infinity): OperationResult | undefined {
    return this.beginFor(operation, keysLeft, pairsMax, undefined)
  }

  /**
   * Like `begin`, but leaves the pairs of ranges and deletions to `reader`.
   *
   * @internal
   */
  beginFor(
    operation: Operation,
    keysLeft: number,
    pairsMax: number,
    reader: LateReader | undefined,
  ): OperationResult | undefined {
    const refused = this.checkPermission(operation) ?? this.checkAlarms(operation)
    if (refused !== undefined) return refused

    return this.run(withoutCaller(operation), keysLeft, pairsMax, reader)
  }

  /**
   * Runs the next step of the operation that `begin` started. Returns its result, or undefined if more steps remain.
   */
  proceed(keysPerStep: number): OperationResult | undefined {
    this.writer.beginStep(keysPerStep)
    const step = present(this.steps, 'an operation is in progress').next()
    if (step.done !== true) return undefined

    this.steps = undefined
    return this.writer.commit(step.value)
  }

  /**
   * Whether an operation is in progress. Reads still see the previous revision, but leases may reflect some of the
   * operation's changes.
   */
  get isBusy(): boolean {
    return this.steps !== undefined
  }

  /**
   * Runs a short operation to its end, and returns its result. A long one is left to `proceed`, and gives undefined.
   */
  private runOrDefer(steps: Steps<OperationResult>, isLong: boolean): OperationResult | undefined {
    this.steps = steps
    return isLong ? undefined : this.proceed(Infinity)
  }

  /**
   * Applies an operation that has passed the checks of permissions and alarms. Returns undefined for a long one that is
   * not finished. The cases that end with `break` have no result of their own.
   */
  private run(
    operation: BareOperation,
    keysLeft: number,
    pairsMax: number,
    reader: LateReader | undefined,
  ): OperationResult | undefined {
    switch (operation.type) {
      case 'put':
        return this.put(operation)
      case 'deleteRange':
        return this.beginDeletion(operation, keysLeft, new PairBudget(pairsMax, reader))
      case 'txn':
        return this.beginTxn(operation, keysLeft, new PairBudget(pairsMax, reader))
      case 'compact':
        return this.compact(operation.revision)
      case 'leaseGrant':
        return this.reportGrant(this.leases.grant(operation.id, operation.ttlSeconds))
      case 'leaseRegrant':
        return this.reportGrant(this.leases.regrant(operation.id))
      case 'leaseRevoke':
        return this.revoke(operation.id, keysLeft)
      case 'leaseExpire':
        return this.expire(operation, keysLeft)
      // A new leader claims the leases, so that its predecessors can no longer expire them.
      case 'leaseLead':
        this.leases.lead(operation.term)
        return { type: 'leaseLead', revision: this.revision }
      // The leader records how much time the leases have used up, for the benefit of the next leader.
      case 'leaseCheckpoint':
        if (this.hasRule('lease-checkpoints')) this.leases.checkpoint(operation)
        break
      case 'upgrade':
        // This is the older form of `raiseLevel`, for level 2 only.
        this.raiseLevel(lastLegacyLevel)
        // A member that ran an earlier release for a while has missed the first `upgrade`, and the lease checkpoints
        // after it. As the leader, that member proposes `upgrade` again. So a repeated `upgrade` is a sign that the
        // checkpoints in this store may be out of date.
        this.leases.discardStaleCheckpoints()
        break
      case 'raiseLevel':
        this.raiseLevel(operation.level)
        break
      case 'alarm':
        return this.changeAlarm(operation)
      // The next five carry messages between members through the log, and do not change the store.
      case 'leaseAsk':
        this.observer?.asked?.(operation.id, operation.question)
        break
      case 'leaseRenew':
        this.observer?.renewalAsked?.(operation.id, operation.question)
        break
      case 'leaseTell':
        this.observer?.told?.(operation.question, operation.seconds)
        break
      case 'hashRequest':
      case 'hashReport':
        this.observer?.checked?.(operation)
        break
      case 'users':
        return this.changeUsers(operation.change)
      // A user has logged in, or a login is extended. `keep` returns an error or undefined.
      case 'session':
        return this.users.keep(operation) ?? { type: 'users', revision: this.revision }
      case 'nothing':
        break
      default:
        operation satisfies never
    }
    return { type: 'nothing', revision: this.revision }
  }

  private put(request: PutRequest): OperationResult {
    const result = this.writer.checkPut(request) ?? this.writer.put(request)
    return this.writer.commit(result)
  }

  private beginDeletion(
    deletion: DeleteRangeRequest,
    keysLeft: number,
    pairBudget: PairBudget,
  ): OperationResult | undefined {
    const isLong = countKeysToDelete(this, deletion) > keysLeft
    // The request's bytes are a view into the log entry. A long operation outlives this call, so it needs a copy.
    const request = isLong ? copyOp(deletion) : deletion
    return this.runOrDefer(this.writer.deleteRange(request, pairBudget), isLong)
  }

  private beginTxn(txn: TxnRequest, keysLeft: number, pairBudget: PairBudget): OperationResult | undefined {
    this.tally.txns++

    const path = this.choosePathIfQuick(txn, keysLeft)
    if (path?.type === 'error') return path

    // A transaction is short, and runs to its end now, if its path is known and deletes few enough keys.
    if (path !== undefined && this.keysDeletedBy(path) <= keysLeft)
      return this.runOrDefer(this.transactions.run(path, pairBudget), false)

    // Nothing has changed yet, so a long transaction starts over with a copy of its bytes.
    return this.runOrDefer(this.runLongTxn(copyTxn(txn), pairBudget), true)
  }

  /**
   * Evaluates a transaction's comparisons, and returns its path: the branches that they choose. Returns undefined if
   * that takes more than one step, unless `keysLeft` is Infinity, with which the caller asks for no pauses.
   */
  private choosePathIfQuick(txn: TxnRequest, keysLeft: number): TxnPath | StoreError | undefined {
    const choosing = this.transactions.choose(txn, this.committedMoment, new Pace())
    const firstStep = choosing.next()
    if (firstStep.done === true) return firstStep.value
    return keysLeft === Infinity ? finish(choosing) : undefined
  }

  private keysDeletedBy(path: TxnPath): number {
    let keys = 0
    for (const op of operationsOf(path)) if (op.type === 'deleteRange') keys += countKeysToDelete(this, op)
    return keys
  }

  private *runLongTxn(txn: TxnRequest, pairBudget: PairBudget): Steps<OperationResult> {
    const path = yield* this.transactions.choose(txn, this.committedMoment, new Pace())
    return path.type === 'error' ? path : yield* this.transactions.run(path, pairBudget)
  }

  /**
   * Returns an error if an active alarm forbids the request. This is checked both before proposing and when applying.
   */
  checkAlarms(request: Operation): StoreError | undefined {
    const { alarms } = this
    if (!alarms.noSpace && !alarms.corrupt) return undefined

    // The table of operations has a row for each type, which says what alarms forbid it.
    const bare = withoutCaller(request)
    return rowOf(bare).alarm(alarms, bare)
  }

  /**
   * Returns an error if the operation's caller lacks the permission for it.
   *
   * @internal
   */
  checkPermission(operation: Operation): StoreError | undefined {
    if (!this.users.enabled) return undefined

    // An authenticated request is wrapped in a `caller` operation, which adds the name of the user.
    const bare = withoutCaller(operation)
    const caller = operation.type === 'caller' ? operation : undefined
    return rowOf(bare).permission(this, caller, bare)
  }

  private changeUsers(change: UsersChange): OperationResult {
    // A proposer raises the level if it sees that the change needs that. It cannot see a concurrent change, though.
    const hasExactRanges = this.hasRule('exact-ranges')
    const removesAnother = !hasExactRanges && confusesRanges(this.users.roles, change)

    const refused = this.users.changeWith(change, hasExactRanges ? isSameRange : hasSameJoinedText)
    if (refused !== undefined) return refused

    this.observer?.usersChanged?.()
    return removesAnother ? removedOtherPermission : { type: 'users', revision: this.revision }
  }

  private changeAlarm(operation: AlarmOperation): OperationResult {
    // `on` is true to raise the alarm, and false to clear it.
    const { on, alarm, member, quotaBytes } = operation
    const changed = { alarm, member, quotaBytes }
    const found = on ? this.alarms.raise(changed) : this.alarms.clear(changed)

    this.dropDeletionsIfFull()
    return { type: 'alarm', revision: this.revision, alarm: found }
  }

  /** Returns 0 if the store does not know the key. */
  find(key: Uint8Array): KeyId {
    return this.index.find(key)
  }

  /**
   * Records a change in the log, the tree and the leases. Every change to a key goes through here, including those that
   * are loaded from a snapshot.
   */
  add(change: Change): Place {
    const { bytes } = change
    const isNewKey = change.key === 0

    // `before` is the place of the key's current value, or 0 if the key is new or deleted.
    const before = this.table.current(change.key)
    const leaseBefore = before === 0 ? 0n : this.log.pageOf(before).lease(before)

    const key = isNewKey ? this.table.add(bytes) : change.key
    const place = this.log.append(change, key)

    // A change with version 0 is a deletion. The tree counts only the keys that exist.
    const existed = before !== 0
    const exists = change.version > 0
    if (isNewKey) this.index.add(key, bytes)
    else if (exists !== existed) this.index.recount(bytes, exists ? 1 : -1)

    this.leases.move(key, leaseBefore, change.lease)
    return place
  }

  // Leases

  private reportGrant(lease: Lease | StoreError): OperationResult {
    // Only an error has a `type`.
    if ('type' in lease) return lease

    this.observer?.granted?.(lease)
    return { type: 'leaseGrant', revision: this.revision, id: lease.id, ttlSeconds: lease.ttlSeconds }
  }

  private revoke(id: bigint, keysLeft: number): OperationResult | undefined {
    const lease = this.leases.get(id)
    if (lease === undefined) return errors.leaseNotFound

    return this.runOrDefer(this.endLease(lease, 'leaseRevoke'), lease.attached.size > keysLeft)
  }

  /**
   * An expiration names the grant that has run out (`grantedAt`), and the `term` of the leader that proposed it. It has
   * no effect if the lease was granted again since, or if a later leader has taken over.
   */
  private mayExpire(lease: Lease, { grantedAt, term }: LeaseExpireOperation): boolean {
    return lease.grantedAt === grantedAt && term >= this.leases.term
  }

  private expire(operation: LeaseExpireOperation, keysLeft: number): OperationResult | undefined {
    const lease = this.leases.get(operation.id)
    if (lease === undefined || !this.mayExpire(lease, operation))
      return { type: 'leaseExpire', revision: this.revision, expired: false }

    return this.runOrDefer(this.endLease(lease, 'leaseExpire'), lease.attached.size > keysLeft)
  }

  /** Ends a lease and deletes its keys in key order, all in one revision. */
  private *endLease(lease: Lease, type: 'leaseRevoke' | 'leaseExpire'): Steps<OperationResult> {
    yield* this.writer.deleteAll(keysInOrder(this.table, lease.attached))
    // Complete the revision now, so that the result below has the new number. `commit` only returns its argument.
    this.writer.commit(undefined)

    this.leases.end(lease)
    this.observer?.ended?.(lease, type === 'leaseExpire')

    const { revision } = this
    return type === 'leaseExpire' ? { type, revision, expired: true } : { type, revision }
  }

  // Compaction

  /** Old revisions become unreadable immediately. `reclaim` frees their memory later, in steps. */
  private compact(revision: number): OperationResult {
    // Like etcd, accept revision 0 before the first compaction, although there is nothing to discard.
    if (revision === 0 && this.compacted === 0) return { type: 'compact', revision: this.revision }
    if (revision <= this.compacted) return errors.compacted
    if (revision > this.revision) return errors.futureRevision

    this.compacted = revision
    // The log keeps all changes, even deletions, of the revisions after `wholeAfter`. After a compaction at 10, a watch
    // may still start at 10, so `wholeAfter` is 9. In a full store, `dropDeletionsIfFull` may move it on to 10.
    this.log.wholeAfter = revision - 1
    this.sharesCompactedRevision = this.hasRule('compacted-deletions')

    this.dropDeletionsIfFull()
    this.startReclaiming()
    return { type: 'compact', revision: this.revision }
  }

  /**
   * Moves past the revisions that clients may have seen before a recovery, and compacts everything earlier. No revision
   * is then used twice, and every watcher has to read its keys again.
   *
   * @internal
   */
  skipRevisions(count: number): void {
    this.revision += count
    this.compact(this.revision)
    this.observer?.skipped?.()
  }

  /** Whether this member has all changes of the compacted revision, so that a watch can start there. */
  get hasCompactedRevision(): boolean {
    return this.log.wholeAfter < this.compacted
  }

  /**
   * While the store is full (the NOSPACE alarm), also frees the deletions in the compacted revision. They normally stay
   * until the next compaction. But a full store accepts no puts, so there may never be a later revision to compact, and
   * the store would stay full forever.
   */
  private dropDeletionsIfFull(): void {
    if (!this.alarms.noSpace || !this.hasCompactedRevision || !this.log.hasDeletion(this.compacted)) return

    this.log.wholeAfter = this.compacted
    this.sharesCompactedRevision = false
    this.startReclaiming()
  }

  /** The revision that was last passed to `keepFrom`. */
  get keptFrom(): number {
    return this.reclaiming.keptFrom
  }

  /**
   * Called when a snapshot is taken at `revision`. The next incremental snapshot must list what has changed since, so
   * the deletions after `revision` are kept even if they are compacted. Pass Infinity to keep none.
   */
  keepFrom(revision: number): void {
    this.reclaiming.keepFrom(revision, this.compacted)
  }

  /** Whether `reclaim` has work left. */
  get isReclaiming(): boolean {
    return this.reclaiming.isInProgress
  }

  /** Schedules `reclaim` to free the changes that compaction has made obsolete. */
  startReclaiming(): void {
    this.reclaiming.begin(this.compacted)
  }

  /**
   * Reclaims up to `pages` pages of the log, each with at most 1,024 changes. Returns true if work remains. Nothing is
   * reclaimed while the log has open readers.
   */
  reclaim(pages: number): boolean {
    // A full store gives up the changes that it has kept for the next incremental snapshot. Without writes, that
    // snapshot would never become due, and those changes would keep the store full.
    if (this.alarms.noSpace) this.keepFrom(Infinity)

    return this.reclaiming.step(pages)
  }

  /** Called for each reclaimed change. If it was the key's newest, the key has no history left and is removed. */
  private removeKeyIfGone(key: KeyId, place: Place): void {
    if (this.table.newest(key) !== place) return

    this.index.remove(key)
    this.table.remove(key)
  }

  // Comparing members

  /**
   * Computes a checksum of all readable history up to `revision`, or up to the newest revision if it is 0 or less. The
   * checksum is equal on all members.
   */
  hashKv(revision: number): StateHash | StoreError {
    const error = checkRevision(revision, this.revision, this.compacted)
    if (error !== undefined) return error

    return new StateHash(this, revision > 0 ? revision : this.revision)
  }
}
