import type { Index, NodeId, Rejected } from '../../core/index.ts'
import type { CallIdentity, Note, Outcome } from '../../machine/index.ts'

/** Calls its listeners at once, in the order in which they were added. */
export class Signal<Value = void> {
  private readonly listeners: ((value: Value) => void)[] = []

  on(listener: (value: Value) => void): void {
    this.listeners.push(listener)
  }

  emit(value: Value): void {
    for (const listener of this.listeners) listener(value)
  }
}

/**
 * The events through which the parts of a replica wake each other. This object is created before all the parts, so a
 * part can notify those that are built after it without referring to them. An event with only one listener is a direct
 * call instead, unless that would make an import cycle.
 *
 * Most signals are emitted "inside the member": while it is handling an event, and must not be called again. A listener
 * that needs to call the member therefore only sets an `Alarm`, which runs its work afterward.
 */
export class Signals {
  // From the member

  /** The member has read its directory, and has not heard from any peer yet. */
  readonly opened: Signal = new Signal()
  /** A tick has ended. */
  readonly ticked: Signal = new Signal()
  /** The leader, the term, the membership or this member's own health has changed. */
  readonly statusChanged: Signal = new Signal()
  /** A peer's health may have changed. It is emitted at least once per election timeout. */
  readonly healthChanged: Signal = new Signal()
  /**
   * Emitted for each note in a decided entry, although the machine may still be waiting at an earlier entry. A note is
   * a message from the entry's `origin` to its peers.
   */
  readonly noteDecided: Signal<{ readonly index: Index; readonly origin: NodeId; readonly note: Note }> = new Signal()
  /** A peer's replica has sent a message. The bytes are valid only during the call. */
  readonly received: Signal<{ readonly from: NodeId; readonly bytes: Uint8Array }> = new Signal()

  // From the machine

  /** The machine has performed some operations: a whole entry, or a part of one. */
  readonly applied: Signal = new Signal()
  /** The machine has applied the run or the `repeat` of any member's call, and no later operation yet. */
  readonly concluded: Signal<{ readonly call: CallIdentity; readonly outcome: Outcome | undefined }> = new Signal()
  /**
   * The replay of a run in the entry at this index has changed the rows otherwise than its command did. Besides the
   * comparison, the simulator listens to it.
   */
  readonly replayDiffered: Signal<Index> = new Signal()
  /** A snapshot has replaced the state. Before `opened`, it is this member's own, and afterward a peer's. */
  readonly replaced: Signal = new Signal()
  /** The cluster has switched to a version of the machine. `failure` is set if the migration has thrown here. */
  readonly migrated: Signal<{ readonly version: number; readonly failure: { readonly error: unknown } | undefined }> =
    new Signal()
  /** The command of a timer was rejected. */
  readonly timerRejected: Signal<{ readonly name: string; readonly command: unknown; readonly error: Rejected }> =
    new Signal()

  // From the machine to the `Witness`, which imports the replica, and so cannot be called by it

  /** A PBFT client's signed batch of commands, `text`, was applied. */
  readonly batchApplied: Signal<{ readonly text: string; readonly outcomes: readonly string[] }> = new Signal()
  /** The machine has reached a PBFT client's batch of queries, `text`, which may read the state now. */
  readonly queriesOrdered: Signal<{ readonly text: string; readonly index: Index }> = new Signal()

  // From the other parts

  /** A part has made progress, such as catching up, so the replica must review whether it can serve calls. */
  readonly progressed: Signal = new Signal()
  /**
   * When a command throws, the members vote on whether it counts as rejected. This says that there may be votes to
   * send, or that a vote has been decided.
   */
  readonly votesChanged: Signal = new Signal()
  /** A check of the voters' clocks has ended, or under PBFT, the cluster's time may have become recent. */
  readonly clockChecked: Signal = new Signal()
}
