import { sqliteValueBytesMax } from '../sql/result-size.ts'

/** The limits of one member's URL, for the callers with one kind of token. docs/replicate/url.md lists them for users. */
export interface Limits {
  /** The size of one request's body. */
  readonly requestBytes: number
  /** The size of the results in one response. */
  readonly responseBytes: number
  /** The size of one text, blob or stored row that a statement uses. */
  readonly valueBytes: number
  /** The size of each budget for requests that are parsed, results that are built, and responses that are not read yet. */
  readonly budgetBytes: number
  /** The most that one request may cost. */
  readonly requestCost: number
  /** A message that costs no more than this needs none of the budget. The number of requests bounds their total. */
  readonly smallMessageBytes: number
  /** The total size of the large bodies that are arriving or being answered. Beyond it, uploads pause. */
  readonly uploadBytes: number
  /** For how long an upload or a download may make no progress while others wait for its memory. */
  readonly stallMs: number
  /** The size of the statements in one transaction, and in all read transactions together. */
  readonly transactionBytes: number
  /** The total length of the SQL that all streams have stored. */
  readonly storedSqlLength: number
  /** How many texts one stream may store. */
  readonly storedTexts: number
  readonly connections: number
  readonly runningRequests: number
  /** How many streams may wait in memory for their next request. */
  readonly keptStreams: number
  /** For how long one may wait. That matches the default limit of a transaction that delays nobody. */
  readonly idleMs: number
  /** After this time, it gives way to a new stream if there is no room for both. */
  readonly idleMsUnderPressure: number
  /** For how long a member that has a stream may be silent, before the stream counts as lost. */
  readonly ownerSilenceMs: number
  /** The size of the parts in which it returns a response through a tunnel. A response may be larger than a frame. */
  readonly partBytes: number
  /** After this many statements, the member serves its peers, even if none of them has had to wait. */
  readonly statementsPerSlice: number
  /** For how long a member that stops goes on taking connections, so that a balancer can notice. */
  readonly noticeMs: number
  /** For how long it then waits for requests and transactions to end. */
  readonly drainMs: number
}

const mebibyte = 2 ** 20

/** The rows of a result, their JSON and the garbage of both take this many times what result-size.ts counts. */
export const costPerResultByte = 4
/** An encoded result is copied into the response, which in turn stays for a while after it was sent. */
export const costPerEncodedByte = 2
/** The objects that a blob needs, however short it is. */
export const costPerBlob = 400

export const moreMemory = 'give the member more memory'

export function inMebibytes(bytes: number): string {
  return `${Math.ceil(bytes / mebibyte)} MiB`
}

/** Returns the limits for the tokens that may write, on a member with this much memory. */
export function limitsFor(memoryBytes: number): Limits {
  const requestBytes = 32 * mebibyte

  return {
    requestBytes,
    responseBytes: Math.min(32, Math.ceil(memoryBytes / 32 / mebibyte)) * mebibyte,
    valueBytes: Math.floor(Math.min(sqliteValueBytesMax, Math.max(requestBytes, memoryBytes / 16))),
    budgetBytes: memoryBytes / 16,
    requestCost: (memoryBytes * 3) / 8,
    smallMessageBytes: memoryBytes / 8192,
    uploadBytes: memoryBytes / 16,
    stallMs: 3000,
    transactionBytes: memoryBytes / 8,
    storedSqlLength: Math.min(128 * mebibyte, memoryBytes / 32),
    storedTexts: 1000,
    connections: 4096,
    runningRequests: 2048,
    keptStreams: 1024,
    idleMs: 600_000,
    idleMsUnderPressure: 10_000,
    ownerSilenceMs: 10_000,
    partBytes: mebibyte,
    statementsPerSlice: 500,
    noticeMs: 3000,
    drainMs: 5000,
  }
}

/** Returns the limits for read-only tokens, which apply beside the others. */
export function readOnlyLimitsOf(limits: Limits): Limits {
  return {
    ...limits,
    requestCost: limits.requestCost / 2,
    uploadBytes: limits.uploadBytes / 2,
    transactionBytes: limits.transactionBytes / 2,
  }
}
