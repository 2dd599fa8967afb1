import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { entryPointsOf } from './api/surface.ts'
import { platformModules, modules, serverModules } from './modules.ts'
import {
  bannedWords,
  deadTestdata,
  differingModules,
  filesOf,
  incompleteProtocols,
  isCode,
  longFiles,
  realmBoundChecks,
  registryAddresses,
  type ModuleConfig,
  type SourceFile,
  vagueName,
} from './tidy.ts'

// Goal: the rules of style that neither compiler, linter nor formatter can state hold in every file. Method: read them
// all; and plant each defect in small files, so that a rule which finds nothing is known to look.

const root = join(import.meta.dirname, '..')
const files = filesOf(root)

/** Where a public entry is: its source, and what is built from it. */
interface Target {
  readonly '@synod/source': string
  readonly default: string
}

interface Manifest {
  readonly name: string
  readonly version: string
  readonly files?: readonly string[]
  readonly bin?: Readonly<Record<string, string>>
  readonly dependencies?: Readonly<Record<string, string>>
  readonly peerDependencies?: Readonly<Record<string, string>>
  readonly exports?: Readonly<Record<string, string | null | (Target & { readonly browser?: Target })>>
}

function manifest(folder: string): Manifest {
  return JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8')) as Manifest
}

const published = ['packages/synod', 'packages/client', 'packages/server']
const library = manifest('packages/synod')

const allEntries = published.flatMap((folder) => entryPointsOf(join(root, folder)))

function file(path: string, text = ''): SourceFile {
  return { path, text }
}

