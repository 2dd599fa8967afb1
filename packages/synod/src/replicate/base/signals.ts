import type { Command, Halt, Index, NodeId, Rejected } from '../../core/index.ts'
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
 * part can notify those that are built after it without referring to them.
 *
 * Most signals are emitted "inside the member": while it is handling an event, and must not be called again. A listener
 * that needs to call the member therefore only sets an `Alarm`, which runs its work afterward.
 *
 * A _tick_ is one pass of the member over the events that have arrived. The _machine_ is the replicated state machine.
 */
export class Signals {
  // From the member

  /** The member has read its directory, and has not heard from any peer yet. */
  readonly opened: Signal = new Signal()
  /** The member is about to propose the operations of a tick. A listener may submit more. */
  readonly proposing: Signal = new Signal()
  /** A tick has ended. */
  readonly ticked: Signal = new Signal()
  /** The leader, the term, the membership or this member's own health has changed. */
  readonly statusChanged: Signal = new Signal()
  /** A peer's health may have changed. It is emitted at least once per election timeout. */
  readonly healthChanged: Signal = new Signal()
  /** A log entry is decided. The machine may not have applied it yet, and may even be waiting at an earlier entry. */
  readonly decided: Signal<{ readonly index: Index; readonly command: Command }> = new Signal()
  /** Follows `decided`, for each note in the entry. A note is a message from the entry's `origin` to its peers. */
  readonly noteDecided: Signal<{ readonly index: Index; readonly origin: NodeId; readonly note: Note }> = new Signal()
  /** A peer's replica has sent these bytes, which are valid only during the call. */
  readonly received: Signal<{ readonly from: NodeId; readonly bytes: Uint8Array }> = new Signal()

  // From the machine

  /** The machine has performed some operations: a whole entry, or a part of one. */
  readonly applied: Signal = new Signal()
  /** A command or a snapshot has changed the state. */
  readonly changed: Signal = new Signal()
  /** With `execution: 'leader'`, a call has got its outcome, which is undefined if the call's session has expired. */
  readonly concluded: Signal<{ readonly call: CallIdentity; readonly outcome: Outcome | undefined }> = new Signal()
  /** The replay of a run in the entry at this index has changed the rows otherwise than its command did. */
  readonly replayDiffered: Signal<Index> = new Signal()
  /** A PBFT client's signed batch of commands, `text`, was applied. */
  readonly batchApplied: Signal<{ readonly text: string; readonly outcomes: readonly string[] }> = new Signal()
  /** The machine has reached a PBFT client's batch of queries, `text`, which may read the state now. */
  readonly queriesOrdered: Signal<{ readonly text: string; readonly index: Index }> = new Signal()
  /** A command has emitted events for subscribers. */
  readonly emitted: Signal = new Signal()
  /** A snapshot has replaced the state. Before `opened`, it is this member's own, and afterward a peer's. */
  readonly replaced: Signal = new Signal()
  /** The cluster level has risen to this number. A higher level turns on the features of a newer Synod release. */
  readonly raised: Signal<number> = new Signal()
  /** The cluster has switched to a version of the machine. `failure` is set if the migration has thrown here. */
  readonly migrated: Signal<{ readonly version: number; readonly failure: { readonly error: unknown } | undefined }> =
    new Signal()
  /** The command of a timer was rejected. */
  readonly timerRejected: Signal<{ readonly name: string; readonly command: unknown; readonly error: Rejected }> =
    new Signal()
  /** The failed timer with this name was dropped, because there are too many. */
  readonly timerDropped: Signal<string> = new Signal()
  /** A command has used `Date` or a random function. Emitted only with the option `holdUpgrade`. */
  readonly inputsUsed: Signal = new Signal()

  // From the other parts

  /** A linearizable read or an operation of this member has completed, which shows that the member has caught up. */
  readonly completed: Signal = new Signal()
  /** A part has made progress, such as catching up, so the replica must review whether it can serve calls. */
  readonly progressed: Signal = new Signal()
  /**
   * When a command throws, the members vote on whether it counts as rejected. This says that there may be votes to
   * send, or that a vote has been decided.
   */
  readonly votesChanged: Signal = new Signal()
  /**
   * A command had a different outcome here than before a restart, or than on the majority. `isSaved` says that the
   * saved state already includes this outcome, so a restart cannot help.
   */
  readonly contradicted: Signal<{ readonly message: string; readonly isSaved: boolean }> = new Signal()
  /** A check of the voters' clocks has ended. */
  readonly clockChecked: Signal = new Signal()
  /** The member must halt. It is emitted inside the member. */
  readonly failed: Signal<Halt> = new Signal()
}
