import type { Outcomes } from './outcome.ts'
import type { Burst, TransactionCall } from './scenario.ts'

/** One client of the cluster, which is embedded or uses the URL. */
export interface Caller {
  /** Returns the outcomes of each call. */
  sendBurst(burst: Burst): Promise<Outcomes[]>
  /** Begins a read transaction, and returns the function that sends the rest of it. */
  beginReport(call: TransactionCall): Promise<() => Promise<Outcomes>>
}
