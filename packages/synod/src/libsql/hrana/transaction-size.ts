import { countRow } from '../sql/result-size.ts'
import { LibsqlError } from '../client/errors.ts'
import type { Statement } from '../client/statement.ts'
import { busy } from './errors.ts'
import { costPerBlob, inMebibytes, moreMemory } from './limits.ts'
import type { Quota } from './quota.ts'

/** What a transaction notes about a statement, besides its text and its arguments. */
const bytesPerStatement = 500

/**
 * Counts the statements of one stream's transaction. They stay in memory, because it may have to repeat them. Only one
 * transaction has the write lock, so that is limited by itself. Read transactions also share a limit.
 */
export class TransactionSize {
  private readonly quota: Quota
  private bytes = 0
  /** Its part of the quota's `readTransactionBytes`. */
  private sharedBytes = 0
  /** A query runs again if its rows have found no room, but takes its memory only once. */
  private lastCounted: Statement | undefined

  constructor(quota: Quota) {
    this.quota = quota
  }

  /** Throws a `LibsqlError` if it does not fit. Waiting could be in vain, because the others may stay open for long. */
  add(statement: Statement, holdsWriteLock: boolean): void {
    if (statement === this.lastCounted) return

    const { quota } = this
    const { transactionBytes: bytesMax } = quota.limits
    const bytes = this.bytes + sizeOf(statement)

    if (bytes > bytesMax) {
      const problem = `the statements and arguments of the transaction exceed ${inMebibytes(bytesMax)}`
      throw new LibsqlError(`${problem}: use smaller transactions, or ${moreMemory}`, 'SQLITE_TOOBIG')
    }
    if (!holdsWriteLock && quota.readTransactionBytes - this.sharedBytes + bytes > bytesMax)
      throw busy(`the statements of this member's read transactions exceed ${inMebibytes(bytesMax)}: end them sooner`)

    this.bytes = bytes
    if (holdsWriteLock) return

    this.lastCounted = statement
    this.share(bytes)
  }

  /** Called once the transaction has the write lock. It may then be rolled back without its stream noticing. */
  stopSharing(): void {
    this.share(0)
  }

  clear(): void {
    this.bytes = 0
    this.lastCounted = undefined
    this.stopSharing()
  }

  private share(bytes: number): void {
    this.quota.readTransactionBytes += bytes - this.sharedBytes
    this.sharedBytes = bytes
  }
}

function sizeOf({ sql, values }: Statement): number {
  const size = { bytes: bytesPerStatement + sql.length, blobs: 0 }
  countRow(size, Object.values(values))
  return size.bytes + size.blobs * costPerBlob
}
