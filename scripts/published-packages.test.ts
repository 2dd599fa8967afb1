import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { entryPointsOf } from './api/surface.ts'
import { filesOf, type SourceFile } from './tidy.ts'

// The manifests and READMEs of the published packages agree with each other, with the manual and with the root package.

const root = join(import.meta.dirname, '..')
const files = filesOf(root)

/** The files behind one entry of `exports` in a package.json: the source, and what is built from it. */
interface Target {
  readonly '@synod/source': string
  /** Only a bundle needs this, because its declarations are not beside it. */
  readonly types?: string
  readonly default: string
}

/** One entry of `exports`. It may have a separate target for browsers. */
type Export = string | null | (Target & { readonly browser?: Target })

interface Manifest {
  readonly name: string
  readonly version: string
  readonly files?: readonly string[]
  readonly bin?: Readonly<Record<string, string>>
  readonly dependencies?: Readonly<Record<string, string>>
  readonly peerDependencies?: Readonly<Record<string, string>>
  readonly exports?: Readonly<Record<string, Export>>
}

function manifest(folder: string): Manifest {
  return JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8')) as Manifest
}

/** The folders of the packages that are published to npm. */
const published = ['packages/synod', 'packages/client', 'packages/server']
const library = manifest('packages/synod')

/** The Synod modules that a file imports from. */
function synodImportsIn({ text }: SourceFile): string[] {
  return Array.from(text.matchAll(/import (?:type )?\{[^}]*\} from '(@?synod[^']*)'/g), ([, from = '']) => from)
}

/** The Synod packages that a manifest depends on, each with the version that it asks for. */
function synodDependenciesOf({ dependencies, peerDependencies }: Manifest): [name: string, version: string][] {
  const all = Object.entries({ ...dependencies, ...peerDependencies })
  return all.filter(([name]) => name === 'synod' || name.startsWith('@synod/'))
}

describe('the published packages', () => {
  test.each(published)('%s lists every entry point in its README', (folder) => {
    const readme = readFileSync(join(root, folder, 'README.md'), 'utf8')
    const specifiers = entryPointsOf(join(root, folder)).map(({ specifier }) => specifier)

    expect(specifiers.filter((specifier) => !readme.includes(specifier))).toEqual([])
  })

  // A registry shows the README without the repository around it.
  test.each(published)('%s has no relative link in its README, and packs no other page', (folder) => {
    const readme = readFileSync(join(root, folder, 'README.md'), 'utf8')

    expect(readme.match(/\]\((?!https:|#).*?\)/g)).toBeNull()
    expect(manifest(folder).files).toContain('!src/**/*.md')
  })

  test('appear in examples and pages without internal paths', () => {
    const imported = files
      .filter(({ path }) => path.startsWith('examples/') || path.endsWith('.md'))
      .flatMap(synodImportsIn)

    // The search finds something, so the last check is meaningful.
    expect(imported).toContain('synod/raft')
    expect(imported.filter((one) => one.includes('/internal/'))).toEqual([])
  })

  test.each([...published, 'packages/web', 'bench', 'examples'])(
    "%s has the library's version, and depends on that version of the others",
    (folder) => {
      const own = manifest(folder)

      expect(own.version).toBe(library.version)
      for (const [name, wanted] of synodDependenciesOf(own)) expect(wanted, name).toBe(library.version)
    },
  )

  test('have a version that the change log and the README mention', () => {
    const { version } = library
    const changes = readFileSync(join(root, 'CHANGELOG.md'), 'utf8')

    expect(changes).toContain(`\n## ${version}`)
    expect(readFileSync(join(root, 'README.md'), 'utf8')).toContain(version)
  })

  test.each(published)('%s carries the licence', (folder) => {
    expect(readFileSync(join(root, folder, 'LICENSE'), 'utf8')).toBe(readFileSync(join(root, 'LICENSE'), 'utf8'))
  })
})

// An installation from git gets the root package, which must therefore offer all that the published ones do.
describe('the root package', () => {
  const rootManifest = manifest('.')
  const server = manifest('packages/server')

  /** Converts a path in the manifest of `folder` to the path from the root. */
  const pathFromRoot = (folder: string, path: string): string => path.replace('./', `./${folder}/`)
  const targetFromRoot = (folder: string, { '@synod/source': source, types, default: built }: Target): Target => ({
    '@synod/source': pathFromRoot(folder, source),
    ...(types !== undefined && { types: pathFromRoot(folder, types) }),
    default: pathFromRoot(folder, built),
  })

  /** What the root must export for one entry of the library's `exports`. A plain string or null is copied as it is. */
  function libraryExportFromRoot(entry: Export): Export {
    if (typeof entry === 'string' || entry === null) return entry

    const target = targetFromRoot('packages/synod', entry)
    if (entry.browser === undefined) return target
    return { ...target, browser: targetFromRoot('packages/synod', entry.browser) }
  }

  test('exports the library, the client and the server', () => {
    const libraryExports = Object.entries(library.exports ?? {}).map(([name, entry]) => [
      name,
      libraryExportFromRoot(entry),
    ])
    const serverExport = (name: string): Target => targetFromRoot('packages/server', server.exports?.[name] as Target)

    expect(rootManifest.exports).toEqual({
      ...Object.fromEntries(libraryExports),
      './client': './packages/synod/aliases/client.js',
      './server': serverExport('.'),
      './server/testing': serverExport('./testing'),
    })
  })

  test("has the server's command", () => {
    expect(rootManifest.bin).toEqual({ synod: pathFromRoot('packages/server', server.bin?.['synod'] ?? '') })
  })

  test("has the server's dependencies, counting itself as the library", () => {
    const available = { ...rootManifest.dependencies, [library.name]: library.version }

    expect(available).toEqual({ ...server.dependencies, ...server.peerDependencies })
  })

  test("has the library's name and version", () => {
    expect(rootManifest).toMatchObject({ name: library.name, version: library.version })
  })
})
