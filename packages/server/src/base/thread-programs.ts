import { readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { executableAssets } from './package-files.ts'

// Finds the programs of worker threads: on disk, in memory, or among the assets of Synod's single executable.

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
  const script = retained.get(name) ?? executableAssets()?.getAsset(`threads/${name}`, 'utf8')
  return script === undefined ? file : new URL(`data:text/javascript,${encodeURIComponent(script)}#/${name}`)
}
