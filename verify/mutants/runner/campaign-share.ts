import { hash } from 'node:crypto'
import type { Search } from './campaign-search.ts'
import { UsageError } from './command.ts'
import { readEntries, type MutantEntry } from './mutant.ts'

// The measure of the campaigns: the share of the mutants of an engine or a folder that they find without being told where
// to look.

/** The CPU time for each mutant of an engine. */
export const shareSeconds = 30

/** The lowest share of its mutants that each engine's campaign may find. It is a little below the usual one, for bad luck. */
const floors: Readonly<Record<string, number>> = { raft: 0.84, 'multi-paxos': 0.75, pbft: 0.88 }

/** The campaigns that run each folder of the library. A mutant's CPU time is divided among them, in this order. */
const campaignsOfFolders: Readonly<Record<string, readonly string[]>> = {
  'libsql/pages': ['pages', 'libsql'],
  'libsql/transactions': ['libsql'],
  'libsql/hrana': ['libsql'],
}
const folderFloor = 0.8

/** The mutants in an engine's file that affect safety or progress. */
export function countedMutants(engine: string): MutantEntry[] {
  return readEntries()
    .filter(({ file }) => file.endsWith(`/${engine}.txt`))
    .filter(({ affectsOnly }) => affectsOnly === undefined || affectsOnly === 'progress')
}

/** Throws `UsageError` for a folder that no campaign is measured by. */
export function campaignsOf(folder: string): readonly string[] {
  const campaigns = campaignsOfFolders[folder]
  if (campaigns !== undefined) return campaigns
  throw new UsageError(`--folder must be one of ${Object.keys(campaignsOfFolders).join(', ')}`)
}

/** A folder's mutants count only if they can lose data or give a wrong answer. */
export function mutantsOfFolder(folder: string): { readonly counted: MutantEntry[]; readonly leftOut: number } {
  const all = readEntries().filter(({ module }) => module.startsWith(`packages/synod/src/${folder}/`))
  const counted = all.filter(({ affectsOnly }) => affectsOnly === undefined)
  return { counted, leftOut: all.length - counted.length }
}

/** A mutant's rank depends only on the seed and its name, so a new mutant displaces at most one of the sample. */
export function sampleOf(mutants: readonly MutantEntry[], count: number, seed: number): MutantEntry[] {
  const rankOf = ({ name }: MutantEntry): string => hash('sha1', `${seed} ${name}`)
  return mutants.toSorted((a, b) => (rankOf(a) < rankOf(b) ? -1 : 1)).slice(0, count)
}

/** The engines that `--campaign` selects: all for the empty string. Throws `UsageError`. */
export function enginesOf(campaign: string): string[] {
  const engines = Object.keys(floors)
  if (campaign === '') return engines
  if (engines.includes(campaign)) return [campaign]
  throw new UsageError(`with --share, --campaign must be one of ${engines.join(', ')}`)
}

export interface Verdict {
  readonly lines: readonly string[]
  readonly isEnough: boolean
}

/** Describes the share of each engine's searches that have found their bug, and says whether all are high enough. */
export function judgeShares(
  searches: readonly Pick<Search, 'campaign'>[],
  found: readonly Pick<Search, 'campaign'>[],
): Verdict {
  const verdicts = [...Map.groupBy(searches, ({ campaign }) => campaign)].map(([engine, ofEngine]) => {
    const count = found.filter(({ campaign }) => campaign === engine).length
    return judge(engine, count, ofEngine.length, floors[engine] ?? 1)
  })
  return { lines: verdicts.flatMap(({ lines }) => lines), isEnough: verdicts.every(({ isEnough }) => isEnough) }
}

export function judgeFolder(folder: string, found: number, planted: number): Verdict {
  const { counted, leftOut } = mutantsOfFolder(folder)
  const { lines, isEnough } = judge(folder, found, planted, folderFloor)

  const population = `${counted.length} of its mutants can lose data or give a wrong answer, and ${leftOut} are left out`
  return { lines: [...lines, population], isEnough }
}

function judge(name: string, found: number, planted: number, floor: number): Verdict {
  const percent = (share: number): string => `${Math.floor(100 * share)} %`
  const share = found / planted
  const isEnough = share >= floor

  const shortfall = isEnough ? '' : `, which is below ${percent(floor)}`
  return { lines: [`${name}: ${found} of ${planted} found (${percent(share)})${shortfall}`], isEnough }
}
