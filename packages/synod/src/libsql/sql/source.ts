import type { TransactionSource } from '../transactions/transaction-source.ts'
import type { SqlChange, SqlState } from './contract.ts'

/** The replicated database on which a client's calls run. */
export type SqlSource = TransactionSource<SqlState, SqlChange>
