import { join } from 'node:path'
import { synodVersion } from '../../packages/server/src/base/version.ts'

export const root: string = join(import.meta.dirname, '../..')
export const version: string = synodVersion()
export const releaseFolder: string = join(root, 'dist/release')

const unpacked = join(releaseFolder, `synod-${version}-${process.platform}-${process.arch}`)

/** The files that `npm run release` writes. The archive contains the executable's folder. */
export const artifacts = {
  executable: join(unpacked, 'synod'),
  units: ['synod.service', 'synod-sqlite.service'].map((name) => join(unpacked, name)),
  archive: `${unpacked}.tar.gz`,
  sbom: `${unpacked}.cdx.json`,
  packages: ['synod', 'synod-client', 'synod-server'].map((name) => join(releaseFolder, `${name}-${version}.tgz`)),
  chart: join(releaseFolder, `synod-chart-${version}.tgz`),
  checksums: join(releaseFolder, 'SHA256SUMS'),
}
