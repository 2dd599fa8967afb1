/**
 * What the `synod` command needs to work with SQLite files, and with a member's URL.
 *
 * @module
 */
export { databaseName } from '../../sqlite/database-name.ts'
export { hasNodeSqlite } from '../../sqlite/node-sqlite.ts'
export { queryFile, wholeResultAdvice } from '../../sqlite/operator/query.ts'
export { hasLineHiddenInComment } from '../../sqlite/statements/sql-tokens.ts'
export { identifier } from '../../sqlite/tables.ts'
export { createPlainFile, extractDatabase } from '../transfer/export.ts'
export { convertDirectories } from '../conversion/convert.ts'
export { backupFromDirectory, repairFromPeers } from '../offline.ts'
export { compileBuild } from './compile-build.ts'
export { importFile, type FileImport } from './import-file.ts'
export { machineForReplay } from './replay-machine.ts'
export { TypedSql, type TypedAction } from './typed-sql.ts'
export type { UrlEndpoint } from './url-endpoint.ts'
export { beginsWithForeignKeys, queryAtUrl, writeAtUrl } from './url-sql.ts'
export { statusAtUrl, stopAtUrl } from './url-status.ts'
