import { longestDelay } from '../../platform/index.ts'
import type { WriteTransaction } from '../transactions/transaction-source.ts'
import type { SqlChange } from '../sql/contract.ts'
import type { SqlSource } from '../sql/source.ts'

/** Keeps the process alive while a call is pending. A lone member has no socket or timer of its own that would. */
export class PendingCalls {
  private count = 0
  private readonly timer = setInterval(() => undefined, longestDelay).unref()

  /** Returns a promise with the same outcome as `call`. */
  track<Result>(call: Promise<Result>): Promise<Result> {
    if (this.count++ === 0) this.timer.ref()
    return call.then(this.succeeded, this.failed) as Promise<Result>
  }

  private readonly succeeded = (result: unknown): unknown => {
    this.ended()
    return result
  }

  private readonly failed = (error: unknown): never => {
    this.ended()
    throw error
  }

  private ended(): void {
    if (--this.count === 0) this.timer.unref()
  }

  /** Returns a source whose calls are tracked. An open transaction is not a pending call, but each of its steps is. */
  trackSource(source: SqlSource): SqlSource {
    return {
      read: (select) => this.track(source.read(select)),
      write: (work, options) => this.track(source.write(work, options)),
      begin: async (origin) => this.trackTransaction(await this.track(source.begin(origin))),
    }
  }

  private trackTransaction(transaction: WriteTransaction<SqlChange>): WriteTransaction<SqlChange> {
    return {
      get isOpen() {
        return transaction.isOpen
      },
      perform: (step) => this.track(transaction.perform(step)),
      commit: () => this.track(transaction.commit()),
      rollback: () => this.track(transaction.rollback()),
      abandon: () => transaction.abandon(),
      whenAborted: (listener) => transaction.whenAborted(listener),
    }
  }

  close(): void {
    clearInterval(this.timer)
  }
}