describe('the files of this project', () => {
  test('are found', () => {
    const paths = files.map(({ path }) => path)
    expect(paths).toEqual(expect.arrayContaining(['package.json', '.ci/run', 'packages/synod/src/core/index.ts']))
    expect(paths).toContain('verify/coverage/main.ts')
    expect(paths.filter((path) => /node_modules|\/dist\//.test(path))).toEqual([])
  })

  test('promise nothing for later, and name no folder of one machine', () => {
    expect(files.flatMap(bannedWords)).toEqual([])
  })

  test('check types in a way that works for values of every realm', () => {
    expect(files.flatMap(realmBoundChecks)).toEqual([])
  })

  test('have names that say what is inside', () => {
    expect(files.flatMap(vagueName)).toEqual([])
  })

  test('keep no unused test data', () => {
    expect(deadTestdata(files)).toEqual([])
  })

  test('complete each protocol', () => {
    expect(
      incompleteProtocols(
        files,
        allEntries.map(({ specifier }) => specifier.replace(/^synod/, '.')),
      ),
    ).toEqual([])
  })
})

test('compiler and linter agree on which module may import which', () => {
  const configs = files.flatMap(({ path, text }) => {
    const [, module] = /^packages\/synod\/src\/([^/]+)\/tsconfig\.json$/.exec(path) ?? []
    return module === undefined ? [] : [[module, JSON.parse(text) as ModuleConfig] as const]
  })
  expect(differingModules(modules, platformModules, Object.fromEntries(configs))).toEqual([])
})

test("the linter's table names every folder of the server", () => {
  const folders = new Set(files.flatMap(({ path }) => /^packages\/server\/src\/([^/]+)\//.exec(path)?.slice(1) ?? []))
  expect(Object.keys(serverModules).toSorted()).toEqual([...folders].toSorted())
})

test('no source file of the server escapes the import rules, except its entry point', () => {
  const paths = files.map(({ path }) => path)

  const outsideFolders = paths.filter((path) => /^packages\/server\/src\/[^/]+\.ts$/.test(path))

  expect(outsideFolders).toEqual(['packages/server/src/main.ts'])
})

test('a folder of the server may import only folders that the table lists before it', () => {
  const layers = Object.keys(serverModules)

  const upward = Object.entries(serverModules).flatMap(([folder, allowed]) => {
    const below = new Set(layers.slice(0, layers.indexOf(folder)))
    return allowed.filter((other) => !below.has(other)).map((other) => `${folder} imports ${other}`)
  })

  expect(upward).toEqual([])
})

describe('what is published', () => {
  test('says in its READMEs what can be imported', () => {
    for (const folder of published) {
      const readme = readFileSync(join(root, folder, 'README.md'), 'utf8')
      const untold = entryPointsOf(join(root, folder)).filter(({ specifier }) => !readme.includes(specifier))
      expect(untold.map(({ specifier }) => specifier)).toEqual([])
    }
  })

  test('is shown in examples and pages by its documented names only', () => {
    const legacy = allEntries.flatMap(({ folder, file: name, specifier }) => {
      const list = files.find(({ path }) => join(root, path) === join(folder, 'src/api/legacy', `${name}.ts`))
      return Array.from(
        list?.text.matchAll(/(\w+) \} from/g) ?? [],
        ([, one]) => `${one} from ${specifier.replace(/^@/, '')}`,
      )
    })
    const imported = files
      .filter(({ path }) => path.startsWith('examples/') || path.endsWith('.md'))
      .flatMap(({ text }) => Array.from(text.matchAll(/import (?:type )?\{([^}]*)\} from '@?(synod[^']*)'/g)))
      .flatMap(([, names = '', from]) =>
        names.split(',').map((one) => `${/(?:type )?(\w+)/.exec(one)?.[1]} from ${from}`),
      )
    expect(legacy).toContain('voting from synod')
    expect(imported).toContain('replicate from synod')
    expect(imported.filter((one) => legacy.includes(one) || one.includes('/internal/'))).toEqual([])
  })

  test('carries one version number, which the change log tells', () => {
    const { version } = library
    for (const folder of [...published, 'packages/web', 'bench', 'examples']) {
      const { version: own, dependencies, peerDependencies } = manifest(folder)
      expect(own, folder).toBe(version)
      const ours = Object.entries({ ...dependencies, ...peerDependencies }).filter(([name]) =>
        /^(@synod\/|synod$)/.test(name),
      )
      for (const [name, wanted] of ours) expect(wanted, `${name} in ${folder}`).toBe(version)
    }
    const changes = readFileSync(join(root, 'CHANGELOG.md'), 'utf8')
    expect(changes).toContain(`\n## ${version}`)
    expect(readFileSync(join(root, 'README.md'), 'utf8')).toContain(version)
  })

  test('is in the root too, which is what npm installs from git', () => {
    const whole = manifest('.')
    const server = manifest('packages/server')
    const inRoot = (folder: string, path: string): string => path.replace('./', `./${folder}/`)
    const at = (folder: string, { '@synod/source': source, default: built }: Target): Target => ({
      '@synod/source': inRoot(folder, source),
      default: inRoot(folder, built),
    })

    const exported = Object.entries(library.exports ?? {}).map(([name, target]) => {
      if (typeof target === 'string' || target === null) return [name, target]
      const inBrowsers = target.browser === undefined ? {} : { browser: at('packages/synod', target.browser) }
      return [name, { ...inBrowsers, ...at('packages/synod', target) }]
    })
    const ofServer = (name: string): Target => at('packages/server', server.exports?.[name] as Target)

    expect(whole.exports).toEqual({
      ...Object.fromEntries(exported),
      './client': './packages/synod/aliases/client.js',
      './server': ofServer('.'),
      './server/testing': ofServer('./testing'),
    })
    expect(whole.bin).toEqual({ synod: inRoot('packages/server', server.bin?.['synod'] ?? '') })
    expect({ ...whole.dependencies, [library.name]: library.version }).toEqual({
      ...server.dependencies,
      ...server.peerDependencies,
    })
    expect([whole.name, whole.version]).toEqual([library.name, library.version])
  })

  test.each(published)('%s carries the licence', (folder) => {
    expect(readFileSync(join(root, folder, 'LICENSE'), 'utf8')).toBe(readFileSync(join(root, 'LICENSE'), 'utf8'))
  })
})

test('the lockfile names no registry', () => {
  expect(registryAddresses(readFileSync(join(root, 'package-lock.json'), 'utf8'))).toEqual([])
})

describe('a planted defect is found:', () => {
  test('unfinished work, and a path of one machine', () => {
    const words = 'TO-DO FIX-ME'.replaceAll('-', '').split(' ')
    for (const word of words) expect(bannedWords(file('a.ts', `x\n// ${word}: later`))).toEqual([`a.ts:2: ${word}`])
    expect(bannedWords(file('a.ts', `import '${['', 'work', 'x.ts'].join('/')}'`))).toHaveLength(1)
    expect(bannedWords(file('a.ts', '// the work is done, see work/x.ts'))).toEqual([])
    expect(bannedWords(file('testdata/a.txt', words.join(' ')))).toEqual([])
  })

  test('a type check that depends on the realm', () => {
    const found = (text: string, path = 'packages/client/src/a.ts'): number => realmBoundChecks(file(path, text)).length

    for (const name of ['Error', 'TypeError', 'Uint8Array', 'Map', 'Promise'])
      expect(found(`a instanceof ${name}`)).toBe(1)
    expect(found('prototype !== Object.prototype')).toBe(1)
    expect(found('Date.prototype === prototype')).toBe(1)
    expect(found('[Object.prototype, null].includes(prototype)')).toBe(1)
    expect(found('a instanceof DiskError || a instanceof Settings')).toBe(0)
    expect(found('a instanceof Error', 'packages/client/src/a.test.ts')).toBe(0)
  })

  test('a long file', () => {
    expect(longFiles([file('a.ts', 'x\n'.repeat(500))])).toEqual([])
    expect(longFiles([file('a.ts', 'x\n'.repeat(501))])).toEqual(['a.ts has 501 lines'])
    expect(longFiles([file('testdata/a.mjs', 'x\n'.repeat(501))])).toEqual([])
  })

  test('a name that says nothing', () => {
    const paths = ['src/utils.ts', 'src/helpers/a.ts', 'src/types.ts', 'src/utils.test.ts']
    for (const path of paths) expect(vagueName(file(path)), path).toHaveLength(1)
    expect(vagueName(file('src/type-check.ts'))).toEqual([])
  })

  test('dead test data', () => {
    const data = [file('p/testdata/a.txt'), file('p/testdata/deep/b.txt'), file('p/testdata/README.md')]
    const dead = ['p/testdata/a.txt: no test reads it', 'p/testdata/deep/b.txt: no test reads it']
    expect(deadTestdata(data)).toEqual(dead)
    expect(deadTestdata([...data, file('p/src/x.test.ts', "open('../testdata/a.txt')")])).toEqual([dead[1]])
    expect(deadTestdata([...data, file('p/src/x.test.ts', "read('../testdata/')")])).toEqual([])
    expect(deadTestdata([...data, file('p/src/x.test.ts', '// ../testdata/ is not read')])).toEqual(dead)
    expect(deadTestdata([...data, file('q/src/x.test.ts', "read('../testdata/')")])).toEqual(dead)
  })

  test('a protocol without one of its parts', () => {
    const parts = ['README.md', 'index.ts', 'messages.ts', 'invariants.ts', 'codec.ts', 'x.test.ts']
    const whole = parts.map((part) => file(`packages/synod/src/protocols/x/${part}`))
    expect(incompleteProtocols(whole, ['./x'])).toEqual([])
    expect(incompleteProtocols(whole, ['.'])).toEqual(['protocols/x has no the export ./x'])
    for (const [i, part] of parts.entries()) {
      const found = incompleteProtocols(whole.toSpliced(i, 1), ['./x'])
      expect(found, part).toEqual([`protocols/x has no ${part.endsWith('.test.ts') ? 'a test' : part}`])
    }
  })

  test('modules that differ', () => {
    const table = { core: [], store: ['core'], grpc: ['core'] }
    const core = { references: [] }
    const friend = { references: [{ path: '../core' }] }
    const node = { compilerOptions: { types: ['node'] }, ...friend }
    const found = (configs: Record<string, ModuleConfig>): number => differingModules(table, ['grpc'], configs).length
    expect(found({ core, store: friend, grpc: node })).toBe(0)
    expect(found({ core, store: core, grpc: node })).toBe(1)
    expect(found({ core: friend, store: friend, grpc: node })).toBe(1)
    expect(found({ core, store: node, grpc: node })).toBe(1)
    expect(found({ core, store: friend })).toBe(1)
    expect(found({ core, store: friend, grpc: node, cellar: core })).toBe(1)
  })

  test('a lockfile that names its registry', () => {
    expect(registryAddresses('"resolved": "https://registry.example/a.tgz",')).toHaveLength(1)
    expect(registryAddresses('"resolved": "packages/server",')).toEqual([])
  })

  test('distinguishes code from data', () => {
    expect([file('a.ts'), file('testdata/a.mjs'), file('a.md')].map(isCode)).toEqual([true, false, false])
  })
})
