import type { SqlValue } from '../../../sqlite/database.ts'
import { SqlError, type SqlResult } from '../../sql/contract.ts'
import { resultTooLarge, sqliteValueBytesMax, type ResultSize } from '../../sql/result-size.ts'
import { free } from '../../sql/free.ts'
import { SqlSession } from '../../sql/session.ts'
import { Connection } from '../../client/connection.ts'
import { clientClosedError } from '../../client/errors.ts'
import { statementWithoutValues } from '../../client/statement.ts'
import type { SqlSource } from '../../sql/source.ts'
import type { Budget, Share } from '../budget.ts'
import { costPerBlob, costPerResultByte } from '../limits.ts'
import type { Quota } from '../quota.ts'

export type Rows = SqlResult['rows']

/** A blob of this size has a buffer of its own. */
const largeBlobBytes = 2 ** 18

/** The share of the budget that a dump has, unless one row needs more. */
export const usualShareBytes: number = 2 ** 22

export interface Page {
  /** Undefined if they did not fit into the share. */
  readonly rows: Rows | undefined
  /** The memory that the rows take, or had taken when the query was stopped. */
  readonly cost: number
}

/**
 * Runs the queries of one dump in a read transaction. Each query replaces the dump's share of the budget, and so ends the
 * life of the page before it.
 */
export class DumpReader {
  private readonly session = new SqlSession()
  private readonly connection: Connection
  private readonly budget: Budget
  private readonly share: Share
  private readonly valueBytesMax: number
  /** The rows that the share stands for. */
  private latestRows: Rows = []
  private isClosed = false

  constructor(source: SqlSource, { queryBudget: budget, limits }: Quota) {
    // Such a session's queries run only on threads, and leave half of those to others.
    this.session.isReadOnly = true
    this.connection = new Connection(source, 'bigint', this.session)
    this.budget = budget
    this.share = budget.newShare()

    // A scan may add one byte to a value.
    this.valueBytesMax = Math.min(limits.valueBytes + 1, sqliteValueBytesMax)
  }

  async begin(): Promise<void> {
    const outcome = await this.connection.execute(statementWithoutValues('BEGIN READONLY'))
    if (outcome.type === 'failure') throw new SqlError(outcome)
  }

  /** For a query of the schema, whose rows have no blobs, and stay valid. */
  async all(sql: string, values: readonly SqlValue[] = []): Promise<Rows> {
    const { rows } = await this.wholePage(sql, values)
    return [...rows]
  }

  /** Like `page`, but it waits for a larger share until the rows fit. */
  async wholePage(sql: string, values: readonly SqlValue[]): Promise<Page & { readonly rows: Rows }> {
    for (let shareBytes = usualShareBytes; ;) {
      const { rows, cost } = await this.page(sql, values, shareBytes)
      if (rows !== undefined) return { rows, cost }
      shareBytes = Math.max(cost, 2 * shareBytes)
    }
  }

  async page(sql: string, values: readonly SqlValue[], shareBytes: number = usualShareBytes): Promise<Page> {
    this.freeLatestRows()
    this.budget.release(this.share)
    if (!this.isClosed) await this.budget.claim(this.share, shareBytes)
    if (this.isClosed) throw clientClosedError()

    // A claim that has made the share exempt has left it empty.
    this.budget.resize(this.share, shareBytes)

    let cost = 0
    const check = ({ bytes, blobs }: ResultSize): void => {
      cost = bytes * costPerResultByte + blobs * costPerBlob
      if (cost > shareBytes) throw resultTooLarge(shareBytes)
    }
    this.session.resultLimit = { valueBytesMax: this.valueBytesMax, check }

    const outcome = await this.connection.execute({ sql, values, control: undefined })
    if (outcome.type === 'failure' && cost > shareBytes) return { rows: undefined, cost }
    if (outcome.type === 'failure') throw new SqlError(outcome)

    this.latestRows = outcome.rows
    return { rows: outcome.rows, cost }
  }

  /** A suspended generator may still refer to them, and would keep them while the dump waits without a share. */
  private freeLatestRows(): void {
    const rows = (this.latestRows as Rows[number][]).splice(0)

    for (const value of rows.flat()) if (ArrayBuffer.isView(value) && value.length > largeBlobBytes) free(value)
  }

  /** Ends the transaction, and fails a query that is waiting. */
  close(): void {
    this.isClosed = true
    this.connection.abandon()
    this.budget.release(this.share)
  }
}
