import type { Limits } from '../../../../../packages/synod/src/libsql/hrana/limits.ts'
import type { Statement, Value } from './statements.ts'
import { statementsOf, type Message, type Request } from './wire.ts'

/** The columns and one row of short values, or a description, or an error's message. */
const shortResultBytes = 400
/** What the manual says that a value counts besides its length, and a little more for the JSON around an integer. */
const bytesPerValue = 50
/** What a transaction notes about a statement, and about each blob in its arguments. */
const bytesPerStatement = 500
const bytesPerBlob = 400

/**
 * Knows the most that one stream's own statements can count toward each limit on sizes. Only if that exceeds the limit may
 * the stream get `SQLITE_TOOBIG`, whatever the other streams do.
 */
export class SizeModel {
  private readonly limits: Partial<Limits>
  /** The results of the current message. */
  private resultBytes = 0
  /** The statements since the stream was last known to be outside a transaction. */
  private transactionBytes = 0
  /** A result that is too large may abort its transaction, whose later statements then repeat the error. */
  private mayHaveAborted = false
  /** A stream that a read-only token has opened has half the limit on a transaction, whichever token continues it. */
  private mayHaveHalfLimit = false

  constructor(limits: Partial<Limits>) {
    this.limits = limits
  }

  noteSent({ requests }: Message, isInTransaction: boolean, isReadOnly: boolean): void {
    this.mayHaveHalfLimit ||= isReadOnly

    if (!isInTransaction) {
      this.transactionBytes = 0
      this.mayHaveAborted = false
    }

    this.resultBytes = sumOf(requests, resultBytesOf)
    this.transactionBytes += sumOf(requests.flatMap(statementsOf), bytesInTransactionOf)
  }

  /** Whether the stream itself may have caused a `SQLITE_TOOBIG` with this message. */
  explains(message: string): boolean {
    const { responseBytes = Infinity, transactionBytes = Infinity } = this.limits
    const transactionBytesMax = this.mayHaveHalfLimit ? transactionBytes / 2 : transactionBytes
    if (message.includes('the statements and arguments of')) return this.transactionBytes > transactionBytesMax

    this.mayHaveAborted ||= this.resultBytes > responseBytes
    return message.includes('the result is larger') && this.mayHaveAborted
  }
}

function resultBytesOf(request: Request): number {
  const isDescribed = request.type === 'describe' || request.type === 'store_sql'
  return isDescribed ? shortResultBytes : sumOf(statementsOf(request), (one) => shortResultBytes + rowBytesOf(one))
}

function rowBytesOf({ sql, meaning }: Statement): number {
  const [, paddingBytes] = /zeroblob\((\d+)\)/.exec(sql) ?? []
  if (paddingBytes !== undefined) return sentBytesOf(new Uint8Array(Number(paddingBytes)))

  // The client never sees the rows of a script's query.
  const [, droppedRows] = /LIMIT (\d+)\) SELECT x''/.exec(sql) ?? []
  if (droppedRows !== undefined) return Number(droppedRows) * bytesPerValue

  return meaning.type === 'values' ? sumOf(meaning.rows.flat(), sentBytesOf) : 0
}

function sentBytesOf(value: Value): number {
  if (typeof value === 'string') return bytesPerValue + JSON.stringify(value).length
  return bytesPerValue + (value instanceof Uint8Array ? (value.length * 4) / 3 : 0)
}

function bytesInTransactionOf({ sql, args = [] }: Statement): number {
  const bytesOf = (value: Value): number => sentBytesOf(value) + (value instanceof Uint8Array ? bytesPerBlob : 0)
  return bytesPerStatement + sql.length + sumOf(args, bytesOf)
}

function sumOf<Item>(items: readonly Item[], bytesOf: (item: Item) => number): number {
  return items.reduce((sum, item) => sum + bytesOf(item), 0)
}
