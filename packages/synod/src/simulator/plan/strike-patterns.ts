import { duringRepair, forgottenEntries, forgottenVote, lateWitness } from './patterns/disk-damage-patterns.ts'
import { followerFromThePast, messagesFromThePast, responsesAcrossRestarts } from './patterns/late-message-patterns.ts'
import {
  aroundChange,
  damageDuringChange,
  forgottenVoteDuringChange,
  repairAfterMissedChange,
} from './patterns/membership-patterns.ts'
import {
  divergingLogs,
  duringCatchUp,
  duringElection,
  duringHandover,
  duringWrites,
  fullPipeline,
  laggingState,
} from './patterns/operation-patterns.ts'
import type { Pattern } from './patterns/pattern.ts'

// The list of all patterns. A _strike_ is a scripted sequence of faults in a simulated run, and `drawStrikes` builds
// each from one of these patterns. The frail member is the one whose disk a strike may damage.

/** A pattern, and what a run must have for it. */
interface PatternEntry {
  readonly pattern: Pattern
  /** Whether the pattern damages a disk, and so needs a frail member. */
  readonly damagesDisk: boolean
  /** Whether the pattern is pointless without a membership change. */
  readonly needsMembershipChange: boolean
}

export const patterns: readonly PatternEntry[] = [
  { pattern: duringElection, damagesDisk: false, needsMembershipChange: false },
  { pattern: duringHandover, damagesDisk: false, needsMembershipChange: false },
  { pattern: duringWrites, damagesDisk: false, needsMembershipChange: false },
  { pattern: fullPipeline, damagesDisk: false, needsMembershipChange: false },
  { pattern: duringCatchUp, damagesDisk: false, needsMembershipChange: false },
  { pattern: laggingState, damagesDisk: false, needsMembershipChange: false },
  { pattern: divergingLogs, damagesDisk: false, needsMembershipChange: false },
  { pattern: messagesFromThePast, damagesDisk: false, needsMembershipChange: false },
  { pattern: followerFromThePast, damagesDisk: false, needsMembershipChange: false },
  { pattern: responsesAcrossRestarts, damagesDisk: false, needsMembershipChange: false },
  { pattern: forgottenVote, damagesDisk: true, needsMembershipChange: false },
  { pattern: forgottenEntries, damagesDisk: true, needsMembershipChange: false },
  { pattern: duringRepair, damagesDisk: true, needsMembershipChange: false },
  { pattern: lateWitness, damagesDisk: true, needsMembershipChange: false },
  { pattern: aroundChange, damagesDisk: false, needsMembershipChange: true },
  { pattern: damageDuringChange, damagesDisk: true, needsMembershipChange: true },
  { pattern: repairAfterMissedChange, damagesDisk: true, needsMembershipChange: true },
  { pattern: forgottenVoteDuringChange, damagesDisk: true, needsMembershipChange: true },
]
