import { assert, decodeUtf8, encodeUtf8, Rejected, Writer, type Failure, type NodeId } from '../../../core/index.ts'
import {
  Recorder,
  type Change,
  type StoreCompare,
  type StoreKeyValue,
  type StoreOperation,
  type StoreRequest,
  type StoreResponse,
  type StoreResult,
} from '../../../history/index.ts'
import type { Answer } from '../../../simulator/index.ts'
import {
  checkTxn,
  compareResults,
  compareTargets,
  encodeOperation,
  errors,
  putOf,
  rangeOf,
  type Compare,
  type KeyValue,
  type Operation,
  type OperationResult,
  type RangeRequest,
  type RangeResult,
  type ReplicatedStore,
  type RequestOp,
  type ResponseOp,
  type Store,
  type StoreContext,
  type StoreError,
} from '../../../store/index.ts'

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
 * (`StoreOperation`, `StoreResult`). The real store uses bytes (`Operation`, `OperationResult`). The functions after
 * this class translate between the two. On both sides, a _response_ is what one get, put, delete or transaction
 * returns, also inside a transaction. A _result_ belongs to a whole operation, and adds the revision or is an error.
 */
export class StoreClients {
  readonly recorder: Recorder<StoreOperation, StoreResult> = new Recorder('store')
  private readonly now: () => number
  /** For each client with an operation in flight, the callbacks of that operation. */
  private readonly waiting = new Map<string, StoreContext>()
  /** The changes of each revision as JSON, as the first member that applied it reported them. */
  private readonly revisions = new Map<number, string>()
  /** Called with the changes of each revision, when the first member has applied it. */
  onRevision: ((revision: number, changes: readonly Change[]) => void) | undefined

  constructor(now: () => number) {
    this.now = now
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
    else access.submit(encoded(operation, lease), context)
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

/** Translates a change of the store for the model. The store marks a deleted key with version 0. */
export function changeOf(kv: KeyValue): Change {
  const key = decodeUtf8(kv.key)
  return kv.version === 0 ? { type: 'delete', key } : { type: 'put', key, value: decodeUtf8(kv.value) }
}

// From the model to the store

/** The buffer that `encoded` reuses. */
const out = new Writer()

/** Encodes an operation. The result is valid until the next call, which is enough because the member copies it. */
function encoded(operation: StoreOperation, lease: bigint): Uint8Array {
  out.reset()
  encodeOperation(out, operationOf(operation, lease))
  // The writer's `control` buffer holds the encoded bytes.
  return out.control.subarray(0, out.length)
}

/** Translates a write of the model into the store's operation. */
function operationOf(operation: StoreOperation, lease: bigint): Operation {
  if (operation.type === 'compact') return { type: 'compact', revision: operation.revision, physical: false }
  if (operation.type === 'observe' || operation.type === 'within')
    throw new TypeError(`${operation.type} is not a client operation`)

  const request = requestOf(operation, lease)
  if (request === undefined || request.type === 'range') throw new TypeError('a read is not replicated')
  if (request.type === 'txn') {
    const refused = checkTxn(request)
    if (refused !== undefined) throw new TypeError(`invalid transaction: ${refused.message}`)
  }
  return request
}

/** An empty range end selects a single key. */
const noRangeEnd = new Uint8Array(0)

function rangeRequest({ key, end, ...options }: Extract<StoreRequest, { type: 'get' }>): RangeRequest {
  const { limit = 0, revision = 0, serializable = false } = options
  const rangeEnd = end === undefined ? noRangeEnd : encodeUtf8(end)
  return rangeOf(encodeUtf8(key), { rangeEnd, limit, revision, serializable })
}

/** Translates an operation that can also be part of a transaction. */
function requestOf(operation: StoreRequest, lease: bigint): RequestOp {
  switch (operation.type) {
    case 'get':
      return rangeRequest(operation)
    case 'put':
      return putOf(encodeUtf8(operation.key), encodeUtf8(operation.value), { lease })
    case 'delete': {
      const rangeEnd = operation.end === undefined ? noRangeEnd : encodeUtf8(operation.end)
      return { type: 'deleteRange', key: encodeUtf8(operation.key), rangeEnd, prevKv: false }
    }
    case 'txn':
      return {
        type: 'txn',
        compare: operation.compare.map(compareOf),
        success: operation.success.map((request) => requestOf(request, lease)),
        failure: operation.failure.map((request) => requestOf(request, lease)),
      }
  }
}

const comparisons = {
  '=': compareResults.equal,
  '!=': compareResults.notEqual,
  '<': compareResults.less,
  '>': compareResults.greater,
} as const

function compareOf(compare: StoreCompare): Compare {
  const common = { result: comparisons[compare.is], key: encodeUtf8(compare.key), rangeEnd: noRangeEnd }
  switch (compare.target) {
    case 'value':
      return {
        ...common,
        target: compareTargets.value,
        operand: { field: 'value', bytes: encodeUtf8(compare.operand) },
      }
    case 'version':
      return { ...common, target: compareTargets.version, operand: { field: 'version', number: compare.operand } }
    case 'create':
      return {
        ...common,
        target: compareTargets.createRevision,
        operand: { field: 'createRevision', number: compare.operand },
      }
    case 'mod':
      return {
        ...common,
        target: compareTargets.modRevision,
        operand: { field: 'modRevision', number: compare.operand },
      }
  }
}

// From the store to the model

function readFromStore(store: Store, operation: Extract<StoreRequest, { type: 'get' }>): StoreResult {
  return resultOf(store.range(rangeRequest(operation)))
}

/** Translates a result of the store for the model. */
function resultOf(result: OperationResult | RangeResult): StoreResult {
  if (result.type === 'error') return errorResultOf(result)
  if (result.type === 'compact') return { type: 'compact', revision: result.revision }
  if (result.type === 'range' || result.type === 'put' || result.type === 'deleteRange' || result.type === 'txn')
    return { ...responseOf(result), revision: result.revision }
  throw new TypeError(`unexpected result type: ${result.type}`)
}

/** The model knows only the two errors that a valid operation can get, by naming a revision that is not available. */
function errorResultOf(error: StoreError): StoreResult {
  if (error.message === errors.compacted.message) return { type: 'error', error: 'compacted' }
  if (error.message === errors.futureRevision.message) return { type: 'error', error: 'future-revision' }
  throw new TypeError(`a validated operation failed: ${error.message}`)
}

/** Translates the result of an operation that can also be part of a transaction. */
function responseOf(result: ResponseOp): StoreResponse {
  switch (result.type) {
    case 'range':
      return { type: 'get', kvs: result.kvs.map(keyValueOf), count: result.count }
    case 'put':
      return { type: 'put' }
    case 'deleteRange':
      return { type: 'delete', deleted: result.deleted }
    case 'txn':
      return { type: 'txn', succeeded: result.succeeded, responses: result.responses.map(responseOf) }
  }
}

function keyValueOf(kv: KeyValue): StoreKeyValue {
  return {
    key: decodeUtf8(kv.key),
    value: decodeUtf8(kv.value),
    createRevision: kv.createRevision,
    modRevision: kv.modRevision,
    version: kv.version,
  }
}
