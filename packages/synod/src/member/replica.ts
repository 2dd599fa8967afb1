import type { EngineStatus, MembershipChange, NodeId } from '../core/index.ts'
import type { Replay } from './disk/replay.ts'
import type { ChangeAnswer } from './membership/membership-changes.ts'
import type { MemberDescription } from './membership/self-description.ts'

/** The methods through which a host program passes its clients' requests to a member. `Member` implements them. */
export interface Replica<Context> {
  /**
   * Submits a copy of an operation, on any member. `context` gets exactly one response, always after the call returns.
   */
  submit(operation: Uint8Array, context: Context): void
  /** Calls `machine.read(context)` when the state machine is recent enough for a linearizable answer. */
  read(context: Context): void
  readonly status: EngineStatus
  /** Reports whether the state machine has recovered its data after a start. */
  readonly replay?: Pick<Replay, 'isComplete' | 'hasRestoredData' | 'whenSettled'>
  /** True if the member was removed from the cluster. It accepts no more operations, and is about to halt. */
  readonly isRemoved: boolean
  /** Updates `problem`. It is needed, once per election timeout, only if `MemberOptions.watermarks` is off. */
  checkHealth?(): void
  /** Why this member cannot apply new entries, such as a full disk. A missing leader shows in `status` instead. */
  readonly problem?: string | undefined
  /** Transfers leadership. Returns false if this member is not the leader, or if no other voter can take over. */
  transfer(to?: NodeId): boolean
  /**
   * Changes the membership, on any member. `answer` is called exactly once, always after the call returns. A contact
   * needs only the fields that should change; see `Contact`.
   */
  change(changes: readonly MembershipChange[], answer: ChangeAnswer): void
  /**
   * Publishes this member's name and client URLs in the membership, and retries until the cluster has accepted them.
   */
  publish(description: MemberDescription): void
}
