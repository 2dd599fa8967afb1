import assert from 'node:assert/strict'
import { existsSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { API, SymbolFlags, type Project } from 'typescript/unstable/sync'
import { packages } from './builds.ts'
import { Shapes, type Shape } from './shape.ts'

/** A value or a type that users can import. A class is both, and so appears twice. */
export interface Export {
  /** Such as `synod/raft: Raft` or `synod/raft: type RaftState`. */
  readonly name: string
  readonly isValue: boolean
  readonly shape: Shape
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

const compilerOptions = {
  module: 'nodenext',
  lib: ['esnext'],
  types: ['node'],
  typeRoots: [join(import.meta.dirname, '../../node_modules/@types')],
  strict: true,
  exactOptionalPropertyTypes: true,
  customConditions: ['@synod/source'],
  // Until the version is raised, the compiler would take the release and this source for copies of one package.
  deduplicatePackages: false,
}

/** Several source trees in one program, so that the compiler can compare their types. */
export class Compilation {
  readonly shapes: Shapes
  private readonly api = new API()
  private readonly project: Project
  private readonly exports = new Map<string, readonly Export[]>()

  constructor(roots: readonly string[]) {
    const folder = mkdtempSync(join(tmpdir(), 'synod-compilation-'))
    const config = join(folder, 'tsconfig.json')
    const files = roots.flatMap((root) => [...entryPoints(root).values()])
    writeFileSync(config, JSON.stringify({ compilerOptions, files }))

    const project = this.api.updateSnapshot({ openProjects: [config] }).getProject(config)
    rmSync(folder, { recursive: true })
    assert.ok(project !== undefined, `the compiler did not open ${roots.join(', ')}`)

    this.project = project
    this.shapes = new Shapes(project.checker)
  }

  /** Lists what one of the source trees exports. */
  exportsOf(root: string): readonly Export[] {
    const known = this.exports.get(root)
    if (known !== undefined) return known

    const found = [...entryPoints(root)].flatMap(([specifier, path]) => this.exportsOfFile(specifier, path))
    this.exports.set(root, found)
    return found
  }

  private exportsOfFile(specifier: string, path: string): Export[] {
    const { checker, program } = this.project
    const file = program.getSourceFile(path)
    const module = file && checker.getSymbolAtLocation(file)
    assert.ok(module !== undefined, `${path} is not a module`)

    // `export type` hides the value of a class, which only the module's own type shows.
    const values = checker.getPropertiesOfType(this.shapes.of(checker.getTypeOfSymbol(module)).type)
    const shapeOf = this.shapes.ofSymbols(values)
    const found = values.map((value) => ({ name: `${specifier}: ${value.name}`, isValue: true, shape: shapeOf(value) }))

    for (const exported of checker.getExportsOfModule(module)) {
      const symbol = (exported.flags & SymbolFlags.Alias) === 0 ? exported : checker.getAliasedSymbol(exported)
      if ((symbol.flags & SymbolFlags.Type) === 0) continue

      const shape = this.shapes.of(checker.getDeclaredTypeOfSymbol(symbol))
      found.push({ name: `${specifier}: type ${exported.name}`, isValue: false, shape })
    }
    return found
  }

  [Symbol.dispose](): void {
    this.api.close()
  }
}
