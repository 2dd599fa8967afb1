import { countRow } from '../sql/result-size.ts'
import { LibsqlError } from '../client/errors.ts'
import type { Statement } from '../client/statement.ts'
import { costPerBlob, inMebibytes, moreMemory } from './limits.ts'
import type { Quota } from './quota.ts'

/** What a transaction notes about a statement, besides its text and its arguments. */
const bytesPerStatement = 500

/** Counts the statements of one stream's transaction. They stay in memory, because it may have to repeat them. */
export class TransactionSize {
  private readonly quota: Quota
  private bytes = 0

  constructor(quota: Quota) {
    this.quota = quota
  }

  /** Throws a `LibsqlError` if there is no room. To wait would be in vain, because that may need this transaction's end. */
  add({ sql, values }: Statement): void {
    const { quota } = this
    const { transactionBytes: bytesMax } = quota.limits

    const size = { bytes: bytesPerStatement + sql.length, blobs: 0 }
    countRow(size, Object.values(values))
    const bytes = size.bytes + size.blobs * costPerBlob

    if (quota.transactionBytes + bytes > bytesMax) {
      const problem = `the statements and arguments of this member's open transactions exceed ${inMebibytes(bytesMax)}`
      throw new LibsqlError(`${problem}: use smaller transactions, or ${moreMemory}`, 'SQLITE_TOOBIG')
    }
    this.bytes += bytes
    quota.transactionBytes += bytes
  }

  clear(): void {
    this.quota.transactionBytes -= this.bytes
    this.bytes = 0
  }
}
