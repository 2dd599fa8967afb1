import { hash } from 'node:crypto'
import { cpSync, globSync, mkdirSync, readFileSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { root } from '../../../scripts/release/artifacts.ts'
import { cached } from '../../cache.ts'
import { addBaseImage, buildImage, imageIn } from '../../deployment/image.ts'
import type { Image } from '../../deployment/image.ts'
import { run } from '../../deployment/programs.ts'
import type { Images } from '../cluster/images.ts'

export const exampleFolder: string = join(root, 'examples/web-service')

/** `notes:1` is built from the example's Dockerfile. `notes:2` also has a migration that adds the column `pinned`. */
export function serviceImages(): Images {
  const image = builtImage()

  const migration = 'ALTER TABLE notes ADD COLUMN pinned INTEGER NOT NULL DEFAULT 0;'
  const migrations = cached(
    'web-service/migrations',
    [migration, digestOf('examples/web-service/*/*.sql')],
    (folder) => {
      cpSync(join(exampleFolder, 'migrations'), folder, { recursive: true })
      writeFileSync(join(folder, '999-pinned.sql'), migration)
    },
  )

  return new Map([
    ['notes:1', { image, mounts: [] }],
    ['notes:2', { image, mounts: [{ source: migrations, target: '/app/migrations', readOnly: true }] }],
  ])
}

function builtImage(): Image {
  const sources = digestOf('examples/web-service/{Dockerfile,.dockerignore,**/*.*}', 'packages/synod/dist/**/*.js')

  const built = cached('web-service/image', [sources, process.version], (folder) => {
    const project = join(folder, 'project')
    const storage = join(folder, 'storage')
    const node = join(folder, 'node')

    // These are the steps in the example's README.
    cpSync(exampleFolder, project, { recursive: true })
    const npm = ['env', `--chdir=${project}`, 'npm', '--loglevel=error']
    const tarball = run([...npm, 'pack', join(root, 'packages/synod')])
    run([...npm, 'install', '--no-audit', '--no-fund', `./${tarball}`])

    copyNodeInto(node)
    addBaseImage(storage, 'docker.io/library/node:26-bookworm-slim', node)
    buildImage(storage, 'notes', [project], folder)

    for (const path of [project, storage, node]) rmSync(path, { recursive: true })
  })
  return imageIn(built)
}

/** Collects the files that the official image of Node.js adds to Debian: this machine's Node.js, npm and libatomic. */
function copyNodeInto(folder: string): void {
  const bin = join(folder, 'usr/local/bin')
  mkdirSync(bin, { recursive: true })
  cpSync(process.execPath, join(bin, 'node'))

  const npmCommand = realpathSync(run(['which', 'npm']))
  cpSync(dirname(dirname(npmCommand)), join(folder, 'usr/local/lib/node_modules/npm'), { recursive: true })
  symlinkSync('../lib/node_modules/npm/bin/npm-cli.js', join(bin, 'npm'))

  for (const library of globSync('/usr/lib/*-linux-gnu/libatomic.so.1'))
    cpSync(realpathSync(library), join(folder, library))
}

/** A hash of the names and contents of the repository's files that match the patterns. */
function digestOf(...patterns: string[]): string {
  const paths = globSync(patterns, { cwd: root }).toSorted()
  return hash('sha256', paths.map((path) => `${path} ${hash('sha256', readFileSync(join(root, path)))}`).join('\n'))
}
