import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'

/**
 * Returns the commit that is being built, followed by `-dirty` if tracked files have changed. A build without the
 * repository, such as the image's, takes it from SYNOD_COMMIT.
 */
export function sourceCommit(): string {
  const given = process.env['SYNOD_COMMIT'] ?? ''
  if (given !== '') return given
  const cwd = join(import.meta.dirname, '../..')
  if (!existsSync(join(cwd, '.git'))) return 'unknown'
  try {
    const args = ['describe', '--always', '--dirty', '--abbrev=12', '--exclude=*']
    return execFileSync('git', args, { cwd, encoding: 'utf8', stdio: 'pipe' }).trim()
  } catch (error) {
    console.warn(`synod version will not show the commit: ${String(error)}`)
    return 'unknown'
  }
}
