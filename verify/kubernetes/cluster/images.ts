import { lstatSync, rmSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { cached } from '../../cache.ts'
import { builtImage } from '../../deployment/image.ts'
import type { Container, Image } from '../../deployment/image.ts'
import { newestRelease, releasedBuild, whyUnavailable } from '../../released/builds.ts'

export type Mounts = NonNullable<Container['mounts']>
/** The images that pods can pull, by name. */
export type Images = ReadonlyMap<string, { readonly image: Image; readonly mounts: Mounts }>

/**
 * The images for the chart. `synod:current` has the executable of `npm run release`. `synod:released` is the same
 * image with the last release's command, unless the clone lacks that commit.
 */
export async function chartImages(): Promise<Images> {
  const image = builtImage()
  // The service account is mounted below it, and an absolute link would be followed outside the image.
  const run = join(image.root, 'var/run')
  if (lstatSync(run, { throwIfNoEntry: false })?.isSymbolicLink() === true) rmSync(run)

  const all = new Map([['synod:current', { image, mounts: [] as Mounts }]])
  if (whyUnavailable(newestRelease) !== undefined) return all

  const { root, command } = await releasedBuild(newestRelease)
  const script = `#!/bin/sh\nexec /opt/node /opt/synod/${relative(root, command)} "$@"\n`
  const launcher = cached('deployment/launcher', script, (folder) =>
    writeFileSync(join(folder, 'synod'), script, { mode: 0o755 }),
  )
  const mounts = [
    { source: process.execPath, target: '/opt/node', readOnly: true },
    { source: root, target: '/opt/synod', readOnly: true },
    { source: launcher, target: '/usr/local/bin', readOnly: true },
  ]

  // Synod refuses variables that it does not know.
  const config = { ...image.config, Env: image.config.Env.filter((variable) => !variable.startsWith('SYNOD_')) }
  return all.set('synod:released', { image: { ...image, config }, mounts })
}
