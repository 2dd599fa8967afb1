import type { SqlValue } from '../../../sqlite/database.ts'
import { SqlError, type SqlResult } from '../../../sqlite/interactive/contract.ts'
import { resultTooLarge, sqliteValueBytesMax, type ResultSize } from '../../../sqlite/interactive/result-size.ts'
import { SqlSession } from '../../../sqlite/interactive/session.ts'
import { Connection } from '../../client/connection.ts'
import { clientClosedError } from '../../client/errors.ts'
import { statementWithoutValues } from '../../client/statement.ts'
import type { SqlSource } from '../../source.ts'
import type { Budget, Share } from '../budget.ts'
import { costPerBlob, costPerResultByte } from '../limits.ts'
import type { Quota } from '../quota.ts'

export type Rows = SqlResult['rows']

/** The share of the budget that a dump has, unless one row needs more. */
export const usualShareBytes: number = 2 ** 22

export interface Page {
  /** Undefined if they did not fit into the share. */
  readonly rows: Rows | undefined
  /** The memory that the rows take, or had taken when the query was stopped. */
  readonly cost: number
}

/**
 * Runs the queries of one dump in a read transaction. Each query replaces the dump's share of the budget, so the rows of
 * the one before must have been sent.
 */
export class DumpReader {
  private readonly session = new SqlSession()
  private readonly connection: Connection
  private readonly budget: Budget
  private readonly share: Share
  private readonly valueBytesMax: number
  private isClosed = false

  constructor(source: SqlSource, { budget, limits }: Quota) {
    // Such a session's queries run only on threads, and leave half of those to others.
    this.session.isReadOnly = true
    this.connection = new Connection(source, 'bigint', this.session)
    this.budget = budget
    this.share = budget.newShare()

    // A text may be selected in hexadecimal, which doubles it.
    this.valueBytesMax = Math.min(2 * limits.valueBytes, sqliteValueBytesMax)
  }

  async begin(): Promise<void> {
    const outcome = await this.connection.execute(statementWithoutValues('BEGIN READONLY'))
    if (outcome.type === 'failure') throw new SqlError(outcome)
  }

  /** Returns a query's rows, whatever share they need. */
  async all(sql: string, values: readonly SqlValue[] = []): Promise<Rows> {
    return (await this.wholePage(sql, values)).rows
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
    if (!this.isClosed) await this.budget.claim(this.share, shareBytes)
    if (this.isClosed) throw clientClosedError()

    let cost = 0
    const check = ({ bytes, blobs }: ResultSize): void => {
      cost = bytes * costPerResultByte + blobs * costPerBlob
      if (cost > shareBytes) throw resultTooLarge(shareBytes)
    }
    this.session.resultLimit = { valueBytesMax: this.valueBytesMax, check }

    const outcome = await this.connection.execute({ sql, values, control: undefined })
    if (outcome.type === 'result') return { rows: outcome.rows, cost }
    if (cost > shareBytes) return { rows: undefined, cost }
    throw new SqlError(outcome)
  }

  /** Ends the transaction, and fails a query that is waiting. */
  close(): void {
    this.isClosed = true
    this.connection.abandon()
    this.budget.withdrawClaim(this.share)
    this.budget.resize(this.share, 0)
  }
}
