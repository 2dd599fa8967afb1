import { existsSync, globSync, readFileSync } from 'node:fs'
import { registerHooks, type LoadHookSync } from 'node:module'
import { dirname, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'

/** A change to one source file. */
export interface Mutation {
  readonly module: string
  /** Text that occurs exactly once in the module, and its replacement. */
  readonly old: string
  readonly new: string
}

/** The campaigns that declare all of their checks. Each check has a mutant that it must catch. */
export const engineCampaigns: readonly string[] = ['raft', 'multi-paxos', 'pbft', 'server']

/** The campaigns that a mutant can name. Importing the list would load the code before its mutation. */
export const campaigns: readonly string[] = [
  ...engineCampaigns,
  'replicate',
  'joining',
  'libsql',
  'pages',
  'paxos',
  'ben-or',
  'failure-detectors',
  'perfect-failure-detector',
  'chandra-toueg',
  'chandra-toueg-strong',
  'byzantine-generals',
  'byzantine-generals-signed',
  'dolev-strong',
  'proof-of-work',
  'proof-of-stake',
  'delegated-proof-of-stake',
]

/** A campaign that must find a bug. */
export interface Expectation {
  readonly campaign: string
  /** The check that must find it. Without it, any check may. */
  readonly check?: string | undefined
}

/** A known bug, and what must fail when it is reintroduced. ../README.md describes the file format. */
export interface MutantEntry extends Mutation {
  readonly name: string
  /** The file that defines it: `verify/mutants/MODULE.txt`. */
  readonly file: string
  readonly description: string
  readonly test?: string | undefined
  /** Part of the failing test's title. Without it, the whole test file runs. */
  readonly case?: string | undefined
  /** Set for a mutant that can neither lose data nor give a wrong answer. It decides in which shares the mutant counts. */
  readonly affectsOnly?: string | undefined
  readonly campaigns: readonly Expectation[]
}

/** An entry that names a test. */
export interface Mutant extends Omit<MutantEntry, 'campaigns'> {
  readonly test: string
}

export function readEntries(): MutantEntry[] {
  return globSync('verify/mutants/*.txt')
    .toSorted()
    .flatMap((file) => parseEntries(file, readFileSync(file, 'utf8')))
}

export function readMutants(): Mutant[] {
  return readEntries().filter((entry): entry is MutantEntry & Mutant => entry.test !== undefined)
}

export function mutantNamed(name: string): MutantEntry {
  const mutant = readEntries().find((entry) => entry.name === name)
  if (mutant === undefined) throw new Error(`no mutant is called ${name}: see the files in verify/mutants`)
  return mutant
}

const entryPattern =
  /^## (\S+)\n(.+)\nmodule: (.+)\n(?:test: (.+)\n(?:case: (.+)\n)?)?(?:affects only: (progress|speed|resources|formats|diagnostics|tools)\n)?((?:campaign: .+\n)*)--- old\n([^]+?)\n--- new(?:\n([^]*?))?\n*$/

export function parseEntries(file: string, text: string): MutantEntry[] {
  return text.split(/^(?=## )/m).map((entry) => {
    const match = entryPattern.exec(entry)
    // A second "--- old" belongs to an entry that has lost its heading.
    if (match === null || entry.split('\n--- old\n').length > 2)
      throw new Error(`${file}: the entry "${entry.split('\n')[0]}" is malformed: see verify/mutants/README.md`)

    const [
      ,
      name = '',
      description = '',
      module = '',
      test,
      title,
      affectsOnly,
      lines = '',
      old = '',
      replacement = '',
    ] = match
    return {
      name,
      file,
      description,
      module,
      test,
      case: title,
      affectsOnly,
      campaigns: parseCampaigns(file, lines),
      old,
      new: replacement,
    }
  })
}

function parseCampaigns(file: string, lines: string): Expectation[] {
  return [...lines.matchAll(/^campaign: (.+?)(?:, check: (.+))?$/gm)].map(([, campaign = '', check]) => {
    if (!campaigns.includes(campaign))
      throw new Error(`${file}: "${campaign}" is not a campaign: use one of ${campaigns.join(', ')}`)
    return { campaign, check }
  })
}

/** Explains why a mutant no longer matches its source or its test. Returns undefined if it matches. */
export function whyStale({ module, test, case: title, old }: Omit<MutantEntry, 'campaigns'>): string | undefined {
  const missing = [module, test].find((path) => path !== undefined && !existsSync(path))
  if (missing !== undefined) return `${missing} does not exist`

  const times = readFileSync(module, 'utf8').split(old).length - 1
  if (times !== 1) return `the old text occurs ${times} times in ${module}, not once`

  if (test === undefined || title === undefined || hasTitle(sourceWithSuites(test), title)) return undefined
  return `${test} has no title with "${title}"`
}

/** A test may take its titles from a shared suite that it imports. */
function sourceWithSuites(test: string): string {
  const source = readFileSync(test, 'utf8')
  const suites = source.match(/(?<=from ')\.\S+-suite\.ts/g) ?? []
  return source + suites.map((path) => readFileSync(resolve(dirname(test), path), 'utf8')).join('')
}

/**
 * Looks for part of a title in a test's source, without running it. For a generated title, it is enough that the text on
 * one side of a placeholder matches.
 */
export function hasTitle(source: string, title: string): boolean {
  const text = source.replaceAll(/\\(?=['"`])/g, '')
  if (text.includes(title)) return true

  const template = text.replaceAll(/%[sdijo]|\$\{[^}]*\}|\$[\w.]+/g, '\0')
  for (let length = 6; length < title.length; length++)
    if (template.includes(`${title.slice(0, length)}\0`) || template.includes(`\0${title.slice(-length)}`)) return true
  return false
}

/** Applies a mutation when this thread loads its module. The returned function tells whether that has happened. */
export function mutate(mutation: Mutation): () => boolean {
  let isApplied = false
  rewriteOnLoad(mutation.module, (text) => {
    isApplied = true
    return text.replace(mutation.old, () => mutation.new)
  })
  return () => isApplied
}

const rewrites = new Map<string, (text: string) => string>()

/** Changes a module's text when this thread loads it. A module that is already loaded is not affected. */
export function rewriteOnLoad(module: string, rewrite: (text: string) => string): void {
  if (rewrites.size === 0) registerHooks({ load })
  rewrites.set(pathToFileURL(resolve(module)).href, rewrite)
}

const load: LoadHookSync = (url, context, nextLoad) => {
  const loaded = nextLoad(url, context)
  // A test may load a second copy of a module, under a URL with a query.
  const rewrite = rewrites.get(url.split('?')[0] ?? url)
  if (rewrite === undefined) return loaded
  const { source } = loaded
  return { ...loaded, source: rewrite(typeof source === 'string' ? source : new TextDecoder().decode(source)) }
}
