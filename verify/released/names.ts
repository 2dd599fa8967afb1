import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, globSync, readFileSync, symlinkSync } from 'node:fs'
import { basename, join } from 'node:path'
import { SyntaxKind } from 'typescript/unstable/ast'
import { API, SymbolFlags, type Project as Compiled, type Symbol, type Type } from 'typescript/unstable/sync'
import { Project } from '../installation/project.ts'
import { packages, type Build } from './builds.ts'

/** An early release had these names, and a later one was released without them. Do not add to this list. */
const lost = [
  'synod/store: type Key.push',
  'synod/store: type Key.forget',
  'synod cluster dev --force-new-cluster',
  'synod cluster dev SYNOD_FORCE_NEW_CLUSTER',
  'synod cluster dev --initial-corrupt-check',
  'synod cluster dev SYNOD_INITIAL_CORRUPT_CHECK',
]

export function assertKept(released: readonly string[], current: readonly string[]): void {
  assert.ok(released.length > 0, 'the release has no names to compare')
  const kept = new Set([...current, ...lost])
  const gone = released.filter((name) => !kept.has(name))
  assert.ok(gone.length === 0, `these released names are gone:\n  ${gone.join('\n  ')}`)
}

interface Target {
  readonly '@synod/source'?: string
  readonly browser?: Target
}

/** The source file of each public entry point, by its specifier. */
function entryPoints(root: string): Map<string, string> {
  const found = new Map<string, string>()
  for (const [name, folder] of Object.entries(packages)) {
    const manifest = join(root, folder, 'package.json')
    if (!existsSync(manifest)) continue
    const { exports } = JSON.parse(readFileSync(manifest, 'utf8')) as { exports: Record<string, Target | null> }
    for (const [pattern, target] of Object.entries(exports)) {
      if (pattern.startsWith('./internal/')) continue
      for (const [where, source] of Object.entries({ '': target, ' in browsers': target?.browser })) {
        for (const file of globSync(source?.['@synod/source'] ?? [], { cwd: join(root, folder) })) {
          const path = pattern.replace('*', basename(file, '.ts'))
          if (exports[path] !== null) found.set(join(name, path) + where, join(root, folder, file))
        }
      }
    }
  }
  return found
}

/** Lists the values and types that a source tree exports, and their public fields and methods. */
export function exportedNames(root: string): string[] {
  const entries = entryPoints(root)
  const config = join(root, 'virtual.tsconfig.json')
  const compilerOptions = { module: 'nodenext', lib: ['esnext'], customConditions: ['@synod/source'], types: [] }
  const text = JSON.stringify({ compilerOptions, files: [...entries.values()] })
  const api = new API({ fs: { readFile: (path) => (path === config ? text : undefined) } })
  try {
    const project = api.updateSnapshot({ openProjects: [config] }).getProject(config)
    assert.ok(project !== undefined, `the compiler did not open ${root}`)
    return [...entries].flatMap(([specifier, path]) => {
      const file = project.program.getSourceFile(path)
      const module = file && project.checker.getSymbolAtLocation(file)
      assert.ok(module !== undefined, `${path} is not a module`)
      const { checker } = project
      const values = new Set(propertiesOf(project, checker.getTypeOfSymbol(module)).map(({ name }) => name))
      return checker
        .getExportsOfModule(module)
        .flatMap((symbol) => namesOf(project, symbol, values.has(symbol.name)))
        .map((name) => `${specifier}: ${name}`)
    })
  } finally {
    api.close()
  }
}

function namesOf(project: Compiled, exported: Symbol, isValue: boolean): string[] {
  const { checker } = project
  const symbol = (exported.flags & SymbolFlags.Alias) === 0 ? exported : checker.getAliasedSymbol(exported)
  const withMembers = (name: string, type: Type | undefined): string[] => [
    name,
    ...propertiesOf(project, type)
      .filter((member) => isPublic(project, member))
      // The name of a symbol key ends with a number that differs between compilations.
      .map((member) => `${name}.${member.name.replace(/@\d+$/, '')}`),
  ]
  const isType = (symbol.flags & SymbolFlags.Type) !== 0
  return [
    ...(isValue ? withMembers(exported.name, checker.getTypeOfSymbol(symbol)) : []),
    ...(isType ? withMembers(`type ${exported.name}`, checker.getDeclaredTypeOfSymbol(symbol)) : []),
  ]
}

function propertiesOf({ checker }: Compiled, type: Type | undefined): readonly Symbol[] {
  return type === undefined ? [] : checker.getPropertiesOfType(type)
}

function isPublic(project: Compiled, { name, declarations: [declaration] }: Symbol): boolean {
  if (name.includes('#') || name === 'prototype') return false
  const isHidden = declaration
    ?.resolve(project)
    ?.forEachChild(({ kind }) => kind === SyntaxKind.PrivateKeyword || kind === SyntaxKind.ProtectedKeyword)
  return isHidden !== true
}

/** Lists the commands of `synod`, with their flags and environment variables. */
export function commandNames({ root }: Build): string[] {
  const lister = new URL('list-commands.ts', import.meta.url).href
  // For `completion`, the command also defines the flags that it otherwise loads on demand.
  const args = ['-C', '@synod/source', '--import', lister, join(root, 'packages/server/src/main.ts'), 'completion']
  return JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8' })) as string[]
}

/** Compiles a release's examples with the current packages, which finds changed signatures. */
export function assertExamplesCompile(released: Build, { root }: Build): void {
  using project = new Project()
  cpSync(join(released.root, 'examples'), project.folder, { recursive: true })
  symlinkSync(join(root, 'node_modules'), join(project.folder, 'node_modules'))
  // Without the source condition, the compiler reads the declarations that users get.
  const compilerOptions = {
    noEmit: true,
    composite: false,
    declaration: true,
    isolatedDeclarations: false,
    customConditions: [],
    lib: ['esnext'],
    types: ['node'],
  }
  project.write('tsconfig.json', JSON.stringify({ extends: join(root, 'tsconfig.base.json'), compilerOptions }))
  project.run(join(root, 'node_modules/.bin/tsc'))
}
