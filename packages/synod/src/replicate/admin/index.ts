/**
 * What the `synod` command needs to operate a cluster of `replicate()`.
 *
 * @module
 */
export { secretsIn } from '../../runtime/tls/secrets.ts'
export { saveBackup } from '../backup/backup-file.ts'
export { connectAdmin, type AdminConnection } from '../clients/admin.ts'
export type { ClusterStatus } from './cluster-status.ts'
export type { ListedTable, RowsRequest, TableRow } from './collection-rows.ts'
export type { RunningStatement, StatementActivity } from './running-statements.ts'
export type { LimitedRows, QueryResult, SqlCell, WriteResult } from './sql-access.ts'
export type { ListedTimer } from '../operations/failed-timers.ts'
