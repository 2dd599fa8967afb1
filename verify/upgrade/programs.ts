import assert from 'node:assert/strict'
import { cpSync, globSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { programIn, type Build } from '../released/builds.ts'

/** Small, so that the members take and exchange snapshots. They keep as many entries before a snapshot. */
export const snapshotEntries = 64

/** The files that the members of one release run. */
export interface Programs {
  readonly server: string
  readonly replica: string
}

/** Writes the programs of a build into `folder`. */
export async function programsOf(build: Build, folder: string): Promise<Programs> {
  return {
    server: serverWithShortLog(build, mkdtempSync(join(folder, 'server-'))),
    replica: await programIn(build, join(import.meta.dirname, 'replica-program.ts'), folder),
  }
}

/**
 * Copies the bundled command, and lowers one default that has no flag. Otherwise a member would need a snapshot only
 * after missing 10,000 entries or 128 MiB.
 */
function serverWithShortLog({ root, command }: Build, folder: string): string {
  const bundle = join(folder, 'dist/command')
  cpSync(dirname(command), bundle, { recursive: true })
  cpSync(join(root, 'packages/server/package.json'), join(folder, 'package.json'))
  const usual = 'keepEntries: 1e4,'
  const [file, ...others] = globSync(join(bundle, '*.{js,cjs}')).filter((one) => readFileSync(one).includes(usual))
  assert.ok(file !== undefined && others.length === 0, `expected "${usual}" in one file of ${dirname(command)}`)
  writeFileSync(file, readFileSync(file, 'utf8').replace(usual, `keepEntries: ${snapshotEntries},`))
  return join(bundle, basename(command))
}
