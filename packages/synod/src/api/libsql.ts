/**
 * A replicated SQLite database with the interface of `@libsql/client`, for ORMs and migrators that have a libSQL driver.
 *
 *     import { createClient } from 'synod/libsql'
 *
 *     const client = createClient({ data: './data' }) // add `node` and `members` for a cluster
 *     await client.execute('CREATE TABLE IF NOT EXISTS notes (text)')
 *
 * @module
 */
export type {
  Client as SqlClient,
  InArgs,
  InStatement,
  IntMode,
  InValue,
  ResultSet,
  Row,
  Transaction,
  TransactionMode,
  Value,
} from '../libsql/client/client-interface.ts'
export { LibsqlBatchError, LibsqlError } from '../libsql/client/errors.ts'
export type { Config } from '../libsql/startup/config.ts'
export { createClient, type Client } from '../libsql/create-client.ts'
export type { ClientMember } from '../libsql/startup/client-member.ts'
export type { SurvivorChoice } from '../member/index.ts'
export { backupFromDirectory, repairFromPeers, restoreFromBackup } from '../libsql/offline.ts'
export { exportDatabase } from '../libsql/transfer/export.ts'
