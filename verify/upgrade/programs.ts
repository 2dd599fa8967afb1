import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { cpSync, globSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { build as rolldown } from 'rolldown'
import { releaseFolder, version } from '../../scripts/release/artifacts.ts'
import { programIn, type Build } from '../released/builds.ts'

/** Small, so that the members take and exchange snapshots. They keep as many entries before a snapshot. */
export const snapshotEntries = 64

/** The packages that `npm run release` writes, and the folders into which they are unpacked. */
export const tarballs: Readonly<Record<string, string>> = {
  [join(releaseFolder, `synod-${version}.tgz`)]: 'node_modules/synod',
  [join(releaseFolder, `synod-server-${version}.tgz`)]: 'packages/server',
}

/** The files that the members of one release run. */
export interface Programs {
  readonly server: string
  /** Bundles a user's program from this folder with the release, once, and returns its file. */
  readonly bundled: (program: string) => Promise<string>
}

/** Writes the programs of a build into `folder`. */
export function programsOf(build: Build, folder: string): Programs {
  return {
    server: serverWithShortLog(build, mkdtempSync(join(folder, 'server-'))),
    bundled: memoized(async (program) => programIn(build, join(import.meta.dirname, program), folder)),
  }
}

/** Writes programs into `folder` that use only the compiled code in the release's tarballs. */
export function programsOfTarballs(folder: string): Programs {
  const root = mkdtempSync(join(folder, 'tarballs-'))
  for (const [tarball, place] of Object.entries(tarballs)) {
    mkdirSync(join(root, place), { recursive: true })
    execFileSync('tar', ['-xzf', tarball, '--strip-components=1', '-C', join(root, place)])
  }

  // The programs are copied, so that their imports of `synod` resolve to the unpacked package.
  const sources = join(root, 'sources')
  cpSync(import.meta.dirname, sources, { recursive: true })
  const bundle = async (program: string): Promise<string> => {
    const dir = mkdtempSync(join(root, 'program-'))
    const output = { dir, entryFileNames: 'main.mjs', chunkFileNames: '[name].mjs' }
    await rolldown({ cwd: root, input: join(sources, program), platform: 'node', tsconfig: false, output })
    return join(dir, 'main.mjs')
  }

  const command = join(root, 'packages/server/dist/command/main.cjs')
  return { server: serverWithShortLog({ root, command }, join(root, 'server')), bundled: memoized(bundle) }
}

function memoized(bundle: Programs['bundled']): Programs['bundled'] {
  const files = new Map<string, Promise<string>>()
  return async (program) => {
    const file = files.get(program) ?? bundle(program)
    files.set(program, file)
    return file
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
