import { existsSync, readdirSync, readFileSync } from 'node:fs'
import type * as Sea from 'node:sea'
import { join, relative, sep } from 'node:path'
import { fileURLToPath } from 'node:url'

// Gives access to the files that come with this package. Usually they are on disk. But Synod is also released as a
// single executable (Node.js's "SEA"), which has them built in as assets, named by their paths within the package.

/**
 * The absolute path of a file, given its path within the package. `../../` is the package's root, whether this module
 * runs from the source, from the compiled build or from the bundle.
 */
export function packagePath(path: string): string {
  return fileURLToPath(new URL(`../../${path}`, import.meta.url))
}

/** Whether this process is the single executable, in which `process.execPath` is `synod` instead of `node`. */
export function isExecutable(): boolean {
  return executableAssets() !== undefined
}

/** Returns the API for assets, or undefined outside the single executable. Bun and Deno may lack that module. */
export function executableAssets(): typeof Sea | undefined {
  const sea = process.getBuiltinModule('node:sea') as typeof Sea | undefined
  return sea?.isSea() === true ? sea : undefined
}

/** The inverse of `packagePath`: converts an absolute path to the name of its asset. */
function assetName(path: string): string {
  return relative(packagePath(''), path).replaceAll(sep, '/')
}

/** Reads a file by the absolute path that `packagePath` gives, from disk or from the executable. */
export function readPackageFile(path: string): Buffer {
  const sea = executableAssets()
  return sea === undefined ? readFileSync(path) : Buffer.from(sea.getAsset(assetName(path)))
}

/** The paths of all files below a folder, or none if it does not exist. */
export function packageFilesIn(folder: string): string[] {
  const names = executableAssets()?.getAssetKeys()
  if (names !== undefined) return names.filter((name) => name.startsWith(`${assetName(folder)}/`)).map(packagePath)

  if (!existsSync(folder)) return []
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name))
}
