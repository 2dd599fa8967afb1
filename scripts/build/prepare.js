import { spawnSync } from 'node:child_process'
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

// The `prepare` script, which builds Synod during an installation. It is JavaScript, because an installation may run on
// a Node.js that cannot load TypeScript.
//
// To install from git, npm runs `prepare` twice in a temporary clone: after it has installed the clone's dependencies,
// and before it packs the clone. The first run leaves a marker, so that the second builds nothing.

const root = join(import.meta.dirname, '../..')
const marker = join(root, 'node_modules/.synod-built')

/** npm sets this variable only for the first run in a temporary clone. If that changes, it merely builds twice. */
const isTemporaryClone = process.env['_PACOTE_NO_PREPARE_'] !== undefined

/** `npx synod` in a clone links the clone into npm's cache, which runs `prepare` although `npm ci` has built it. */
const isRunByNpx = process.env['npm_command'] === 'exec'

/** @type {boolean} */
const isBuilt = existsSync(isRunByNpx ? join(root, 'packages/server/dist/command') : marker)

if (!isBuilt) {
  // On Windows, npm is a batch file, which only a shell can start.
  const { status, error } = spawnSync('npm run --silent build:installation', { shell: true, stdio: 'inherit' })
  if (error !== undefined) throw error
  if (status !== 0) process.exit(status ?? 1)

  if (isTemporaryClone) writeFileSync(marker, '')
}
