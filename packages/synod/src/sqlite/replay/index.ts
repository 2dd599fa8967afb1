/**
 * What `synod/libsql` loads only for a cluster, a backup or an archive that has not switched to pages.
 *
 * @module
 */
export { verifyFile } from '../commands/files/checked-file.ts'
export { convertToPages, hasOnlyUserTables, settleDatabase } from './conversion.ts'
export { ReplayStorage } from './replay-storage.ts'
