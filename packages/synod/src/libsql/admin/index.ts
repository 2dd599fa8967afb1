/**
 * What the `synod` command needs to work with SQLite files.
 *
 * @module
 */
export { hasNodeSqlite } from '../../sqlite/node-sqlite.ts'
export { queryFile } from '../../sqlite/operator/query.ts'
export { identifier } from '../../sqlite/tables.ts'
export { createPlainFile, extractDatabase } from '../../sqlite/transfer/export.ts'
export { importFile, type FileImport } from './import-file.ts'
