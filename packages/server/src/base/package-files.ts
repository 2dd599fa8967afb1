import { existsSync, readdirSync, readFileSync } from 'node:fs'
import type * as Sea from 'node:sea'
import { basename, join, relative, sep } from 'node:path'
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
  return assets() !== undefined
}

/** Returns the API for assets, or undefined outside the single executable. Bun and Deno may lack that module. */
function assets(): typeof Sea | undefined {
  const sea = process.getBuiltinModule('node:sea') as typeof Sea | undefined
  return sea?.isSea() === true ? sea : undefined
}

/** The inverse of `packagePath`: converts an absolute path to the name of its asset. */
function assetName(path: string): string {
  return relative(packagePath(''), path).replaceAll(sep, '/')
}

/** Reads a file by the absolute path that `packagePath` gives, from disk or from the executable. */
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

/** The scripts that `retainThreadProgram` has built, by the name of the program's file. */
const retained = new Map<string, string>()

/**
 * Reads a worker thread's program into memory, so that the thread can still start if the package's files are removed
 * while this process runs.
 *
 * A bundled program consists of CommonJS files that load each other with `require("./name")`. This joins them into one
 * script, which has a table of those modules by path, and a function `load` that stands in for `require`.
 */
export function retainThreadProgram(file: URL): void {
  const name = basename(file.pathname)
  const paths = new Set([`./${name}`])
  const modules: string[] = []

  // Follow each file's `require` calls. Iterating over a Set also visits the paths that are added meanwhile.
  for (const path of paths) {
    const source = readFileSync(new URL(path, file), 'utf8')
    for (const [required] of source.matchAll(/(?<=require\(")\.\/[^"]+/g)) paths.add(required)
    modules.push(`'${path}': { run(exports, require, module) {${source}\n} }`)
  }

  // In the script, a path that is not in the table is one of Node.js's own modules. Any other module runs when it is
  // first loaded, which is when it gets its `exports`.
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
 * Returns the URL that `new Worker` needs to run one of this package's programs. If the program is retained or is an
 * asset, this is a `data:` URL with the script, and with the file's name as its fragment. Otherwise it is `file`
 * itself.
 */
export function threadProgram(file: URL): URL {
  const name = basename(file.pathname)
  const script = retained.get(name) ?? assets()?.getAsset(`threads/${name}`, 'utf8')
  return script === undefined ? file : new URL(`data:text/javascript,${encodeURIComponent(script)}#/${name}`)
}
