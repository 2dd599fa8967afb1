import { readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { type Declaration, type EntryPoint, type Export, readSurface, signatureOf } from '../api/surface.ts'
import { anchorOf } from '../links.ts'
import { blocks, fenced, fromComment, list } from './markdown.ts'

/** Where a declaration is described, and under which name. */
interface Home extends Export {
  readonly page: string
}
type Homes = ReadonlyMap<Declaration, Home>

/** The reference page of one entry point. */
export interface ApiPage {
  /** The entry point's source file, relative to the repository. The manual links to it, and the site to the page. */
  readonly source: string
  /** The page's path below `docs/reference`. */
  readonly path: string
  readonly text: string
}

/** The list of entry points, which is kept in the repository. */
export function apiIndex(surface: readonly EntryPoint[]): string {
  const items = withExports(surface)
    .toSorted((a, b) => Number(b.file === 'index') - Number(a.file === 'index'))
    .map((entry) => `[${titleOf(entry)}](../../${sourceOf(entry)}): ${firstSentence(introductionOf(entry))}`)

  return blocks(
    '# API',
    "On the manual's website, each entry point has a page that describes its names. `npm run build:site` generates these pages from the doc comments, which your editor shows too. In a clone, the links below open the entry point's source file.",
    'Paths that contain `/internal/` are not API, and may change in any release.',
    'For an introduction, read [the client library](../build/client.md) or the [guide to `replicate()`](../replicate/guide.md).',
    list(items),
  )
}

/** One page for each entry point that exports names. Only the site has them. */
export function apiPages(surface: readonly EntryPoint[]): ApiPage[] {
  const entries = withExports(surface)

  // A declaration that several entry points export is described on the page of the first.
  const homes = new Map<Declaration, Home>()
  for (const entry of entries)
    for (const exported of sortedExports(entry))
      if (!homes.has(exported.declaration)) homes.set(exported.declaration, { ...exported, page: pageOf(entry) })

  return entries.map((entry) => ({
    source: sourceOf(entry),
    path: `api/${pageOf(entry)}`,
    text: entryPage(entry, homes),
  }))
}

/** Reads the API of the three packages from the declarations of the last build. */
export function publicSurface(root: string): EntryPoint[] {
  return readSurface(['synod', 'client', 'server'].map((name) => join(root, 'packages', name)))
}

function withExports(surface: readonly EntryPoint[]): EntryPoint[] {
  return surface.filter((entry) => entry.exports.length > 0)
}

function sourceOf({ folder, file }: EntryPoint): string {
  return `packages/${basename(folder)}/src/api/${file}.ts`
}

function sortedExports({ exports }: EntryPoint): Export[] {
  // Functions and classes come first, because readers start from them.
  const rank = ({ declaration }: Export): number => Number(!/function|class/.test(kindOf(declaration)))
  return exports.toSorted((a, b) => rank(a) - rank(b) || a.name.localeCompare(b.name, 'en'))
}

function pageOf({ folder, file }: EntryPoint): string {
  const name = basename(folder)
  if (file === 'index') return `${name}.md`
  return name === 'synod' ? `${file}.md` : `${name}-${file}.md`
}

function titleOf({ specifier, file }: EntryPoint): string {
  // Unlike `@synod/client`, its alias `synod/client` works after every kind of installation.
  const name = specifier.replace(/^@/, '')
  return `\`${name}\`${file === 'browser' ? ' in browsers' : ''}`
}

/** The entry point's module comment, as Markdown. */
export function introductionOf({ folder, file }: Pick<EntryPoint, 'folder' | 'file'>): string {
  return fromComment(/^\/\*\*[^]*?\*\//.exec(readFileSync(join(folder, 'src/api', `${file}.ts`), 'utf8'))?.[0] ?? '')
}

function firstSentence(text: string): string {
  return (text.split(/(?<=\.)\s+(?=[A-Z`])|\n\n/)[0] ?? '').replaceAll('\n', ' ')
}

function entryPage(entry: EntryPoint, homes: Homes): string {
  const all = sortedExports(entry).flatMap(({ declaration }) => homes.get(declaration) ?? [])
  const elsewhere = all.filter(({ page }) => page !== pageOf(entry))
  return blocks(
    `# ${titleOf(entry)}`,
    introductionOf(entry),
    all.filter((home) => !elsewhere.includes(home)).map((home) => section(home, homes)),
    elsewhere.length === 0 ? [] : ['## Other exports', elsewhere.map(linkTo).join(', ')],
  )
}

function section(home: Home, homes: Homes): string {
  const { declaration } = home
  const related = [...declaration.mentions].flatMap((mentioned) => homes.get(mentioned) ?? [])

  // Use the names under which the declarations are exported.
  const signature = [home, ...related].reduce(
    (text, mentioned) => text.replaceAll(new RegExp(`\\b${mentioned.declaration.name}\\b`, 'g'), mentioned.name),
    // The members of a union have no names to list them by, so their comments stay in the code.
    kindOf(declaration) === 'type' ? declaration.source : signatureOf(publicSource(declaration)),
  )

  return blocks(
    `## ${headingOf(home)}`,
    fromComment(declaration.comment),
    fenced('ts', signature),
    kindOf(declaration) === 'type' ? '' : list(membersOf(declaration, homes)),
    related.length === 0 ? '' : `See also: ${related.map(linkTo).join(', ')}.`,
  )
}

/** The members that have a doc comment, including those inherited from types that have no section of their own. */
function membersOf(declaration: Declaration, homes: Homes): string[] {
  const source = publicSource(declaration)
  const member = /(\/\*\*[^]*?\*\/)\s*((?:(?:private|protected|static|abstract|readonly|get|set) )*)(\[.*?\]|[\w$]*)/g
  const declared = [...source.matchAll(member)]
    .filter(([, , modifiers = '']) => !modifiers.includes('private'))
    .map(([, comment = '', , name = '']) => `${name === '' ? '' : `\`${name}\`: `}${fromComment(comment)}`)

  const bases =
    /^.* extends (.*) \{/
      .exec(source)?.[1]
      ?.split(', ')
      .map((base) => base.replace(/<.*/, '')) ?? []
  const hidden = [...declaration.mentions].filter(
    (mentioned) => bases.includes(mentioned.name) && !homes.has(mentioned),
  )
  return [...declared, ...hidden.flatMap((base) => membersOf(base, homes))]
}

/** Removes the members that are marked as internal. A member ends with a semicolon at its own depth. */
function publicSource({ source }: Declaration): string {
  return source.replaceAll(/\n( +)\/\*\*(?:(?!\*\/)[^])*@internal[^]*?\n\1\S.*;$/gm, '')
}

function kindOf({ signature }: Declaration): string {
  return /^(?:abstract )?(\w+)/.exec(signature)?.[1] ?? ''
}

/** The kind keeps the anchors of `reply` and `Reply` apart. */
function headingOf({ name, declaration }: Export): string {
  return `${kindOf(declaration)} \`${name}\``
}

function linkTo(home: Home): string {
  return `[\`${home.name}\`](${home.page}#${anchorOf(headingOf(home))})`
}
