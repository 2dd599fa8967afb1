import type { Socket } from 'node:net'
import type { Logger } from '../../core/index.ts'
import type { Counts } from '../counters.ts'
import type { Limits } from '../limits.ts'
import type { MemoryBudget } from './memory-budget.ts'
import type { Overload } from './overload.ts'
import type { Pages } from './page-request.ts'
import type { ReadingTime } from './reading-time.ts'
import type { Routes } from './routes.ts'
import type { WriteScheduler } from '../http2/write-scheduler.ts'

/** What the connections of one gRPC server share. The server implements it, and passes itself to each connection. */
export interface ServerContext {
  /** Finds the handler for a call's path. */
  readonly routes: Routes
  readonly limits: Required<Limits>
  /** Bounds the memory for large messages in transit. */
  readonly budget: MemoryBudget
  /** Flushes the connections' output at the end of each tick. */
  readonly writeScheduler: WriteScheduler
  /** Measures and limits the time spent on reading from clients. */
  readonly reading: ReadingTime
  /** Decides which calls to refuse because the server has no time for them. */
  readonly overload: Overload
  readonly log: Logger
  /** The server's statistics, which the connections add to. */
  readonly counts: Counts
  /** The buffered bytes of all requests that are incomplete or not yet handled. See `limits.partialBytesInAllMax`. */
  partialBytes: number
  /** The estimated memory of the open calls of all connections. See `limits.openCallBytesMax`. */
  openCallBytes: number
  /** Called when a connection is lost. */
  closed(socket: Socket): void
  /** Closes the connections with the most unread bytes until the total is within its limit. */
  closeLargestBacklogs(): void
  /** Handles the requests that are not gRPC calls. If undefined, they are refused. */
  readonly pages: Pages | undefined
}
