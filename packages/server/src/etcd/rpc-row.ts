import type { Streaming, StreamHandler, Unary } from 'synod/internal/grpc'
import type { ProtoReader } from 'synod/internal/wire'
import type { Right } from './auth/access.ts'
import type { Status } from './failures.ts'
import type { EtcdParts } from './parts.ts'
import type { Fields, Summarize, Summarizer } from './summaries.ts'

// The columns of the table in rpcs.ts. To treat some RPCs differently from the others, add a column here.

/** `all` includes learners. The handlers of ranges and logins then refuse the requests that are not serializable. */
export type ServedBy = 'voters' | 'all'

interface Row<Request> {
  readonly right: Right
  readonly servedBy: ServedBy
  /** The paths of the JSON gateway, after `/v3/`. */
  readonly json: readonly string[]
  /** The parts of a request that appear in the audit log, in warnings and in the load report. */
  readonly summary: Summarizer<Request>
  /** Keeps health checks and reflection out of the audit log. */
  readonly skipsAudit?: true
  /** Exempts the call from rate limits, so that a user can keep its leases and watches, and release its locks. */
  readonly skipsRateLimit?: true
  /** The error for a request with too many elements, if it is not "request is too large". */
  readonly tooManyError?: Status
  /** The lowest `--console` mode in which the web console may make this call. The user's permissions still apply. */
  readonly console?: 'read' | 'write'
}

export interface UnaryRow<Request> extends Row<Request> {
  /** A `read` may be repeated whatever its outcome. A `write` that times out is reported as possibly applied. */
  readonly kind: 'read' | 'write'
  /**
   * How the member decides that authentication is disabled, and so admits everyone. Its own state may be too old to
   * tell. It always has the changes that the member has acknowledged itself, or else the member catches up first.
   *
   * - `confirmed`: it asks the leader first. This is always safe, and costs a round trip.
   * - `local`: it trusts its own state. Choose this only if the caller is checked again later, by the store when it
   *   applies the operation or by the handler after its read, or if the call is as harmless as Status.
   */
  readonly check: 'confirmed' | 'local'
  /** Operators follow a repair with this call. See `Access.showsRepairToAnybody`. */
  readonly reportsRepair?: true
  /** `message` is valid only until the handler returns. */
  readonly handler: (etcd: EtcdParts, call: Unary, message: Uint8Array) => void
  /** Reads the response's field 2, a number or a flag, for the audit log. `field` is undefined if it is absent. */
  readonly result?: (field: ProtoReader | undefined) => Fields & { readonly succeeded?: boolean }
  /**
   * Which calls are timed for the "slow request" warning. `sample` times one call at a time, so that the cost does not
   * grow with the load. Omit it for calls that are slow by design, such as those that hash a password.
   */
  readonly timed?: 'all' | 'sample'
  /**
   * Fields 1 and 2 of the request are a key and a range end. Ranges are sampled separately for the load report, and
   * only they are timed, because a single key is slow only if the whole member is.
   */
  readonly hasRange?: true
  /** An overloaded member refuses this call. Set for the calls that cause most load, so that the others still pass. */
  readonly isSheddable?: true
  /** The call waits for other clients, so its duration counts neither as load nor as latency. */
  readonly waitsForClients?: true
  /** The request names its own user. It is audited like a write, and a wrong password causes a warning. */
  readonly isLogin?: true
}

export interface StreamRow<Request> extends Row<Request> {
  readonly kind: 'stream'
  /**
   * - `local`: each request is checked against this member's state, and a refusal ends the stream. A handler that waits
   *   for a read checks again afterwards.
   * - `handler`: only the handler checks the requests, so that it can refuse one and keep the stream open.
   */
  readonly check: 'local' | 'handler'
  readonly handler: new (etcd: EtcdParts, call: Streaming) => StreamHandler
  /**
   * A stream is normally recorded by its first request. Each of many `watches` is recorded separately, and `renewals`
   * are audited only if they are denied.
   */
  readonly carries?: 'watches' | 'renewals'
}

/** Applies the row's `summary` to an encoded request. */
interface Summarized {
  readonly summarize: Summarize
}

export type UnaryRpc = UnaryRow<never> & Summarized
export type StreamRpc = StreamRow<never> & Summarized
export type Rpc = UnaryRpc | StreamRpc
