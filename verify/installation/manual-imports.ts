import assert from 'node:assert/strict'
import { mkdirSync, rmSync, symlinkSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { filesOf, type SourceFile } from '../../scripts/tidy.ts'
import type { Project } from './project.ts'

const root = join(import.meta.dirname, '../..')

/** What a reader installs besides Synod, to use `synod/drizzle`, `synod/kysely` and the types. */
const peers = ['drizzle-orm', 'kysely', '@types/node']

/** A module of Synod that a page uses. */
export interface Import {
  readonly page: string
  readonly specifier: string
  readonly names: readonly string[]
}

/** An import statement with names in braces. */
const namedImport = /\bimport\s+(?:type\s+)?\{([^}]*)\}\s+from\s+['"](@?synod\b[^'"]*)['"]/g
/** Any other import, or the heading of an entry point's reference page. */
const wholeModule = /(?:\b(?:from|import|import\(|require\()\s*['"]|^# `)(@?synod(?:\/[\w/-]+)?)['"`]/gm

/** Finds the imports from Synod in a page. A module with names is also listed once without them. */
export function importsIn({ path: page, text }: SourceFile): Import[] {
  const named = Array.from(text.matchAll(namedImport), ([, list = '', specifier = '']) => {
    const names = list.split(',').flatMap((item) => /(?:type\s+)?([\w$]+)/.exec(item)?.[1] ?? [])
    return { page, specifier, names }
  })
  const whole = Array.from(text.matchAll(wholeModule), ([, specifier = '']) => ({ page, specifier, names: [] }))

  return [...named, ...whole]
}

/** The manual, the READMEs and the examples. */
function isForUsers({ path }: SourceFile): boolean {
  return path.startsWith('docs/') || path.startsWith('examples/') || path.endsWith('README.md')
}

/** A statement that fails if the module or one of the names is missing. The compiler removes types from it. */
function reexport({ page, specifier, names }: Import, index: number): string {
  const renamed = names.map((name) => `${name} as ${name}${index}`)
  const exported = names.length === 0 ? `* as module${index}` : `{ ${renamed.join(', ')} }`

  return `export ${exported} from '${specifier}' // ${page}`
}

/** Fails if the simulated client and `synod/client` are two copies, each with its own classes. */
const simulation = `
import assert from 'node:assert/strict'
import { simulateCluster } from 'synod/server/testing'
import { LeaseLost } from 'synod/client'

await simulateCluster({ members: 1, seeds: 1, faults: [] }, async (world) => {
  const lock = await world.connect().lock('invoices')
  await lock.release()
  assert.ok(lock.signal.reason instanceof LeaseLost)
})
`

/** Asserts that everything the manual imports from Synod exists in the project, with types. */
export function assertManualImports(project: Project): void {
  const imports = filesOf(root).filter(isForUsers).flatMap(importsIn)
  const names = new Set(imports.flatMap((found) => found.names))
  assert.ok(names.has('simulateCluster') && names.has('startServer'), 'the imports were not found')

  const links = peers.map((name) => {
    const link = join(project.folder, 'node_modules', name)
    mkdirSync(dirname(link), { recursive: true })
    symlinkSync(join(root, 'node_modules', name), link)
    return link
  })

  try {
    const compilerOptions = { module: 'nodenext', strict: true, skipLibCheck: true, types: ['node'] }
    project.write('tsconfig.json', JSON.stringify({ compilerOptions, files: ['imports.mts'] }))
    project.write('imports.mts', imports.map(reexport).join('\n'))

    // With `--pretty`, an error shows its line, which names the page.
    project.run(join(root, 'node_modules/.bin/tsc'), '--pretty')
    project.run('node', 'imports.mjs')
  } finally {
    // Later checks show that Synod works without its optional peers.
    for (const link of links) rmSync(link)
  }

  project.write('simulation.mjs', simulation)
  project.run('node', 'simulation.mjs')
}
