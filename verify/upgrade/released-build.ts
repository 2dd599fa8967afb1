import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs'
import { dirname, join } from 'node:path'

export const repository: string = join(import.meta.dirname, '../..')

/** The commit of the last release. `.ci/run` reads the same file. */
export const release: string = readFileSync(join(import.meta.dirname, 'release.txt'), 'utf8').trim()

/** Its path in every build, where it imports that build's `synod`. */
export const replicaProgram = 'verify/upgrade/replica-program.ts'

/** The workspaces, by package name. */
const packages: Readonly<Record<string, string>> = {
  synod: 'packages/synod',
  '@synod/client': 'packages/client',
  '@synod/server': 'packages/server',
}

export function hasRelease(): boolean {
  return spawnSync('git', ['cat-file', '-e', `${release}^{commit}`], { cwd: repository }).status === 0
}

/** Extracts the source of the release into the folder. It runs there with the third-party packages installed here. */
export function unpackRelease(folder: string): void {
  mkdirSync(folder, { recursive: true })
  const archive = join(folder, 'source.tar')
  execFileSync('git', ['archive', '--output', archive, release, 'package.json', ...Object.values(packages)], {
    cwd: repository,
  })
  execFileSync('tar', ['-xf', archive], { cwd: folder })
  cpSync(join(repository, replicaProgram), join(folder, replicaProgram))
  const manifest = readFileSync(join(folder, 'packages/server/package.json'), 'utf8')
  const { dependencies, devDependencies } = JSON.parse(manifest) as Record<string, object | undefined>
  for (const name of Object.keys({ ...packages, ...dependencies, ...devDependencies })) {
    const own = packages[name]
    const source = own === undefined ? join(repository, 'node_modules', name) : join(folder, own)
    const link = join(folder, 'node_modules', name)
    mkdirSync(dirname(link), { recursive: true })
    symlinkSync(source, link)
  }
}
