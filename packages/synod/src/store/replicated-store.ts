import {
  assert,
  crc32,
  Malformed,
  type ApplyControl,
  type Checksum,
  type Failure,
  type Increments,
  type Index,
  type SnapshotSink,
  type SnapshotSource,
  type StateMachine,
  type Caller,
} from '../core/index.ts'
import type { LateReader } from './limits/pair-budget.ts'
import type { Budget } from './limits/budget.ts'
import { levelTooLow, malformedOperation, raiseRefused, type StoreError } from './errors.ts'
import { lastLegacyLevel } from './levels.ts'
import { Operations } from './operations/command.ts'
import { withoutCaller, type Operation } from './operations/operation-types.ts'
import { rowOf } from './operations/table.ts'
import { prefetch } from './mvcc/prefetch.ts'
import { StoreSink } from './snapshot/snapshot-sink.ts'
import { StoreSnapshot, wholeBytes } from './snapshot/snapshot.ts'
import { Store, type OperationResult, type StoreObserver } from './store.ts'

/** Receives the outcome of one operation or read. Exactly one of the three methods is called, once. */
export interface StoreContext {
  /**
   * The maximum number of key-value pairs in the result. By default there is no limit. Above the limit, a deletion
   * returns only its first pairs, and a transaction is applied but returns an error in place of its result.
   */
  readonly pairsMax?: number
  /** @internal Fills in the key-value pairs of a large result afterward, so that they delay no other operation. */
  readonly reader?: LateReader
  /** @internal The client that waits for a write. An operation without one is internal, and is proposed first. */
  readonly caller?: Caller
  /**
   * Called when the operation has been decided, and then either applied or rejected because of the state. The result
   * contains views into the store's memory, so copy or encode them before you return.
   */
  applied(result: OperationResult): void
  /** Called for a linearizable read, once the store is recent enough to serve it. */
  readable(): void
  /** Called if there is no result. `error` says whether the operation may still be applied. */
  failed(error: Failure): void
}

/** A compaction frees its memory gradually: this many pages of old revisions are reclaimed after each command. */
const pagesPerCommand = 2

/**
 * When a cluster recovers from disks that were reverted to an earlier state, it skips this many revisions, so that no
 * revision number is used twice. It is far more than a cluster creates between a volume snapshot and its restore.
 */
const revisionsSkippedInRecovery = 1_000_000_000

/** A command that is paused, either in the middle of a long operation or until the store has reclaimed memory. */
interface Unfinished {
  /** The operations that have not started. `Operations.rest` has copied them, so they outlive the command's bytes. */
  readonly remaining: Operations
  readonly contexts: readonly StoreContext[] | undefined
  /** How many of the command's operations are complete. */
  readonly completed: number
  /** True if the command has not started, because it waits for memory. False if a long operation is in progress. */
  readonly awaitsMemory: boolean
}

/**
 * Wraps a `Store` as the state machine of a replicated member.
 *
 * The member passes it each decided command, which is a batch of encoded operations. Only the member that proposed the
 * command has `contexts`, one for each operation, through which the results reach the clients. Each operation is
 * decoded, and must pass two checks before it is applied:
 *
 * - The _cluster level_ is a number in the replicated state, which rises once all members run a newer release. An
 *   operation that needs a higher level is refused, unless it was released before this check existed.
 * - The _budget_ exists only in Byzantine mode (PBFT), where a faulty member can propose anything. It limits the time
 *   and memory that one command can use.
 *
 * A command may pause. `applyInSteps` then returns true, and the member calls `proceed` until that returns false. There
 * are two reasons for a pause:
 *
 * - A long operation has used up its step. Suppose that a command has a put, a deletion of 5,000 keys and another put.
 *   `applyInSteps` applies the first put. Each `proceed` then deletes up to `keysPerStep` keys, and the last one also
 *   applies the second put.
 * - In Byzantine mode, the store holds too much compacted history. The command then waits before its first operation,
 *   and each `proceed` checks the memory again.
 */
