import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { UsageError } from '../base/exit.ts'

/** A shell does not expand `~` in `--data-dir=~/x`. An existing directory with that name stays usable. */
export function checkDataDir(dataDir: string | undefined): void {
  if (dataDir === '') throw new UsageError('--data-dir is empty: expected a directory')
  if (dataDir === undefined || !/^~(?:\/|$)/.test(dataDir) || existsSync(dataDir)) return
  throw new UsageError(`--data-dir ${dataDir} would create a directory named ~: write ${homedir()}${dataDir.slice(1)}`)
}
