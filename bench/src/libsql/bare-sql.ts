import { insertSql } from '../replicate/sqlite-table.ts'

/** The statements of the workloads that do without Drizzle. */
export const bareSql = {
  read: 'SELECT balance FROM accounts WHERE id = ?',
  insert: insertSql,
  setBalance: 'UPDATE accounts SET balance = ? WHERE id = ?',
  addDeposit: 'INSERT INTO deposits (account, balance) VALUES (?, ?)',
  /** Returns one row of `Totals`. */
  totals: `SELECT
    (SELECT count(*) FROM events) AS events,
    (SELECT count(*) FROM deposits) AS deposits,
    (SELECT sum(balance) FROM accounts) AS balance,
    (SELECT sum(amount - id) FROM invoices) AS raised`,
}
