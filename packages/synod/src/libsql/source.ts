import type { TransactionSource } from '../replicate/transactions/transaction-source.ts'
import type { SqlChange, SqlState } from '../sqlite/interactive/contract.ts'

/** The replicated database on which a client's calls run. */
export type SqlSource = TransactionSource<SqlState, SqlChange>
