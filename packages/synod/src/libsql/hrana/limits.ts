/** The limits of one member's URL. docs/replicate/url.md lists them for users. */
export interface Limits {
  /** The size of one request's body. */
  readonly requestBytes: number
  /** The size of the results in one response. */
  readonly responseBytes: number
  /** The total size of the large requests that are being read or run. Further ones wait. */
  readonly inputBytes: number
  /** The total size of the responses that clients have not read yet. Beyond it, the oldest are dropped. */
  readonly unsentBytes: number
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

export const defaultLimits: Limits = {
  requestBytes: 32 * mebibyte,
  responseBytes: 32 * mebibyte,
  inputBytes: 128 * mebibyte,
  unsentBytes: 256 * mebibyte,
  storedSqlLength: 128 * mebibyte,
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