export class ReplicatedStore implements StateMachine<StoreContext> {
  /** The store in use. Restoring a snapshot replaces it with a new one. */
  private current: Store
  private readonly checksum: Checksum
  /** The index of the last applied command. After a restore, it is 0 until the next command. */
  appliedIndex: Index = 0
  /**
   * Whether the store has served a linearizable read or one of this member's operations since the process started.
   * Until then, a restarted member may have stale state, or none.
   */
  hasCaughtUp = false
  /**
   * The index of the latest recovery from reverted disks (see `recovered`). The member reads this field, and soon
   * replaces the log up to that index with a snapshot. Otherwise, after a downgrade, an earlier release could replay
   * the recovery without skipping any revisions.
   *
   * @internal
   */
  obsoleteThrough: Index = 0
  /**
   * In Byzantine mode, decides whether the entry at `index` may raise the cluster level, which enables new features, to
   * `level`. Every member must give the same answer. By default, no entry may.
   *
   * @internal
   */
  admitsRaise: (index: Index, level: number) => boolean = () => false

  private readonly keysPerStep: number
  private readonly budget: Budget | undefined
  private unfinished: Unfinished | undefined

  /**
   * `keysPerStep` is how many keys a command deletes before it pauses. It may differ between members.
   *
   * `budget` limits the work of each command in Byzantine mode. Either all members of a cluster have one from their
   * first start, or none does.
   */
  constructor(checksum: Checksum = crc32, keysPerStep = 2000, budget?: Budget) {
    this.budget = budget
    this.checksum = checksum
    this.keysPerStep = keysPerStep
    this.current = new Store(checksum)
  }

  /** The store after the last applied command. A restore replaces it, so do not keep a reference. */
  get store(): Store {
    return this.current
  }

  /** Replaces the observers that are notified of every change. They stay in place after a restore. */
  observe(...observers: readonly (StoreObserver | undefined)[]): void {
    const given = observers.filter((observer) => observer !== undefined)
    this.current.observer = given.length > 1 ? notifyAll(given) : given[0]
  }

  /** Applies a whole command, without pausing. */
  apply(index: Index, operations: Uint8Array, contexts: readonly StoreContext[] | undefined): void {
    const isPaused = this.applyInSteps(index, operations, contexts)
    if (!isPaused) return

    // `resume` continues even a command that waits for memory. Waiting would be useless here: the memory is held by
    // reads of old revisions, and none of those can end during this call.
    while (this.unfinished !== undefined) this.resume(this.unfinished)
  }

  /** Starts a command. Returns false if it is complete, and true if it has paused and needs `proceed`. */
  applyInSteps(
    index: Index,
    operations: Uint8Array,
    contexts: readonly StoreContext[] | undefined,
    control?: ApplyControl,
  ): boolean {
    assert(index > this.appliedIndex && this.unfinished === undefined, 'commands are applied once, in order')
    this.appliedIndex = index
    if (contexts !== undefined) this.hasCaughtUp = true

    // `Operations` decodes a few operations ahead, and `prefetch` loads their keys into the CPU's cache.
    const remaining = new Operations(operations, (ahead) => prefetch(this.current, ahead))
    if (!this.waitsForMemory(control))
      return this.applyFrom(remaining, contexts, /* alreadyCompleted */ 0, this.stepEnd)

    // Pause before the first operation.
    this.unfinished = { remaining: remaining.rest(), contexts, completed: 0, awaitsMemory: true }
    return true
  }

  /** Continues a paused command. Returns false if it is complete, and true if it is still paused. */
  proceed(control?: ApplyControl): boolean {
    const { unfinished } = this
    if (unfinished === undefined) return false

    if (unfinished.awaitsMemory && this.waitsForMemory(control)) return true
    return this.resume(unfinished)
  }

