import { readdirSync, readFileSync } from 'node:fs'
import { basename, extname, join, posix, relative } from 'node:path'

// Checks of the repository's own files, which the tests here run. Each returns its findings as messages, or none.

/** A file of the project: its path relative to the root, with slashes, and its text. */
export interface SourceFile {
  readonly path: string
  readonly text: string
}

const skippedFolders: ReadonlySet<string> = new Set(['node_modules', 'dist', 'synod-data'])
const textExtensions: ReadonlySet<string> = new Set(
  '.ts .tsx .js .mjs .json .jsonc .jsonl .md .txt .yaml .yml .proto'.split(' '),
)

/** All text files of the project under `root`, without built, installed and hidden ones, but with those that CI runs. */
export function filesOf(root: string): SourceFile[] {
  const files: SourceFile[] = []
  const walk = (folder: string): void => {
    for (const entry of readdirSync(folder, { withFileTypes: true })) {
      const path = join(folder, entry.name)
      if (entry.isDirectory()) {
        const hidden = entry.name.startsWith('.') && entry.name !== '.ci'
        if (!hidden && !skippedFolders.has(entry.name) && path !== join(root, 'coverage')) walk(path)
      } else if (entry.name === '.git') {
        // In a second working tree, `.git` is a file.
        continue
      } else if (textExtensions.has(extname(entry.name)) || extname(entry.name) === '') {
        files.push({ path: relative(root, path).replaceAll('\\', '/'), text: readFileSync(path, 'utf8') })
      }
    }
  }

  walk(root)
  return files
}

/** Whether the file is neither test data nor prose. */
export function isCode({ path }: SourceFile): boolean {
  return /\.(ts|tsx|js|mjs)$/.test(path) && !isData(path)
}

function isData(path: string): boolean {
  return /(^|\/)testdata\//.test(path)
}

/** The classes that each realm has its own copy of. */
const builtins = [
  '(Aggregate|Eval|Range|Reference|Syntax|Type|URI)?Error',
  '((Big)?(Int|Uint|Float)\\d+(Clamped)?)?Array',
  '(Shared)?ArrayBuffer',
  '(Weak)?(Map|Set)',
  'DataView|Date|Function|Object|Promise|RegExp',
].join('|')
const realmBound = new RegExp(
  [
    `instanceof (${builtins})\\b`,
    `[!=]== (${builtins})\\.prototype\\b(?!\\.)`,
    `\\b(${builtins})\\.prototype [!=]==`,
    `\\[(${builtins})\\.prototype,`,
  ].join('|'),
)
const realmChecks = 'packages/synod/src/core/realms.ts'
/** Its results are replicated state, which must be the same in every release. */
const storedErrors = 'packages/synod/src/machine/values/thrown.ts'

/** Finds type checks in the published packages that fail for a value from another realm, as they do under Jest. */
export function realmBoundChecks({ path, text }: SourceFile): string[] {
  const isPublished = /^packages\/(synod|client|server)\/src\/.*(?<!\.test)\.ts$/.test(path)
  if (!isPublished || path === realmChecks || path === storedErrors) return []

  return text.split('\n').flatMap((line, i) => {
    const found = realmBound.exec(line)
    return found === null ? [] : [`${path}:${i + 1}: replace "${found[0]}" with a function of ${realmChecks}`]
  })
}

/** Finds test data that no code reads: no string in the code names the file or a folder above it. */
export function deadTestdata(files: readonly SourceFile[]): string[] {
  const read = new Set<string>()
  for (const file of files.filter(isCode)) {
    for (const [, literal = ''] of file.text.matchAll(/['"`]([^'"`\n]*testdata[^'"`\n]*)['"`]/g)) {
      read.add(posix.join(posix.dirname(file.path), literal).replace(/\/$/, ''))
    }
  }

  const isRead = (path: string): boolean => path !== '.' && (read.has(path) || isRead(posix.dirname(path)))
  return files
    .filter(({ path }) => /(^|\/)testdata\//.test(path) && !/^(README|LICENSE)/.test(basename(path)))
    .flatMap(({ path }) => (isRead(path) ? [] : [`${path}: no test reads it`]))
}

/** The tsconfig.json of a module. */
export interface ModuleConfig {
  readonly compilerOptions?: { readonly types?: readonly string[] }
  readonly references?: readonly { readonly path: string }[]
}

/** Finds differences between the linter's table of modules and the compiler's references. */
export function differingModules(
  modules: Readonly<Record<string, readonly string[]>>,
  platformModules: readonly string[],
  configs: Readonly<Record<string, ModuleConfig>>,
): string[] {
  const names = new Set([...Object.keys(modules), ...Object.keys(configs)])
  return [...names].flatMap((module) => {
    const table = modules[module]
    const config = configs[module]
    if (table === undefined) return [`${module} is not in the table of modules (scripts/modules.ts)`]
    if (config === undefined) return [`${module} is in the table of modules, and has no tsconfig.json`]

    const references = (config.references ?? []).map(({ path }) => path.replace(/^\.\.\//, '')).toSorted()
    const wanted = table.toSorted()
    const types = config.compilerOptions?.types ?? []

    const found: string[] = []
    if (references.join() !== wanted.join()) {
      found.push(
        `${module} may import ${wanted.join(', ') || 'nothing'}, and references ${references.join(', ') || 'nothing'}`,
      )
    }
    if (types.length > 0 && !platformModules.includes(module)) {
      found.push(`${module} has the types of ${types.join(', ')}, and is no platform module`)
    }
    return found
  })
}

/** Finds addresses of a registry in a lockfile: users of another registry could not install from it. */
export function registryAddresses(lockfile: string): string[] {
  return [...lockfile.matchAll(/"resolved": "(https?:[^"]*)"/g)].map(([, address = '']) => address)
}
