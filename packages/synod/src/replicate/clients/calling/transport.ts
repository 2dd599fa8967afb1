import type { Emitted } from '../../streams/subscriptions.ts'
import type { Call, Intent } from './call.ts'

/**
 * Carries a client's calls to the cluster. `Dispatcher` sends them through one member, which it trusts. `VouchedClient`
 * sends them to all members, and compares the answers.
 */
export interface Transport {
  /**
   * Begins a call. `intent` says what is called, and `input` is its encoded input. Later, either `resolve` gets the
   * result, or `reject` gets a `Rejected` or `Unknown` error.
   */
  start(intent: Intent, input: string, resolve: Call['resolve'], reject: Call['reject'], signal?: AbortSignal): void
  /** Yields the events after the position `after`, across any lost connections, until the signal is aborted. */
  follow(after: string, signal: AbortSignal): AsyncGenerator<Emitted<unknown>>
  /** Fails the unfinished calls, and disconnects. */
  close(): void
}
