import type { EngineStatus, MembershipChange, NodeId } from '../core/index.ts'
import type { Replay } from './disk/replay.ts'
import type { ChangeAnswer } from './membership/membership-changes.ts'
import type { MemberDescription } from './membership/self-description.ts'

/**
 * The interface through which a host program, such as the server, passes its clients' requests to a cluster member.
 * With each request, the host passes a `Context` that identifies the client. The state machine gets that context back,
 * and uses it to respond.
 */
export interface Replica<Context> {
  /**
   * Submits a write operation. The member copies the bytes, and need not be the leader. `context` gets exactly one
   * response, always after this call has returned.
   */
  submit(operation: Uint8Array, context: Context): void
  /** Calls the state machine's `read(context)` once its state is recent enough for a linearizable answer. */
  read(context: Context): void
  /** The status of the consensus engine: the leader, the term, the commit index and so on. */
  readonly status: EngineStatus
  /** After a start, the state machine replays the log to get back to where it was. This reports the progress. */
  readonly replay?: Pick<Replay, 'isComplete' | 'hasRestoredData' | 'whenSettled'>
  /** True if the member was removed from the cluster. It accepts no more operations, and is about to halt. */
  readonly isRemoved: boolean
  /**
   * Checks the member's health, and updates `problem` below. By default, members exchange health reports, and a timer
   * does this. Turning off the member's option `watermarks` also turns off those reports, and the host must then call
   * this once per election timeout.
   */
  checkHealth?(): void
  /** Why this member cannot apply new entries, such as a full disk. A missing leader shows in `status` instead. */
  readonly problem?: string | undefined
  /**
   * Transfers leadership to the voter `to`, or by default to one that the member chooses. Returns false if this member
   * is not the leader, or if no other voter can take over.
   */
  transfer(to?: NodeId): boolean
  /**
   * Changes the membership. This member need not be the leader. `answer` is called exactly once, always after this call
   * has returned. To update a member's `Contact` (its name and URLs), give only the fields that should change.
   */
  change(changes: readonly MembershipChange[], answer: ChangeAnswer): void
  /**
   * Publishes this member's name and client URLs in the membership, and retries until the cluster has accepted them.
   */
  publish(description: MemberDescription): void
}
