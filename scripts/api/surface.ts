import { readdirSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { isIdentifier, isVariableDeclaration, type Node, SyntaxKind } from 'typescript/unstable/ast'
import { API, type Project, type Symbol, SymbolFlags } from 'typescript/unstable/sync'

/** A class, function, constant or type, as the compiler declares it. */
export interface Declaration {
  readonly name: string
  /** The declaration without comments and private members. */
  readonly signature: string
  /** The declaration with its members' comments and its private members. */
  readonly source: string
  /** The text of the doc comment, or the empty string. */
  readonly comment: string
  /** The top-level declarations that the signature refers to. */
  readonly mentions: Set<Declaration>
}

/** A name that users can import. */
export interface Export {
  readonly name: string
  readonly declaration: Declaration
}

/** A file in a package's `src/api`. */
export interface EntryPoint {
  /** The package's folder. */
  readonly folder: string
  /** The file's name without its extension, such as `raft`. */
  readonly file: string
  /** What users import, such as `synod/raft`. */
  readonly specifier: string
  readonly exports: readonly Export[]
}

/** Lists the entry points of the package in `folder`. */
export function entryPointsOf(folder: string): Omit<EntryPoint, 'exports'>[] {
  const { name } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as { name: string }
  return readdirSync(join(folder, 'src/api'))
    .filter((file) => file.endsWith('.ts'))
    .map((file) => basename(file, '.ts'))
    .map((file) => ({ folder, file, specifier: ['index', 'browser'].includes(file) ? name : `${name}/${file}` }))
}

/** Reads the public API of the built packages in `folders` (absolute paths) from their declaration files. */
export function readSurface(folders: readonly string[]): EntryPoint[] {
  const entries = folders.flatMap(entryPointsOf)
  const pathOf = ({ folder, file }: (typeof entries)[number]): string => join(folder, 'dist/api', `${file}.d.ts`)

  const config = join(import.meta.dirname, 'virtual.tsconfig.json')
  const compilerOptions = { module: 'nodenext', lib: ['es5'], types: [] }
  const text = JSON.stringify({ compilerOptions, files: entries.map(pathOf) })
  const api = new API({ fs: { readFile: (path) => (path === config ? text : undefined) } })

  try {
    const project = api.updateSnapshot({ openProjects: [config] }).getProject(config)
    if (project === undefined) throw new Error('the compiler did not open the declaration files')
    const reader = new SurfaceReader(project)
    return entries.map((entry) => Object.assign(entry, { exports: reader.exportsOf(pathOf(entry)) }))
  } finally {
    api.close()
  }
}

/** Turns the compiler's symbols into `Declaration`s. Each symbol gets one, so they can be compared by identity. */
class SurfaceReader {
  private readonly project: Project
  private readonly declarations = new Map<Symbol, Declaration>()

  constructor(project: Project) {
    this.project = project
  }

  exportsOf(path: string): Export[] {
    const { checker, program } = this.project
    const file = program.getSourceFile(path)
    const module = file && checker.getSymbolAtLocation(file)
    if (module === undefined) throw new Error(`${path} is missing: run npm run build`)

    return checker.getExportsOfModule(module).map((symbol) => {
      const declaration = this.declarationOf(symbol)
      if (declaration === undefined) throw new Error(`${path} exports ${symbol.name}, which has no declaration`)
      return { name: symbol.name, declaration }
    })
  }

  /** Returns `undefined` for members, parameters, and the types of JavaScript and of dependencies. */
  private declarationOf(alias: Symbol): Declaration | undefined {
    const { checker } = this.project
    const symbol = (alias.flags & SymbolFlags.Alias) === 0 ? alias : checker.getAliasedSymbol(alias)
    const known = this.declarations.get(symbol)
    if (known !== undefined) return known

    const statements = symbol.declarations
      .filter(({ path }) => !path.includes('/node_modules/'))
      .flatMap((handle) => handle.resolve() ?? [])
      .map((node) => (isVariableDeclaration(node) ? node.parent.parent : node))
      .filter((node) => node.parent?.kind === SyntaxKind.SourceFile)
    if (statements.length === 0) return undefined

    const sources = statements.map(sourceOf)
    const declaration: Declaration = {
      name: symbol.name,
      signature: sources.map(signatureOf).join('\n'),
      source: sources.join('\n'),
      comment: checker.getDocumentationCommentOfSymbol(symbol),
      mentions: new Set(),
    }
    // Register it before following its references, which may lead back to it.
    this.declarations.set(symbol, declaration)
    for (const used of checker.getSymbolAtLocation(statements.flatMap(identifiersIn))) {
      const mentioned = used && this.declarationOf(used)
      if (mentioned !== undefined && mentioned !== declaration) declaration.mentions.add(mentioned)
    }
    return declaration
  }
}

function identifiersIn(node: Node): Node[] {
  if (isIdentifier(node)) return [node]
  // The types behind an internal member are not part of the API.
  if (isInternalMember(node)) return []

  const found: Node[] = []
  node.forEachChild((child) => void found.push(...identifiersIn(child)))
  return found
}

function isInternalMember(node: Node): boolean {
  const isTopLevel = node.parent?.kind === SyntaxKind.SourceFile
  const leadingComment = /^\s*\/\*\*[^]*?\*\//.exec(node.getFullText())?.[0] ?? ''
  return !isTopLevel && leadingComment.includes('@internal')
}

function sourceOf(statement: Node): string {
  return statement
    .getText()
    .replace(/^(export )?(declare )?/, '')
    .replaceAll(/import\([^)]*\)\./g, '')
}

/** In a declaration file, a comment starts its line and a private member is one line without a type. */
export function signatureOf(source: string): string {
  return source
    .replaceAll(/\n\s*\/\*\*[^]*?\*\//g, '')
    .replaceAll(/\n\s*(private (?!constructor)|#private).*/g, '')
    .replaceAll(/\n\s*\|/g, ' |')
}
