import { existsSync, readdirSync, readFileSync } from 'node:fs'
import type * as Sea from 'node:sea'
import { basename, join, relative, sep } from 'node:path'
import { fileURLToPath } from 'node:url'

// The files that come with this package. The single executable holds them as assets, under their relative paths.

/** The path of one of this package's files. This module is two folders deep in the source, the build and the bundle. */
export function packagePath(path: string): string {
  return fileURLToPath(new URL(`../../${path}`, import.meta.url))
}

/** Whether this process is the single executable, in which `process.execPath` is `synod` instead of `node`. */
export function isExecutable(): boolean {
  return assets() !== undefined
}

/** Returns the API for assets, or undefined outside the single executable. Bun and Deno may lack that module. */
function assets(): typeof Sea | undefined {
  const sea = process.getBuiltinModule('node:sea') as typeof Sea | undefined
  return sea?.isSea() === true ? sea : undefined
}

function assetName(path: string): string {
  return relative(packagePath(''), path).replaceAll(sep, '/')
}

export function readPackageFile(path: string): Buffer {
  const sea = assets()
  return sea === undefined ? readFileSync(path) : Buffer.from(sea.getAsset(assetName(path)))
}

/** The paths of all files below a folder, or none if it does not exist. */
export function packageFilesIn(folder: string): string[] {
  const names = assets()?.getAssetKeys()
  if (names !== undefined) return names.filter((name) => name.startsWith(`${assetName(folder)}/`)).map(packagePath)
  if (!existsSync(folder)) return []
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name))
}

/** Self-contained programs for threads, by the name of their file. */
const retained = new Map<string, string>()

/**
 * Keeps a bundled program in memory with the files that it requires, so that a thread can start even if those files are
 * gone. It stores them as one script: a table of CommonJS modules by path, and a small `require` that runs them.
 */
export function retainThreadProgram(file: URL): void {
  const name = basename(file.pathname)
  const paths = new Set([`./${name}`])
  const modules: string[] = []

  // The loop also visits the paths that it adds.
  for (const path of paths) {
    const source = readFileSync(new URL(path, file), 'utf8')
    for (const [required] of source.matchAll(/(?<=require\(")\.\/[^"]+/g)) paths.add(required)
    modules.push(`'${path}': { run(exports, require, module) {${source}\n} }`)
  }

  retained.set(
    name,
    `const modules = { ${modules.join(', ')} }
    function load(path) {
      const module = modules[path] ?? { exports: process.getBuiltinModule(path) }
      if (module.exports === undefined) module.run((module.exports = {}), load, module)
      return module.exports
    }
    load('./${name}')`,
  )
}

/**
 * Returns the URL that `new Worker` needs to run one of this package's programs: a `data:` URL if the program is
 * retained or is an asset, and otherwise the file itself. In both cases, the URL ends with the file's name.
 */
export function threadProgram(file: URL): URL {
  const name = basename(file.pathname)
  const script = retained.get(name) ?? assets()?.getAsset(`threads/${name}`, 'utf8')
  return script === undefined ? file : new URL(`data:text/javascript,${encodeURIComponent(script)}#/${name}`)
}
