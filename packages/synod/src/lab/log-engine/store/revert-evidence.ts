import type { NodeId } from '../../../core/index.ts'
import type { Member } from '../../../member/index.ts'

// Reads the evidence of a "revert" from simulated members. A revert is a fault in which a member's disk is replaced by
// an older copy. Each member saves "watermarks", which say how far each peer's journal had got. A peer whose watermark
// is beyond the copy is a "witness" of the revert.

/** How far a journal has got. Places are ordered by `epoch`, the count of the member's starts, then by `position`. */
export interface JournalPlace {
  readonly epoch: number
  readonly position: number
}

/** The parts of a member's process that are read here. `journal.durable` counts the records synced to its journal. */
export type WatchedMember = Pick<Member<never, never, never>, 'watermarks'> & {
  readonly journal: JournalPlace & { readonly durable: number }
  readonly state: { readonly runsEngine: boolean }
}

/** Returns the members whose saved watermark of `id` is beyond the place at which the copy of its journal ends. */
export function witnessesOf(
  id: NodeId,
  { epoch, position }: JournalPlace,
  members: ReadonlyMap<NodeId, WatchedMember>,
): NodeId[] {
  const knowsMore = ({ watermarks }: WatchedMember): boolean => {
    const seen = watermarks?.saved?.peers.get(id)
    return seen !== undefined && (seen.epoch > epoch || (seen.epoch === epoch && seen.position > position))
  }

  return [...members].filter(([, member]) => knowsMore(member)).map(([peer]) => peer)
}

/** Whether the member has noticed a revert, and has recorded that on its disk. */
export function hasMarkedDisk(member: WatchedMember | undefined): boolean {
  return member?.watermarks?.saved?.isReverted === true
}

/**
 * Whether the member has found that the end of its journal is lost, and has begun a repair.
 *
 * This is inferred from `history.runs`, in which a member lists its own earlier processes. It empties that list when it
 * finds such a loss. So the sign is an empty list at a member that has synced records.
 */
export function isRepairingLostEnd(member: WatchedMember | undefined): boolean {
  return member?.watermarks?.history.runs.length === 0 && member.journal.durable !== 0
}

/** Stands in for a reverted member until it starts again. The watermarks of its last process are gone with its disk. */
export function blankMember(place: JournalPlace): WatchedMember {
  return { watermarks: undefined, journal: { ...place, durable: 0 }, state: { runsEngine: false } }
}
