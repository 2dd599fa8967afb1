import { packagePath, readPackageFile } from './package-files.ts'

/** Reads Synod's version from package.json. */
export function synodVersion(): string {
  const manifest: unknown = JSON.parse(readPackageFile(packagePath('package.json')).toString())
  if (typeof manifest === 'object' && manifest !== null && 'version' in manifest) return String(manifest.version)
  throw new Error('the package.json of @synod/server has no version')
}

/** The commit that the command was built from. The bundler replaces the value. */
export const synodCommit = 'unknown'

/** The version of etcd's API. Clients use it to enable features. Synod's own version is reported separately. */
export const etcdVersion = '3.7.5'
/** The cluster version and the storage version. As in etcd, the patch number is 0. */
export const etcdClusterVersion = '3.7.0'
