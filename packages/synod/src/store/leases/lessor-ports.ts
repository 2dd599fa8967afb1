import type { EngineStatus, Milliseconds } from '../../core/index.ts'
import type { Operation } from '../operations/operation-types.ts'
import type { StoreContext } from '../replicated-store.ts'
import type { Store } from '../store.ts'

// What a `Lessor` needs from the member and the platform. The lessor is the part of a member that times and renews
// leases, and that proposes their expiration while the member leads.

/**
 * Asks the leader to renew a lease, or only for its remaining time. The sender has completed a linearizable read since
 * the client's request, and has then checked the client's permissions.
 */
export interface LeaseQuery {
  readonly lease: bigint
  /** False if the query only asks for the remaining time. */
  readonly renews: boolean
}

/** Carries lease queries to the leader, without the log. */
export interface LeaseQueryLink {
  /** The lessor sets this, to answer queries while it leads. It returns the TTL in seconds, or undefined to decline. */
  responder: ((query: LeaseQuery) => number | undefined) | undefined
  /**
   * The lessor sets this too, for the renewals that `responder` has declined because they must first be recorded in the
   * log. It returns false to decline as well. Otherwise it calls `renewed` once the record is applied, if it ever is.
   */
  recorder?: ((query: LeaseQuery, renewed: (seconds: number) => void) => boolean) | undefined
  /**
   * Sends a query to the leader. Returns false if that is impossible. Otherwise `responded` is called once, after
   * `send` has returned: with the TTL in seconds, or with undefined if the leader has declined or did not respond.
   */
  send(query: LeaseQuery, responded: (seconds: number | undefined) => void): boolean
}

/** The member whose leases a lessor manages. */
export interface LessorMember {
  /** The current store. A snapshot may replace it. */
  readonly store: Store
  /** The part of the member that runs the consensus protocol. */
  readonly replica: {
    readonly status: Pick<EngineStatus, 'leader' | 'leading' | 'term' | 'decided'>
    /** Undefined if queries can reach the leader only through the log. */
    readonly leaseQueries?: LeaseQueryLink
    /** Starts a linearizable read, whose outcome goes to `context`. */
    read(context: StoreContext): void
  }
  /** Proposes an operation, whose outcome goes to `context`. */
  submit(operation: Operation, context: StoreContext): void
}

/** The platform services that a lessor needs. */
export interface LessorPorts {
  /** Reads a monotonic clock. */
  now(): Milliseconds
  /** Calls `run` periodically. Returns a function that stops the calls. */
  every(interval: Milliseconds, run: () => void): () => void
  /** Calls `run` soon, after the current call stack has unwound. */
  later(run: () => void): void
  /** Returns an ID for a request to the leader: a signed 64-bit number that no member has used before. */
  newQuestion(): bigint
}
