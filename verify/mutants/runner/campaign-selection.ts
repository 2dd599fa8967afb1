import { existsSync, readFileSync } from 'node:fs'
import { basename, dirname, extname, resolve } from 'node:path'
import type { Search } from './campaign-search.ts'
import { campaignsOf, countedMutants, enginesOf, mutantsOfFolder, sampleOf } from './campaign-share.ts'
import { UsageError } from './command.ts'
import { ofNames } from './mutant-selection.ts'
import { campaigns, parseEntries, readEntries, whyStale } from './mutant.ts'
import type { Expectation, MutantEntry } from './mutant.ts'
import { readPatch } from './patch.ts'

/** The command's `--campaign` and `--check`. An empty string means that the option was not given. */
interface Wanted {
  readonly campaign: string
  readonly check: string
}

/** The searches for these names, modules, patches and files of mutants; all, if there are none. Throws `UsageError`. */
export function selectSearches(words: readonly string[], wanted: Wanted): Search[] {
  if (wanted.campaign !== '' && !campaigns.includes(wanted.campaign))
    throw new UsageError(`--campaign must be one of ${campaigns.join(', ')}`)

  const searches =
    words.length === 0 ? declaredSearches(readEntries(), wanted) : words.flatMap((word) => searchesOf(word, wanted))
  if (searches.length === 0) throw new UsageError('no selected mutant has a matching "campaign:" line')
  return searches
}

/** The searches for all mutants of the engines that affect safety or progress. Throws `UsageError`. */
export function selectShare(words: readonly string[], { campaign, check }: Wanted): Search[] {
  if (words.length > 0 || check !== '') throw new UsageError('--share takes no mutants and no --check')

  return enginesOf(campaign).flatMap((engine) =>
    countedMutants(engine).map((entry) => searchFor(entry, { campaign: engine })),
  )
}

/**
 * The searches for a random sample of a folder's mutants, or for the named ones. Each mutant has one search for each
 * campaign that runs the folder. Throws `UsageError`.
 */
export function selectSample(
  words: readonly string[],
  { campaign, check }: Wanted,
  { folder, sample, seed }: { readonly folder: string; readonly sample: number; readonly seed: number },
): Search[][] {
  if (campaign !== '' || check !== '') throw new UsageError('--folder takes no --campaign and no --check')

  const fitting = campaignsOf(folder)
  const { counted } = mutantsOfFolder(folder)
  const mutants = words.length === 0 ? sampleOf(counted, sample, seed) : ofNames(counted, words)
  return mutants.map((entry) => fitting.map((name) => searchFor(entry, { campaign: name })))
}

/**
 * Returns a warning if no mutant names this check, which is then probably misspelled. It is not an error, because a new
 * check has no mutant yet.
 */
export function warningForCheck(check: string): string | undefined {
  if (check === '') return undefined

  const isKnown = readEntries().some((entry) => entry.campaigns.some((line) => line.check === check))
  if (isKnown) return undefined
  return `No mutant names the check "${check}". If that name is misspelled, every bug will be missed.`
}

function searchesOf(word: string, wanted: Wanted): Search[] {
  if (['.patch', '.diff'].includes(extname(word)))
    return [{ name: basename(word, extname(word)), mutations: readPatch(word), ...expectationFor(word, wanted) }]

  const isExtraFile =
    extname(word) === '.txt' && existsSync(word) && resolve(dirname(word)) !== resolve('verify/mutants')
  const entries = isExtraFile ? parseEntries(word, readFileSync(word, 'utf8')) : ofNames(readEntries(), [word])

  return entries.flatMap((entry) => {
    // A whole module is searched only for the mutants that name a campaign.
    const needsOptions = entry.campaigns.length === 0 && (isExtraFile || entry.name === word)
    return needsOptions ? [searchFor(entry, expectationFor(entry.name, wanted))] : declaredSearches([entry], wanted)
  })
}

function expectationFor(name: string, { campaign, check }: Wanted): Expectation {
  if (campaign === '') throw new UsageError(`${name} names no campaign: add --campaign`)
  return { campaign, check: check === '' ? undefined : check }
}

function declaredSearches(entries: readonly MutantEntry[], wanted: Wanted): Search[] {
  return entries.flatMap((entry) =>
    entry.campaigns
      .filter(({ campaign }) => wanted.campaign === '' || campaign === wanted.campaign)
      .filter(({ check }) => wanted.check === '' || check === wanted.check)
      .map((expectation) => searchFor(entry, expectation)),
  )
}

function searchFor(entry: MutantEntry, expectation: Expectation): Search {
  const reason = whyStale(entry)
  if (reason !== undefined) throw new UsageError(`${entry.file}, ${entry.name}: ${reason}`)
  return { name: entry.name, mutations: [entry], ...expectation }
}
