import type { EngineStatus, Milliseconds } from '../../core/index.ts'
import type { Operation } from '../operations/operation-types.ts'
import type { StoreContext } from '../replicated-store.ts'
import type { Store } from '../store.ts'

// What a `Lessor` needs from the member and the platform. The lessor is the part of a member that times and renews
// leases, and that proposes their expiration while the member leads.

/** Asks the leader to renew a lease, or only for its remaining time. */
export interface LeaseQuery {
  readonly lease: bigint
  /** False if the query only asks for the remaining time. */
  readonly renews: boolean
  /** True if, since the client's request, the sender has completed a linearizable read and checked its permissions. */
  readonly followsRead: boolean
}

/** Carries lease queries to the leader, without the log. */
export interface LeaseQueryLink {
  /** On the leader: returns the lease's TTL in seconds, or undefined to decline. */
  responder: ((query: LeaseQuery) => number | undefined) | undefined
  /**
   * On the leader: takes a renewal that `responder` has declined, and calls `renewed` once it is recorded in the log.
   * That may never happen. Returns false to decline it too.
   */
  recorder?: ((query: LeaseQuery, renewed: (seconds: number) => void) => boolean) | undefined
  /**
   * Returns false if the query cannot be sent. Otherwise `responded` is called once, after the call returns, and with
   * undefined if the leader declined or did not respond.
   */
  send(query: LeaseQuery, responded: (seconds: number | undefined) => void): boolean
}

/** The member whose leases a lessor manages. */
export interface LessorMember {
  /** The current store. A snapshot may replace it. */
  readonly store: Store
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
  /** Returns a signed 64-bit request ID that no member has used before. */
  newQuestion(): bigint
}
