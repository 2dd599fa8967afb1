import { chance, Draws, pick } from '../../simulator/index.ts'
import { themeNames, type ThemeName } from './themes.ts'

/** What one seed of `synod simulate pages` does. The seed also determines the statements and the faults. */
export interface PagesPlan {
  readonly seed: number
  /** Whether members write the WAL index. Otherwise they apply pages in the slower way, and have no threads or views. */
  readonly writesIndex: boolean
  /** Whether the slower way is due to the file system, and not to the operating system. */
  readonly hidesIndexWrites: boolean
  readonly steps: number
  /** Whether most steps belong to transactions. A client then makes many of them between two restarts. */
  readonly isBusy: boolean
  /** Whether the members begin with the replay of statements, and switch to pages. */
  readonly beginsWithReplay: boolean
  /** Without virtual tables and deferred keys, the statements of a group share a transaction. */
  readonly hasPlainSchema: boolean
  /** Whether some transactions are staged in parts. A database of that size makes a run several times slower. */
  readonly hasLargeTransactions: boolean
  /** Whether SQLite's cache is so small that transactions write to the WAL before their commit. */
  readonly hasSmallCache: boolean
  /** The share of the transactions that run on a thread. */
  readonly shareOnThread: number
  /** What most statements are about, if anything. */
  readonly theme: ThemeName | undefined
  /** Whether all members write at once, so that many transactions are undone for another's. */
  readonly hasRivals: boolean
  /** Whether faults prefer the short moments in which a thread or a sync runs, or a large transaction is in parts. */
  readonly aimsFaults: boolean
  readonly limits: Limits
  /** What happens to the members' files, besides crashes and power failures. */
  readonly accidents: readonly Accident[]
}

/** `StatementOptions` explains these. */
interface Limits {
  readonly checkpointFrames: number
  readonly undoLogBytes: number
  readonly readWalLimit: number
  readonly readTimeLimit: number
}

export type Accident = 'changed bytes' | 'lost WALs' | 'outside checkpoints'

export const accidents: readonly Accident[] = ['changed bytes', 'lost WALs', 'outside checkpoints']

const kibibyte = 2 ** 10
const mebibyte = 2 ** 20

export function pagesPlanOf(seed: number): PagesPlan {
  const stream = new Draws(seed).for('plan')
  const writesIndex = chance(stream, 0.75) && process.platform === 'linux'
  const shareOnThread = pick(stream, [0, 0.2, 0.7])
  const isBusy = chance(stream, 0.4)
  const theme = isBusy || chance(stream, 0.4) ? pick(stream, themeNames) : undefined
  const hasSmallCache = chance(stream, 0.3)

  // SQLite reads such a transaction's frames back, and gives them new checksums. That is a known limit.
  const possibleAccidents = accidents.filter((accident) => !hasSmallCache || accident !== 'changed bytes')

  return {
    seed,
    writesIndex,
    hidesIndexWrites: !writesIndex && chance(stream, 0.5),
    steps: pick(stream, [600, 1200, 2000]),
    isBusy,
    beginsWithReplay: chance(stream, 0.3),
    hasPlainSchema: theme !== 'virtual tables' && chance(stream, isBusy ? 0.7 : 0.25),
    hasLargeTransactions: !isBusy && chance(stream, 0.4),
    hasSmallCache,
    shareOnThread: writesIndex ? shareOnThread : 0,
    limits: {
      checkpointFrames: pick(stream, [16, 128, 1024, writesIndex ? 8192 : 512]),
      undoLogBytes: pick(stream, [64 * kibibyte, mebibyte, 128 * mebibyte]),
      readWalLimit: pick(stream, [256 * kibibyte, 4 * mebibyte, 1024 * mebibyte]),
      readTimeLimit: pick(stream, [500, 5000, 60_000]),
    },
    accidents: possibleAccidents.filter(() => chance(stream, isBusy ? 0.15 : 0.5)),
    theme,
    hasRivals: chance(stream, 0.3),
    aimsFaults: chance(stream, 0.4),
  }
}

export function pagesPlanText(plan: PagesPlan): string {
  const { checkpointFrames, undoLogBytes, readWalLimit, readTimeLimit } = plan.limits

  const parts = [plan.writesIndex ? 'pages through the WAL index' : 'pages in the slower way']
  if (plan.hidesIndexWrites) parts.push('a file system that hides writes to the index')
  parts.push(`${plan.steps} steps${plan.isBusy ? ', mostly of transactions' : ''}`)
  if (plan.beginsWithReplay) parts.push('a switch from the replay')
  if (plan.hasPlainSchema) parts.push('no virtual tables')
  if (plan.hasLargeTransactions) parts.push('large transactions')
  if (plan.theme !== undefined) parts.push(`mostly ${plan.theme}`)
  if (plan.hasSmallCache) parts.push('a small cache')
  if (plan.hasRivals) parts.push('writes on all members')
  if (plan.aimsFaults) parts.push('aimed faults')
  if (plan.shareOnThread > 0) parts.push(`${100 * plan.shareOnThread}% of the writes on a thread`)

  parts.push(`a checkpoint at ${checkpointFrames} frames`, `an undo log of ${undoLogBytes / kibibyte} KiB`)
  if (plan.writesIndex) parts.push(`reads of up to ${readTimeLimit} ms and ${readWalLimit / kibibyte} KiB of WAL`)
  return [...parts, ...plan.accidents].join('; ')
}
