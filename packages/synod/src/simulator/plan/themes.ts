import type { FaultType } from './faults.ts'
import { divergingLogs, duringCatchUp, duringElection } from './patterns/operation-patterns.ts'
import { messagesFromThePast } from './patterns/late-message-patterns.ts'
import { aroundChange } from './patterns/membership-patterns.ts'
import type { Pattern } from './patterns/pattern.ts'

// Some states need several rare choices at once: a certain cluster size, certain limits, and many strikes of one kind.
// Independent draws would hardly ever combine them. A plan with a _theme_ makes those choices together. It is short,
// has few operations besides those of its strikes, and has no outage or slowdown at its end.

/**
 * - `changes`: the voters go down to one and up again, with a strike at each change.
 * - `rivals`: successive leaders leave long suffixes that are never decided, while the others compact their logs.
 * - `largeValues`: production's limits, and values of up to 1 MiB on slow links.
 * - `diskTrouble`: disks are slow or full for much of the run.
 */
export type ThemeName = 'changes' | 'rivals' | 'largeValues' | 'diskTrouble'

/** The choices of a theme that concern the simulator. The subject adapts its own settings to the theme's name. */
export interface Theme {
  readonly name: ThemeName
  /** The cluster sizes to choose from. */
  readonly sizes: readonly number[]
  /** The shortest duration, in paces. The longest is one and a half times that. */
  readonly paces: number
  /** Most strikes have one of these patterns. */
  readonly patterns: readonly Pattern[]
  /** Random faults of these types are frequent. */
  readonly faults: readonly FaultType[]
}

const changes: Theme = {
  name: 'changes',
  sizes: [1, 2, 2, 3, 3, 3, 4, 5],
  paces: 22,
  patterns: [aroundChange],
  faults: [],
}
const rivals: Theme = { name: 'rivals', sizes: [3, 3, 3, 4, 5], paces: 22, patterns: [divergingLogs], faults: [] }
const largeValues: Theme = {
  name: 'largeValues',
  sizes: [3, 3, 3, 3, 5],
  paces: 10,
  patterns: [divergingLogs, duringElection, duringCatchUp],
  faults: ['loss'],
}
const diskTrouble: Theme = {
  name: 'diskTrouble',
  sizes: [2, 3, 3, 3, 5],
  paces: 22,
  patterns: [duringElection, messagesFromThePast],
  faults: ['slowDisk', 'fullDisk'],
}

/** Seeds take their themes from this list in turn, so that even a short campaign has all of them. */
const rotation = [
  undefined,
  undefined,
  changes,
  undefined,
  rivals,
  undefined,
  largeValues,
  undefined,
  changes,
  diskTrouble,
]

/** Returns undefined for the half of the seeds that have no theme. */
export function themeOf(seed: number): Theme | undefined {
  return rotation[seed % rotation.length]
}
