import { assert, Rejected, type Failure, type NodeId } from '../../../core/index.ts'
import { Recorder, type Change, type StoreOperation, type StoreResult } from '../../../history/index.ts'
import type { Answer } from '../../../simulator/index.ts'
import { errors, type KeyValue, type ReplicatedStore, type StoreContext } from '../../../store/index.ts'
import { encodeWrite } from './model-to-store.ts'
import { changeOf, readFromStore, resultOf } from './store-to-model.ts'

/** The two entry points of a member: `submit` for an encoded write, and `read` to wait until a read may be served. */
interface StoreAccess {
  submit(operation: Uint8Array, context: StoreContext): void
  read(context: StoreContext): void
}

/**
 * The clients of a simulated store. Their operations and results are recorded in a history, which the linearizability
 * checker judges at the end of the run.
 *
 * The checker has its own "model" of the store, with strings as keys and values, and the clients use that model's types
 * (`StoreOperation`, `StoreResult`). The real store uses bytes (`Operation`, `OperationResult`). See
 * model-to-store.ts and store-to-model.ts for the translation.
 */
export class StoreClients {
  readonly recorder: Recorder<StoreOperation, StoreResult> = new Recorder('store')
  private readonly now: () => number
  private readonly valueBytesMax: number
  /** For each client with an operation in flight, the callbacks of that operation. */
  private readonly waiting = new Map<string, StoreContext>()
  /** The changes of each revision as JSON, as the first member that applied it reported them. */
  private readonly revisions = new Map<number, string>()
  /** Called with the changes of each revision, when the first member has applied it. */
  onRevision: ((revision: number, changes: readonly Change[]) => void) | undefined

  /** Values are padded to sizes of up to `valueBytesMax`. */
  constructor(now: () => number, valueBytesMax = 0) {
    this.now = now
    this.valueBytesMax = valueBytesMax
  }

  /**
   * Sends an operation to a member (`access`), whose store is `machine`. If `lease` is not 0, the operation's puts
   * attach their keys to that lease.
   *
   * Calls `onOutcome` at most once. The outcome is `ok`, with the result as JSON in `text`, or else `rejected` or
   * `unknown`, with an error message.
   */
  submit(
    access: StoreAccess,
    machine: ReplicatedStore,
    client: string,
    operation: StoreOperation,
    onOutcome: (outcome: Answer, text: string) => void,
    lease: bigint = 0n,
  ): void {
    this.recorder.invoke(client, this.now(), operation)

    // Each of these three records an outcome in the history, and passes it on to the client.
    const reportOk = (result: StoreResult): void => {
      if (!this.endWait(client, context)) return
      this.recorder.ok(client, this.now(), result)
      onOutcome('ok', JSON.stringify(result))
    }
    const reportRejected = (message: string, code: string): void => {
      if (!this.endWait(client, context)) return
      this.recorder.rejected(client, this.now(), code)
      onOutcome('rejected', message)
    }
    const reportUnknown = (error: Failure): void => {
      if (!this.endWait(client, context)) return
      this.recorder.unknown(client, this.now(), error.detail.code)
      onOutcome('unknown', error.message)
    }

    // The member calls one of these: `applied` for a write, `readable` when a read may be served, or `failed`.
    const context: StoreContext = {
      applied: (result) => {
        // The model has no leases. A put whose lease has expired changes nothing, so record it as rejected.
        if (result === errors.leaseNotFound) reportRejected(errors.leaseNotFound.message, 'lost-lease')
        else reportOk(resultOf(result))
      },
      readable: () => {
        assert(operation.type === 'get', 'only a get uses the read path')
        reportOk(readFromStore(machine.store, operation))
      },
      failed: (error: Failure) => {
        // Only `Rejected` promises that the operation had no effect.
        if (error instanceof Rejected) reportRejected(error.message, error.detail.code)
        else reportUnknown(error)
      },
    }

    this.waiting.set(client, context)
    if (operation.type === 'get') access.read(context)
    else access.submit(encodeWrite(operation, { lease, valueBytesMax: this.valueBytesMax }), context)
  }

  /** Ends the client's wait for the operation with these callbacks. Returns false if that wait is already over. */
  private endWait(client: string, context: StoreContext): boolean {
    if (this.waiting.get(client) !== context) return false
    this.waiting.delete(client)
    return true
  }

  /** Records that a client has stopped waiting, so the outcome of its operation is unknown. */
  abandoned(client: string): void {
    if (!this.waiting.delete(client)) return
    this.recorder.unknown(client, this.now(), 'no answer')
  }

  /** Records that a key has expired with its lease. The model has no leases, so this becomes an instant deletion. */
  expired(key: string, revision: number): void {
    const client = 'the end of a lease'
    this.recorder.invoke(client, this.now(), { type: 'delete', key })
    this.recorder.ok(client, this.now(), { type: 'delete', deleted: 1, revision })
  }

  /**
   * Called when a member applies a revision. The first member's changes are recorded, and each later member's must be
   * the same. Returns a description of a mismatch, or undefined if there is none.
   */
  changed(id: NodeId, revision: number, changes: readonly KeyValue[]): string | undefined {
    const modelChanges = changes.map(changeOf)
    const text = JSON.stringify(modelChanges)

    const known = this.revisions.get(revision)
    if (known !== undefined)
      return known === text ? undefined : `revision ${revision} is ${text} on ${id}, and was ${known} elsewhere`

    this.revisions.set(revision, text)
    this.onRevision?.(revision, modelChanges)
    this.recorder.observed(this.now(), revision, modelChanges)
    return undefined
  }
}
