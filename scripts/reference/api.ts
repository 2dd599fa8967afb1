import { readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { adapted, type Declaration, type EntryPoint, type Export, signatureOf } from '../api/surface.ts'
import { anchorOf } from '../links.ts'
import { blocks, fenced, fromComment, list, type Pages } from './markdown.ts'

/** Where a declaration is described, and under which name. */
interface Home extends Export {
  readonly page: string
}
type Homes = ReadonlyMap<Declaration, Home>

/** An index, and one page for each entry point that has documented names. Legacy names are omitted. */
export function apiPages(surface: readonly EntryPoint[]): Pages {
  const entries = surface.filter((entry) => documented(entry).length > 0)
  const homes = new Map<Declaration, Home>()
  for (const entry of entries)
    for (const one of documented(entry))
      if (!homes.has(one.declaration)) homes.set(one.declaration, { ...one, page: pageOf(entry) })
  const items = entries
    .toSorted((a, b) => Number(b.file === 'index') - Number(a.file === 'index'))
    .map((entry) => `[${titleOf(entry)}](api/${pageOf(entry)}): ${firstSentence(introductionOf(entry))}`)
  const index = blocks(
    '# API',
    'Each page lists the documented names of one entry point. Deprecated names keep working but are not listed; your editor shows their replacements. Paths that contain `/internal/` are not API, and may change in any release.',
    'For an introduction, read [the client library](../build/client.md) or the [guide to `replicate()`](../build/replicate.md).',
    list(items),
  )
  return new Map([
    ['api.md', index],
    ...entries.map((entry) => [`api/${pageOf(entry)}`, entryPage(entry, homes)] as const),
  ])
}

function documented({ exports }: EntryPoint): Export[] {
  // Functions and classes come first, because readers start from them.
  const rank = ({ declaration }: Export): number => Number(!/function|class/.test(kindOf(declaration)))
  return exports
    .filter(({ deprecated }) => deprecated === undefined)
    .map(({ name, declaration, deprecated }) => ({ name, declaration: adapted(declaration), deprecated }))
    .toSorted((a, b) => rank(a) - rank(b) || a.name.localeCompare(b.name, 'en'))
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

function introductionOf({ folder, file }: EntryPoint): string {
  return fromComment(/^\/\*\*[^]*?\*\//.exec(readFileSync(join(folder, 'src/api', `${file}.ts`), 'utf8'))?.[0] ?? '')
}

function firstSentence(text: string): string {
  return (text.split(/(?<=\.)\s+(?=[A-Z`])|\n\n/)[0] ?? '').replaceAll('\n', ' ')
}

function entryPage(entry: EntryPoint, homes: Homes): string {
  const all = documented(entry).flatMap(({ declaration }) => homes.get(declaration) ?? [])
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
  const related = [...declaration.mentions].flatMap((mentioned) => homes.get(adapted(mentioned)) ?? [])
  const signature = [home, ...related].reduce(
    (text, one) => text.replaceAll(new RegExp(`\\b${one.declaration.name}\\b`, 'g'), one.name),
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
  const own = [...source.matchAll(member)]
    .filter(([, , modifiers = '']) => !modifiers.includes('private'))
    .map(([, comment = '', , name = '']) => `${name === '' ? '' : `\`${name}\`: `}${fromComment(comment)}`)
  const bases =
    /^.* extends (.*) \{/
      .exec(source)?.[1]
      ?.split(', ')
      .map((base) => base.replace(/<.*/, '')) ?? []
  const hidden = [...declaration.mentions].filter((one) => bases.includes(one.name) && !homes.has(adapted(one)))
  return [...own, ...hidden.flatMap((base) => membersOf(base, homes))]
}

/** Removes the members that are marked as internal or deprecated. A member ends with a semicolon at its own depth. */
function publicSource({ source }: Declaration): string {
  return source.replaceAll(/\n( +)\/\*\*(?:(?!\*\/)[^])*@(?:internal|deprecated)[^]*?\n\1\S.*;$/gm, '')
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
