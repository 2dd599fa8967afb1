import type { NodeId } from '../../core/index.ts'
import type { Moment } from '../plan/strikes.ts'

/** The members that currently have each role, according to the newest information that any member has. */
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
 * The system under test, as a strike sees it. A _strike_ is a script of faults in a simulated run, such as "when a
 * leader is elected, crash the leader". The cluster events for which a script can wait are called _moments_.
 */
export interface StrikeTarget {
  /**
   * Registers a listener that is told of each moment, and of the member at which it happened. That member is in the
   * middle of handling an event, so the listener must not call into any member.
   */
  onMoment(listener: (moment: Moment, id: NodeId) => void): void
  roles(): CurrentRoles
  /** Whether the system relies on this frame never reaching a later process than the one that it was sent to. */
  isBoundToProcess(frame: Uint8Array): boolean
  /** Asks the leader to transfer its leadership. */
  transfer(leader: NodeId, to: NodeId): void
  /** Blocks the state machine of a running member. Returns a function that lets it continue. */
  stallApply(id: NodeId): () => void
  /** Sends a linearizable read to a running member. */
  read(id: NodeId): void
  /**
   * Destroys the data that the last `syncs` syncs of a member's journal made durable, in such a way that the member
   * notices the loss when it restarts. The member's process has just ended.
   */
  loseSyncs(id: NodeId, syncs: number): void
  /**
   * Reports that a member's process has just ended and that its disk has been copied. A later step of the strike may
   * want to put that old copy back, which the system survives only in some situations. The strike therefore calls the
   * returned function, once, and puts the copy back only if the result is true.
   */
  diskCopied(id: NodeId): () => boolean
}