  /**
   * Resets the budget for a command, and returns true if the command must wait for memory. In that case, the store has
   * already freed all it can. The rest is held by unfinished reads of old revisions, such as a snapshot in progress. So
   * `control` is told to stop calling `proceed` until one of those reads ends.
   */
  private waitsForMemory(control: ApplyControl | undefined): boolean {
    const mayBegin = this.budget?.beginCommand(this.current) ?? true
    if (mayBegin) return false

    if (control !== undefined) this.current.log.onNextRelease(control.block('memory'))
    return true
  }

  /** Runs the next step of a paused command. Returns true if it pauses again. */
  private resume({ remaining, contexts, completed, awaitsMemory }: Unfinished): boolean {
    const { stepEnd } = this
    if (awaitsMemory) {
      this.unfinished = undefined
      return this.applyFrom(remaining, contexts, completed, stepEnd)
    }

    // The store remembers the long operation, and returns its result after the last step.
    const result = this.current.proceed(this.keysPerStep)
    if (result === undefined) return true

    this.unfinished = undefined
    contexts?.[completed]?.applied(result)
    return this.applyFrom(remaining, contexts, completed + 1, stepEnd)
  }

  /**
   * The value of the store's running count `deletedKeys` at which a step that starts now must pause. All operations of
   * the step share that allowance: with 2,000 keys per step, a deletion of 1,500 leaves 500 for the later ones.
   */
  private get stepEnd(): number {
    return this.current.deletedKeys + this.keysPerStep
  }

  /**
   * Applies the remaining operations of a command. Returns true if it has paused in the middle of one, and false if the
   * command is complete.
   */
  private applyFrom(
    remaining: Operations,
    contexts: readonly StoreContext[] | undefined,
    alreadyCompleted: number,
    stepEnd: number,
  ): boolean {
    let completed = alreadyCompleted
    // `takesMore` counts the operation, and returns false if the command has too many. The rest are then dropped.
    while (!remaining.done && this.budget?.takesMore() !== false) {
      const context = contexts?.[completed]
      const keysLeft = stepEnd - this.current.deletedKeys
      const result = this.begin(remaining.take(), keysLeft, context)
      if (result === undefined) {
        this.unfinished = { remaining: remaining.rest(), contexts, completed, awaitsMemory: false }
        return true
      }

      context?.applied(result)
      completed++
    }

    // An operation with an invalid length makes all later ones unreadable. Their clients still need a response.
    for (; contexts !== undefined && completed < contexts.length; completed++) {
      contexts[completed]?.applied(malformedOperation('it follows an operation with an invalid length'))
    }

    this.current.reclaim(pagesPerCommand)
    return false
  }

  /**
   * Starts one operation. Returns its result, or undefined if it has used up the step's `keysLeft` deletions and is
   * still in progress.
   */
  private begin(
    operation: Operation | Malformed,
    keysLeft: number,
    context?: StoreContext,
  ): OperationResult | undefined {
    if (operation instanceof Malformed) return malformedOperation(operation.message)

    // The level must be checked before the budget, because all members must charge the same work to their budgets. A
    // member with an earlier release cannot even decode an operation of a higher level, and charges no work for it.
    // A put, the most common operation, is allowed at every level and skips the check.
    const refused = operation.type === 'put' ? undefined : this.checkLevel(operation)
    if (refused !== undefined) return refused

    // Without a context, no client of this member waits for the result, so it needs no key-value pairs.
    const pairsMax = context === undefined ? 0 : (context.pairsMax ?? Infinity)
    const store = this.current
    return this.budget?.refuse(store, operation) ?? store.beginFor(operation, keysLeft, pairsMax, context?.reader)
  }

