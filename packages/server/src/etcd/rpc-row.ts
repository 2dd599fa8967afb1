import type { Streaming, StreamHandler, Unary } from 'synod/internal/grpc'
import type { ProtoReader } from 'synod/internal/wire'
import type { Right } from './auth/access.ts'
import type { Status } from './statuses.ts'
import type { EtcdParts } from './parts.ts'
import type { SummarizeBytes, Summarizer } from './summaries.ts'
import type { Fields } from './summary-fields.ts'

// rpcs.ts has a table with one row for each RPC, and this file defines the columns of that table. To treat some RPCs
// differently from the others, add a column here.

/**
 * Which members serve an RPC. `all` includes learners, the members without a vote. A learner cannot serve linearizable
 * requests, so the handlers of Range and Authenticate refuse those there.
 */
export type ServedBy = 'voters' | 'all'

/** The columns that unary and streaming RPCs have in common. `Request` is the type of the decoded request. */
interface Row<Request> {
  /** Who may make the call while authentication is enabled. */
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
   * While authentication is disabled, everyone is admitted. But authentication may just have been enabled through
   * another member, and this member may not know yet. This column says what the member does if its own state shows
   * authentication as disabled:
   *
   * - `confirmed`: it asks the leader first. This is always safe, and costs a round trip.
   * - `local`: it trusts its own state. Choose this only if the call is as harmless as Status, or if the caller is
   *   checked again later: by the store when it applies the operation, or by the handler after its read.
   */
  readonly check: 'confirmed' | 'local'
  /**
   * Marks a call with which operators watch the progress of a member that is repairing its data. Such a member cannot
   * check logins. It serves this call to anybody, unless its store shows that users were ever configured.
   */
  readonly reportsRepair?: true
  /** `message` is valid only until the handler returns. */
  readonly handler: (etcd: EtcdParts, call: Unary, message: Uint8Array) => void
  /**
   * Extracts the call's result for the audit log, such as the number of deleted keys. Field 1 of a response is its
   * header, and the result is in field 2. `field` reads field 2, and is undefined if the response omits it.
   */
  readonly result?: (field: ProtoReader | undefined) => Fields & { readonly succeeded?: boolean }
  /**
   * Which calls are timed for the "slow request" warning. `sample` times one call at a time, so that the cost does not
   * grow with the load. Omit it for calls that are slow by design, such as those that hash a password.
   */
  readonly timed?: 'all' | 'sample'
  /**
   * The request names either one key or a range of keys, with the key in field 1 and the range's end in field 2. The
   * load report samples the ranges separately. Only ranges are timed, because a request for a single key is slow only
   * if the whole member is.
   */
  readonly hasRange?: true
  /** An overloaded member refuses this call. Set for the calls that cause most load, so that the others still pass. */
  readonly isSheddable?: true
  /** The call waits for other clients, so its duration counts neither as load nor as latency. */
  readonly waitsForClients?: true
  /**
   * The call is a login, so its user is named in the request. It is audited like a write, and a wrong password warns.
   */
  readonly isLogin?: true
}

export interface StreamRow<Request> extends Row<Request> {
  readonly kind: 'stream'
  /**
   * Who checks the permissions for each request on the stream.
   *
   * - `route`: routes.ts checks each request against this member's state, and a refusal ends the stream. A handler that
   *   waits for a read checks again afterwards. A renewal that is forwarded is checked by the leader instead.
   * - `handler`: only the handler checks the requests, so that it can refuse one and keep the stream open.
   */
  readonly checkedBy: 'route' | 'handler'
  readonly handler: new (etcd: EtcdParts, call: Streaming) => StreamHandler
  /**
   * The logs normally record a stream once, by its first request. This column marks the exceptions:
   *
   * - `watches`: the stream can create many watches, and each is recorded separately.
   * - `renewals`: the stream renews leases, and a renewal is audited only if it is denied.
   */
  readonly carries?: 'watches' | 'renewals'
}

/** Applies the row's `summary` to an encoded request. */
interface Summarized {
  readonly summarize: SummarizeBytes
}

// A row as the rest of the server sees it. Each row has a different type of request, and `never` stands for any of
// them. That makes `summary` impossible to call, so use `summarize`.
export type UnaryRpc = UnaryRow<never> & Summarized
export type StreamRpc = StreamRow<never> & Summarized
export type Rpc = UnaryRpc | StreamRpc
