import type { NodeId, SnapshotId } from '../../../core/index.ts'
import type { Content, Durable, SingleMessage } from '../../../protocols/pbft/index.ts'

/**
 * Watches one honest PBFT replica of a simulated run, from its start to its next crash, and checks one group of the
 * protocol's rules. `MonitoredPbft` calls these methods.
 *
 * A broken rule does harm only if several faults coincide. A monitor reports it as soon as the replica breaks it.
 */
export interface Monitor {
  /** The replica has read its journal, and has started. */
  started?(): void
  /** The replica is about to handle a message. */
  receiving?(message: SingleMessage, from: NodeId): void
  /** The replica has handled a message. */
  received?(message: SingleMessage, from: NodeId): void
  /** The replica has handled its periodic status timer. */
  ticked?(): void
  /** The replica sends a message. If `isAhead` is true, the message does not wait for the disk. */
  sent?(message: SingleMessage, isAhead: boolean): void
  /** The replica hands a record to its journal. The record has already been applied to its state. */
  persisted?(record: Durable): void
  /** The replica reports a decision. After a restart, it also reports those in its log again. */
  decided?(sequence: number): void
  /** The replica reports a new membership. */
  reconfigured?(): void
  /** The member has asked the replica to propose its request with this number. */
  proposed?(requestNumber: number, content: Content, isAccepted: boolean): void
  /** The replica asks its member for a snapshot. */
  requestedSnapshot?(id: SnapshotId): void
  /** The replica has been told that a snapshot is written. */
  wroteSnapshot?(id: SnapshotId): void
}
