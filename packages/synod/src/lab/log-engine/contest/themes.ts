import type { RandomState } from '../../../core/index.ts'
import { chance, pick } from '../../../simulator/index.ts'

// How often the scheduler of a contest makes each move. Most bugs need several kinds of faults together, while any
// further kind tends to undo them. So each contest has one theme, whose moves are frequent, and a few other moves.

/** Every contest has these moves. */
const basicMoves = ['propose', 'limitLeader', 'heal'] as const

const themes = {
  rivals: ['elect', 'limitLeader', 'propose', 'restart', 'releaseHeld'],
  reads: ['read', 'elect', 'releaseHeld', 'toggleDisk', 'fireTimers', 'unsettleLeader'],
  changes: ['changeMembership', 'elect', 'recover', 'read', 'breakLinks'],
  snapshots: ['compact', 'changeMembership', 'recover', 'releaseHeld', 'toggleDisk'],
  repairs: ['damage', 'recover', 'recordDecided', 'fireTimers', 'elect'],
  journals: ['damage', 'compact', 'changeMembership', 'recover', 'restart'],
  repairsBySnapshot: ['damage', 'compact', 'recover'],
  timeouts: ['passTime', 'breakLinks', 'unsettleLeader', 'toggleEligibility', 'toggleDisk'],
} as const

export type MoveName = (typeof basicMoves)[number] | (typeof themes)[keyof typeof themes][number]

const allMoves: readonly MoveName[] = [...new Set([...basicMoves, ...Object.values(themes).flat()])]

/** Draws the weights of one contest, and returns the function that draws its next move. */
export function drawMoves(stream: RandomState): () => MoveName {
  const theme: readonly MoveName[] = pick(stream, Object.values(themes))
  const weightOf = (move: MoveName): number => {
    if (theme.includes(move)) return pick(stream, [2, 4, 8])
    if (basicMoves.some((basic) => basic === move)) return pick(stream, [1, 3])
    return chance(stream, 0.25) ? 2 : 0
  }

  const urn = allMoves.flatMap((move) => Array.from({ length: weightOf(move) }, () => move))
  return () => pick(stream, urn)
}
