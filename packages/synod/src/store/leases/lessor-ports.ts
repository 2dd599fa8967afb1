import type { EngineStatus, LeaseQueryLink, Milliseconds } from '../../core/index.ts'
import type { Operation } from '../operations/operation-types.ts'
import type { StoreContext } from '../replicated-store.ts'
import type { Store } from '../store.ts'

/** The member whose leases a lessor manages. */
export interface LessorMember {
  /** The current store. A snapshot may replace it. */
  readonly store: Store
  readonly replica: {
    readonly status: Pick<EngineStatus, 'leader' | 'leading' | 'term' | 'decided'>
    readonly leaseQueries?: LeaseQueryLink
    read(context: StoreContext): void
  }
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