  /**
   * Refuses an operation that the cluster level does not allow yet, and a raise that a faulty member may have made up.
   */
  private checkLevel(operation: Operation): StoreError | undefined {
    if (operation.type === 'raiseLevel') {
      // Proposers are distrusted only in Byzantine mode, which is also the only mode with a budget.
      const isProposerTrusted = this.budget === undefined
      const isAdmitted = isProposerTrusted || this.admitsRaise(this.appliedIndex, operation.level)
      return isAdmitted ? undefined : raiseRefused(operation.level)
    }

    // The table of operations has a row for each type, which says what level it needs. The levels up to
    // `lastLegacyLevel` were released before this check existed, so their operations are always allowed.
    // `withoutCaller` removes the wrapper that names the user of an authenticated operation.
    const needed = rowOf(withoutCaller(operation)).level
    const { level } = this.current
    return needed > Math.max(level, lastLegacyLevel) ? levelTooLow(needed, level) : undefined
  }

  /**
   * @internal Called at the entry where the cluster has continued from disks that were reverted to an earlier state.
   */
  recovered(index: Index): void {
    this.obsoleteThrough = index
    this.current.skipRevisions(revisionsSkippedInRecovery)
  }

  read(context: StoreContext): void {
    this.hasCaughtUp = true
    context.readable()
  }

  fail(context: StoreContext, error: Failure): void {
    context.failed(error)
  }

  snapshot(): SnapshotSource {
    return new StoreSnapshot(this.current)
  }

  readonly increments: Increments = new StoreIncrements(() => this.current)

  install(): SnapshotSink {
    return new StoreSink(this.checksum, (store) => this.replace(store))
  }

  private replace(store: Store): void {
    assert(store.revision >= this.current.revision, 'a restore never takes the revision back')

    // The observers and the operation counters belong to this member, and are not part of a snapshot.
    store.observer = this.current.observer
    store.tally = this.current.tally
    this.current = store
    this.appliedIndex = 0
    store.observer?.restored?.(store)
  }
}

/**
 * Gives the member access to incremental snapshots of the current store, which have the changes `since` a revision.
 *
 * It is a class because V8 reads the getters of an object literal slowly, and a member reads them after every tick.
 */
class StoreIncrements implements Increments {
  private readonly current: () => Store

  constructor(current: () => Store) {
    this.current = current
  }

  get version(): number {
    return this.current().revision
  }

  get wholeBytes(): number {
    return wholeBytes(this.current())
  }

  get oldest(): number {
    return this.current().keptFrom
  }

  keepFrom(revision: number): void {
    this.current().keepFrom(revision)
  }

  since(revision: number): StoreSnapshot {
    return new StoreSnapshot(this.current(), revision)
  }
}

/** Combines observers into one that passes each event to all of them in order. `StoreObserver` describes the events. */
function notifyAll(observers: readonly StoreObserver[]): StoreObserver {
  return {
    changed(revision, changes) {
      for (const observer of observers) observer.changed?.(revision, changes)
    },
    // True only if none of the observers wants the changes.
    get ignoresChanges() {
      for (const observer of observers)
        if (observer.changed !== undefined && observer.ignoresChanges !== true) return false
      return true
    },
    // For a large revision, `changes` builds the list on demand. An observer without this method gets the whole list.
    changedMuch(revision, changes) {
      for (const observer of observers) {
        if (observer.changedMuch !== undefined) observer.changedMuch(revision, changes)
        else if (observer.changed !== undefined) observer.changed(revision, changes())
      }
    },
    granted(lease) {
      for (const observer of observers) observer.granted?.(lease)
    },
    ended(lease, hasExpired) {
      for (const observer of observers) observer.ended?.(lease, hasExpired)
    },
    asked(leaseId, requestId) {
      for (const observer of observers) observer.asked?.(leaseId, requestId)
    },
    renewalAsked(leaseId, requestId) {
      for (const observer of observers) observer.renewalAsked?.(leaseId, requestId)
    },
    told(requestId, ttlSeconds) {
      for (const observer of observers) observer.told?.(requestId, ttlSeconds)
    },
    checked(operation) {
      for (const observer of observers) observer.checked?.(operation)
    },
    usersChanged() {
      for (const observer of observers) observer.usersChanged?.()
    },
    skipped() {
      for (const observer of observers) observer.skipped?.()
    },
    restored(store) {
      for (const observer of observers) observer.restored?.(store)
    },
  }
}
