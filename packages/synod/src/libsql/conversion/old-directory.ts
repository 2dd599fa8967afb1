/**
 * Recognizes the directory of a member that has replicated statements, without opening or changing any file.
 *
 * @module
 */
import { existsSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { hasMember } from '../../runtime/index.ts'
import { databaseName } from '../../sqlite/database-name.ts'
import { hasPageFiles } from '../../sqlite/files/page-files.ts'

/** The empty file of a member that has got its statements from its peers, under this release. */
export const catchUpMarker = 'before-pages.catch-up'

export const waysToConvert: string =
  'To go on without downtime, run all members on Synod 0.5.0 with `switchToPages: true`, until ' +
  '`synod replicate status` shows "replicating pages". Or stop all members, and run `synod replicate convert` with ' +
  'their data directories (docs/replicate/libsql-differences.md#clusters-of-release-030)'

export function holdsStatements(data: string): boolean {
  const path = join(data, databaseName)

  // The second marker replaces the first with the switch, and remains if the undo log is lost.
  const isMarked = existsSync(join(data, 'kind-libsql')) && !existsSync(join(data, 'kind-libsql-pages'))
  return isMarked && hasMember(data) && !hasPageFiles(path) && hasDatabase(path)
}

/** Whether the cluster may have switched to pages while this member was behind. */
export function mayLagBehindSwitch(data: string): boolean {
  // Releases 0.4.0 and 0.5.0 write this backup before a member agrees to the switch, which needs all voters.
  const agreement = 'before-pages.backup'
  return [agreement, catchUpMarker].some((name) => existsSync(join(data, name)))
}

export function hasDatabase(path: string): boolean {
  return hasContent(path) || hasContent(`${path}-wal`)
}

export function hasContent(path: string): boolean {
  return (statSync(path, { throwIfNoEntry: false })?.size ?? 0) > 0
}
