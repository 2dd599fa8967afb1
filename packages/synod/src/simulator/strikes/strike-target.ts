import type { NodeId } from '../../core/index.ts'
import type { Moment } from '../plan/strikes.ts'

/** The members that have each role, as far as any member knows. */
export interface CurrentRoles {
  /** The member that has led in the highest term, even if it has failed since. */
  readonly leader: NodeId | undefined
  /** The member that was the first to enter the highest term. */
  readonly candidate: NodeId | undefined
  readonly voters: readonly NodeId[]
  readonly learners: readonly NodeId[]
  /** The voters that the latest membership change removes or demotes. */
  readonly leaving: readonly NodeId[]
}

/**
 * What strikes need from the system under test. A strike is a scripted sequence of faults that waits for moments, such
 * as an election, and names members by role, such as `leader`.
 */
export interface StrikeTarget {
  /** Registers the function that is called at each moment. It must not call into a member. */
  onMoment(listener: (moment: Moment, id: NodeId) => void): void
  roles(): CurrentRoles
  /** Asks the leader to transfer its leadership. */
  transfer(leader: NodeId, to: NodeId): void
  /** Blocks the state machine of a running member. Returns a function that lets it continue. */
  stallApply(id: NodeId): () => void
  /** Sends a linearizable read to a running member. */
  read(id: NodeId): void
  /** Destroys what the last syncs of a member's journal wrote, in a way that it will notice. Its process has just ended. */
  loseSyncs(id: NodeId, syncs: number): void
  /**
   * Called when the disk of a member is copied, just after its process has ended. The returned function is called once,
   * and the disk goes back to the copy if it returns true.
   */
  diskCopied(id: NodeId): () => boolean
}
