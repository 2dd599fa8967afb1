// The requests and results of etcd's key-value API.
//
// The store has a _revision_, which increases with each write. Each key remembers the revision at which it was created
// (`createRevision`) and last modified (`modRevision`), and how often it was written (`version`).

/**
 * Reads a key or a range of keys. The fields are those of etcd's `RangeRequest`, where an unset byte field is empty and
 * an unset number is 0. `rangeOf` creates one.
 */
export interface RangeRequest {
  readonly type: 'range'
  readonly key: Uint8Array
  /** The exclusive end of the range. Empty selects only `key`, and a single zero byte means no upper bound. */
  readonly rangeEnd: Uint8Array
  /** The maximum number of keys to return, or 0 for no limit. */
  readonly limit: number
  /** The revision to read at, or 0 for the newest. */
  readonly revision: number
  /** One of `sortOrders`. */
  readonly sortOrder: number
  /** One of `sortTargets`. */
  readonly sortTarget: number
  /** Whether the member may respond from its own state, which is faster but may be stale. */
  readonly serializable: boolean
  readonly keysOnly: boolean
  readonly countOnly: boolean
  // These four leave out keys by their revisions. 0 means no bound.
  readonly minModRevision: number
  readonly maxModRevision: number
  readonly minCreateRevision: number
  readonly maxCreateRevision: number
}

/**
 * Creates a request that reads one key at the newest revision. Use `options` to set other fields, such as `rangeEnd`.
 */
export function rangeOf(key: Uint8Array, options: Partial<Omit<RangeRequest, 'type' | 'key'>> = {}): RangeRequest {
  return {
    type: 'range',
    key,
    rangeEnd: new Uint8Array(0),
    limit: 0,
    revision: 0,
    sortOrder: sortOrders.none,
    sortTarget: sortTargets.key,
    serializable: false,
    keysOnly: false,
    countOnly: false,
    minModRevision: 0,
    maxModRevision: 0,
    minCreateRevision: 0,
    maxCreateRevision: 0,
    ...options,
  }
}

/** Sets the value of a key. `putOf` creates one. */
export interface PutRequest {
  readonly type: 'put'
  readonly key: Uint8Array
  readonly value: Uint8Array
  /** The ID of the lease to attach the key to, or `0n` for none. */
  readonly lease: bigint
  /** Whether to return the key as it was before. */
  readonly prevKv: boolean
  /** Whether to keep the key's current value instead of setting `value`. */
  readonly ignoreValue: boolean
  /** Whether to keep the key's current lease instead of setting `lease`. */
  readonly ignoreLease: boolean
}

/** Creates a request that sets one key. Use `options` to set other fields, such as `lease`. */
export function putOf(
  key: Uint8Array,
  value: Uint8Array,
  options: Partial<Omit<PutRequest, 'type' | 'key' | 'value'>> = {},
): PutRequest {
  return { type: 'put', key, value, lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false, ...options }
}

/** Deletes a key or a range of keys. */
export interface DeleteRangeRequest {
  readonly type: 'deleteRange'
  readonly key: Uint8Array
  /** As in `RangeRequest`. */
  readonly rangeEnd: Uint8Array
  /** Whether to return the deleted keys with their values. */
  readonly prevKv: boolean
}

/**
 * The value that a `Compare` tests against. etcd's format lets a client send an operand whose `field` is not the
 * comparison's `target`. Such an operand counts as 0, or as empty if the target is the value.
 */
export type CompareOperand =
  | { readonly field: 'version' | 'createRevision' | 'modRevision'; readonly number: number }
  | { readonly field: 'value'; readonly bytes: Uint8Array }
  | { readonly field: 'lease'; readonly id: bigint }

/** A condition of a transaction, such as "the version (`target`) of `key` is greater than (`result`) 3 (`operand`)". */
export interface Compare {
  /** The operator: one of `compareResults`. */
  readonly result: number
  /** What is compared: one of `compareTargets`. */
  readonly target: number
  readonly key: Uint8Array
  readonly rangeEnd: Uint8Array
  readonly operand: CompareOperand | undefined
}

/** A transaction. It runs `success` if every comparison holds, and `failure` otherwise. */
export interface TxnRequest {
  readonly type: 'txn'
  readonly compare: readonly Compare[]
  readonly success: readonly RequestOp[]
  readonly failure: readonly RequestOp[]
}

/** One operation in a transaction. `undefined` stands for an empty operation from a client, which is invalid. */
export type RequestOp = RangeRequest | PutRequest | DeleteRangeRequest | TxnRequest | undefined

/** The values of etcd's `RangeRequest.SortOrder`. */
export const sortOrders = { none: 0, ascend: 1, descend: 2 } as const
/** The values of etcd's `RangeRequest.SortTarget`. */
export const sortTargets = { key: 0, version: 1, createRevision: 2, modRevision: 3, value: 4 } as const
/** The values of etcd's `Compare.CompareResult`. */
export const compareResults = { equal: 0, greater: 1, less: 2, notEqual: 3 } as const
/** The values of etcd's `Compare.CompareTarget`. */
export const compareTargets = { version: 0, createRevision: 1, modRevision: 2, value: 3, lease: 4 } as const

/**
 * A key with its value and metadata, as in etcd's `mvccpb.KeyValue`. `key` and `value` may be views into the
 * store's memory, so copy them if you keep them.
 */
export interface KeyValue {
  readonly key: Uint8Array
  readonly createRevision: number
  readonly modRevision: number
  readonly version: number
  readonly value: Uint8Array
  readonly lease: bigint
}

/** The result of a `RangeRequest`. */
export interface RangeResult {
  readonly type: 'range'
  /** The store's revision. Inside a transaction, it includes the transaction's writes so far. */
  readonly revision: number
  readonly kvs: readonly KeyValue[]
  /** Whether `limit` cut the result short. */
  readonly more: boolean
  /** The number of keys in the range, regardless of `limit`. */
  readonly count: number
}

/** The result of a `PutRequest`. */
export interface PutResult {
  readonly type: 'put'
  readonly revision: number
  readonly prevKv: KeyValue | undefined
}

/** The result of a `DeleteRangeRequest`. */
export interface DeleteRangeResult {
  readonly type: 'deleteRange'
  readonly revision: number
  readonly deleted: number
  readonly prevKvs: readonly KeyValue[]
}

/** The result of a `TxnRequest`. */
export interface TxnResult {
  readonly type: 'txn'
  readonly revision: number
  readonly succeeded: boolean
  readonly responses: readonly ResponseOp[]
}

/** The result of one request in a transaction. */
export type ResponseOp = RangeResult | PutResult | DeleteRangeResult | TxnResult

/** Whether neither branch writes. Such a transaction is served as a read, and does not go through the log. */
export function isReadOnly(request: TxnRequest): boolean {
  return [request.success, request.failure].every((branch) =>
    branch.every((op) => op?.type === 'range' || (op?.type === 'txn' && isReadOnly(op))),
  )
}

/** Whether the transaction consists only of serializable reads, and so need not be linearizable. */
export function isSerializable(request: TxnRequest): boolean {
  return [request.success, request.failure].every((branch) =>
    branch.every((op) => (op?.type === 'range' && op.serializable) || (op?.type === 'txn' && isSerializable(op))),
  )
}
