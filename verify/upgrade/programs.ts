import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { cpSync, globSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { build as rolldown } from 'rolldown'
import { releaseFolder, version } from '../../scripts/release/artifacts.ts'
import { programIn, type Build } from '../released/builds.ts'

/** Small, so that the members take and exchange snapshots. They keep as many entries before a snapshot. */
export const snapshotEntries = 64

const replicaProgram = join(import.meta.dirname, 'replica-program.ts')

/** The packages that `npm run release` writes, and the folders into which they are unpacked. */
export const tarballs: Readonly<Record<string, string>> = {
  [join(releaseFolder, `synod-${version}.tgz`)]: 'node_modules/synod',
  [join(releaseFolder, `synod-server-${version}.tgz`)]: 'packages/server',
}

/** The files that the members of one release run. */
export interface Programs {
  readonly server: string
  readonly replica: string
}

/** Writes the programs of a build into `folder`. */
export async function programsOf(build: Build, folder: string): Promise<Programs> {
  return {
    server: serverWithShortLog(build, mkdtempSync(join(folder, 'server-'))),
    replica: await programIn(build, replicaProgram, folder),
  }
}

/** Writes programs into `folder` that use only the compiled code in the release's tarballs. */
export async function programsOfTarballs(folder: string): Promise<Programs> {
  const root = mkdtempSync(join(folder, 'tarballs-'))
  for (const [tarball, place] of Object.entries(tarballs)) {
    mkdirSync(join(root, place), { recursive: true })
    execFileSync('tar', ['-xzf', tarball, '--strip-components=1', '-C', join(root, place)])
  }
  const input = join(root, 'replica.ts')
  cpSync(replicaProgram, input)
  const output = { dir: root, entryFileNames: '[name].mjs', chunkFileNames: '[name].mjs' }
  await rolldown({ cwd: root, input, platform: 'node', tsconfig: false, output })
  const command = join(root, 'packages/server/dist/command/main.cjs')
  return { server: serverWithShortLog({ root, command }, join(root, 'server')), replica: join(root, 'replica.mjs') }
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
