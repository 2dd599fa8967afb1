import type { Search } from './campaign-search.ts'
import { UsageError } from './command.ts'
import { readEntries, type MutantEntry } from './mutant.ts'

// The measure of the engines' campaigns: the share of their mutants that they find without being told where to look.

/** The CPU time for each mutant. */
export const shareSeconds = 30

/** The lowest share of its mutants that each campaign may find. It is a little below the usual one, for bad luck. */
const floors: Readonly<Record<string, number>> = { raft: 0.84, 'multi-paxos': 0.75, pbft: 0.88 }

/** The mutants in an engine's file that affect safety or progress. */
export function countedMutants(engine: string): MutantEntry[] {
  return readEntries().filter(({ file, affectsOnly }) => file.endsWith(`/${engine}.txt`) && affectsOnly === undefined)
}

/** The engines that `--campaign` selects: all for the empty string. Throws `UsageError`. */
export function enginesOf(campaign: string): string[] {
  const engines = Object.keys(floors)
  if (campaign === '') return engines
  if (engines.includes(campaign)) return [campaign]
  throw new UsageError(`with --share, --campaign must be one of ${engines.join(', ')}`)
}

/** Describes the share of each engine's searches that have found their bug, and says whether all are high enough. */
export function judgeShares(
  searches: readonly Pick<Search, 'campaign'>[],
  found: readonly Pick<Search, 'campaign'>[],
): { readonly lines: readonly string[]; readonly isEnough: boolean } {
  const percent = (share: number): string => `${Math.floor(100 * share)} %`
  const lines: string[] = []
  let isEnough = true

  for (const [engine, ofEngine] of Map.groupBy(searches, ({ campaign }) => campaign)) {
    const count = found.filter(({ campaign }) => campaign === engine).length
    const share = count / ofEngine.length
    const floor = floors[engine] ?? 1
    isEnough &&= share >= floor

    const verdict = share >= floor ? '' : `, which is below ${percent(floor)}`
    lines.push(`${engine}: ${count} of ${ofEngine.length} found (${percent(share)})${verdict}`)
  }
  return { lines, isEnough }
}
