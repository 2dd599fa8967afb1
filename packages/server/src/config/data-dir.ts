import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { UsageError } from '../base/exit.ts'

/**
 * Throws a `UsageError` if `--data-dir` is empty, or begins with `~`. A shell does not expand the tilde in
 * `--data-dir=~/x`, so the member would create a directory that is literally named `~`. If a member has already done
 * that, the path is accepted, so that the member can still start.
 */
export function checkDataDir(dataDir: string | undefined): void {
  if (dataDir === '') throw new UsageError('--data-dir is empty: expected a directory')
  if (dataDir === undefined || !/^~(?:\/|$)/.test(dataDir) || existsSync(dataDir)) return
  throw new UsageError(`--data-dir ${dataDir} would create a directory named ~: write ${homedir()}${dataDir.slice(1)}`)
}
