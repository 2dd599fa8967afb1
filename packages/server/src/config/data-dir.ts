import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { UsageError } from '../base/exit.ts'

/**
 * Throws a `UsageError` if `--data-dir` is empty or begins with `~`, which a shell does not expand in `--data-dir=~/x`.
 * If such a directory already exists, it is accepted, so that its member can still start.
 */
export function checkDataDir(dataDir: string | undefined): void {
  if (dataDir === '') throw new UsageError('--data-dir is empty: expected a directory')
  if (dataDir === undefined || !/^~(?:\/|$)/.test(dataDir) || existsSync(dataDir)) return
  throw new UsageError(`--data-dir ${dataDir} would create a directory named ~: write ${homedir()}${dataDir.slice(1)}`)
}
