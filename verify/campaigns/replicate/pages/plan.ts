import { present } from 'synod/internal/core'
import { chance, Draws, pick } from 'synod/internal/simulator'
import { themeNames, type ThemeName } from './themes.ts'

/** What one seed of the campaign `pages` does. The seed also determines the statements and the faults. */
export interface PagesPlan {
  readonly seed: number
  /** Whether members write the WAL index. Otherwise they apply pages in the slower way, and have no threads or views. */
  readonly writesIndex: boolean
  /** Whether the slower way is due to the file system, and not to the operating system. */
  readonly hidesIndexWrites: boolean
  readonly steps: number
  /**
   * - `random`: each step is drawn by itself.
   * - `busy`: the same, but most belong to transactions. A client then makes many of them between two restarts.
   * - `episodes`: the steps come from episodes.ts.
   */
  readonly kind: 'random' | 'busy' | 'episodes'
  /** Whether the members begin with the same rows but other bytes, as after a conversion. */
  readonly beginsUnshared: boolean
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

/** What a run is mainly about. */
interface Subject {
  readonly kind: PagesPlan['kind']
  /** The number of steps, chosen to take about two seconds of CPU time. */
  readonly steps: number
  readonly hasLargeTransactions?: true
  readonly isSlowerWay?: true
  readonly theme?: ThemeName
  readonly accident?: Accident
}

/** The subjects take turns, so that even a short campaign has all of them. */
const subjects: readonly Subject[] = [
  { kind: 'random', steps: 1200 },
  { kind: 'busy', steps: 3000, theme: 'temporary objects' },
  { kind: 'episodes', steps: 450, accident: 'changed bytes' },
  { kind: 'busy', steps: 3000, theme: 'settings' },
  { kind: 'episodes', steps: 800, accident: 'lost WALs' },
  { kind: 'busy', steps: 3000, theme: 'definitions' },
  { kind: 'episodes', steps: 550, accident: 'outside checkpoints' },
  { kind: 'busy', steps: 3000, theme: 'virtual tables' },
  { kind: 'episodes', steps: 250, hasLargeTransactions: true },
  { kind: 'busy', steps: 3000, theme: 'temporary objects' },
  { kind: 'episodes', steps: 1800 },
  { kind: 'busy', steps: 3000, theme: 'failures' },
  { kind: 'episodes', steps: 300, accident: 'outside checkpoints', hasLargeTransactions: true, isSlowerWay: true },
  { kind: 'episodes', steps: 3000, theme: 'temporary objects' },
  { kind: 'episodes', steps: 280, accident: 'lost WALs', isSlowerWay: true },
]

export function pagesPlanOf(seed: number): PagesPlan {
  const stream = new Draws(seed).for('plan')
  const subject = present(subjects[seed % subjects.length], 'each remainder has a subject')
  const { kind } = subject
  const isBusy = kind === 'busy'

  const indexChance = { random: 0.6, busy: 0.9, episodes: 1 }[kind]
  const prefersIndex = subject.isSlowerWay !== true && chance(stream, indexChance)
  const writesIndex = prefersIndex && process.platform === 'linux'
  const shareOnThread = pick(stream, { episodes: [0.05, 0.2], busy: [0.1, 0.25, 0.5], random: [0, 0.2, 0.7] }[kind])
  const theme = subject.theme ?? (kind === 'random' && chance(stream, 0.3) ? pick(stream, themeNames) : undefined)

  const accidentChance = kind === 'random' || subject.hasLargeTransactions ? 0.6 : 0
  const chosenAccidents = accidents.filter((one) => one === subject.accident || chance(stream, accidentChance))

  // SQLite reads such a transaction's frames back, and gives them new checksums. That is a known limit.
  const hasSmallCache = !chosenAccidents.includes('changed bytes') && chance(stream, 0.3)

  return {
    seed,
    writesIndex,
    hidesIndexWrites: !writesIndex && chance(stream, 0.5),
    steps: stepsOf(subject, writesIndex),
    kind,
    beginsUnshared: chance(stream, kind === 'random' ? 0.6 : 0.15),
    hasPlainSchema: theme !== 'virtual tables' && chance(stream, kind === 'random' ? 0.2 : 0.9),
    hasLargeTransactions: subject.hasLargeTransactions ?? (kind === 'random' && chance(stream, 0.3)),
    hasSmallCache,
    shareOnThread: writesIndex ? shareOnThread : 0,
    limits: {
      checkpointFrames: pick(stream, [16, 128, 1024, writesIndex ? 8192 : 512]),
      undoLogBytes: pick(stream, [64 * kibibyte, mebibyte, 128 * mebibyte]),
      readWalLimit: pick(stream, [256 * kibibyte, 4 * mebibyte, 1024 * mebibyte]),
      readTimeLimit: pick(stream, [500, 5000, 60_000]),
    },
    accidents: chosenAccidents,
    theme,
    hasRivals: chance(stream, isBusy ? 0.5 : 0.3),
    aimsFaults: kind === 'random' && chance(stream, 0.5),
  }
}

/** In the slower way, no step waits for a thread, and each commit opens all connections again. */
function stepsOf({ kind, steps, isSlowerWay }: Subject, writesIndex: boolean): number {
  const isSlowerThanUsual = kind === 'episodes' && !writesIndex && isSlowerWay !== true
  return isSlowerThanUsual ? Math.ceil(steps / 3) : steps
}

const kindTexts = { random: '', busy: ', mostly of transactions', episodes: ' in episodes' }

export function pagesPlanText(plan: PagesPlan): string {
  const { checkpointFrames, undoLogBytes, readWalLimit, readTimeLimit } = plan.limits

  const parts = [plan.writesIndex ? 'pages through the WAL index' : 'pages in the slower way']
  if (plan.hidesIndexWrites) parts.push('a file system that hides writes to the index')
  parts.push(`${plan.steps} steps${kindTexts[plan.kind]}`)
  if (plan.beginsUnshared) parts.push('other bytes at first')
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
