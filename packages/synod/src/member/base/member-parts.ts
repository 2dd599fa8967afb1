import type {
  Caller,
  Codec,
  Command,
  Digests,
  Failure,
  Halt,
  Index,
  LogEngine,
  Milliseconds,
  NodeId,
  Ports,
  StateMachine,
  TakesSnapshots,
} from '../../core/index.ts'
import type { EngineEnvironment } from './effects.ts'
import type { MemberOptions } from './options.ts'
import type { ReviseChanges } from '../membership/change-validation.ts'

/** The argument of `Member`'s constructor: ports, engine, codec, state machine and options. */
export interface MemberParts<Message, Durable, Context> {
  readonly ports: Ports
  /** Creates the consensus engine, such as Raft. Through `env`, the engine stores records and sends messages. */
  readonly engine: (env: EngineEnvironment<Message, Durable> & TakesSnapshots) => LogEngine<unknown, Message, Durable>
  readonly codec: Codec<Message, Durable>
  readonly machine: StateMachine<Context>
  readonly options: MemberOptions
  /** Required for a Byzantine fault-tolerant engine, which identifies snapshots by their digests. */
  readonly digests?: Digests
  /** @internal */
  readonly hooks?: MemberHooks<Context> | undefined
}

/**
 * Optional callbacks with which the host takes part in the member's work. The host is the program that runs the member:
 * the server, or `replicate()`.
 *
 * - An operation is one write request. A batch of operations fills one log entry. The engine calls it a `Command`.
 * - `Context` is a value that the host submits with an operation, and gets back with the outcome.
 * - A tick is one turn of the event loop, in which the member handles all events that have arrived.
 */
export interface MemberHooks<Context> {
  /**
   * Runs before the member reads its data directory. The member waits for `done`, and stops if that receives a `Halt`.
   * Pass `isSetAside: true` if the host has moved the saved state away on purpose, to get a new copy from the peers.
   */
  prepare?(done: (outcome: { readonly isSetAside: boolean } | Halt) => void): void
  /** Called when the directory is open, before the engine starts. */
  opened?(): void
  /** Called when the engine has started, before it receives a message. */
  started?(): void
  /** Called as soon as the engine decides a batch, even while the state machine is blocked on an earlier one. */
  decided?(index: Index, command: Command): void
  /**
   * Called when the member applies a recovery, in which the cluster has continued although a majority had lost data.
   * The state machine's own `recovered` is called first.
   */
  recovered?(): void
  /** Returns an extra operation to put at the start of each new batch, with data that its other operations share. */
  preface?(): { readonly operation: Uint8Array; readonly context: Context } | undefined
  /**
   * Returns the client that waits for an operation. Undefined marks one of the host's internal operations, which is
   * proposed ahead of those of clients. Without this hook, all operations keep their order.
   */
  callerOf?(context: Context): Caller | undefined
  /** Called on the leader before it validates membership changes, whichever member has requested them. */
  readonly reviseChanges?: ReviseChanges | undefined
  /** Returns the size of the state, for health reports. */
  sizeBytes?(): number
  /**
   * Whether this member's state may be corrupt: it was found to differ from that of its peers, and no majority has
   * confirmed it since. Called in every tick.
   */
  isDiverged?(): boolean
  /**
   * While this returns true, the member saves a snapshot only if the log must be compacted or a peer needs one. Without
   * a new snapshot, the next start replays the recent commands, and so computes the state again.
   */
  defersSaving?(): boolean
  /**
   * While this returns true, a leader does not let its learners catch up. The host must have the log replaced with a
   * snapshot meanwhile (`obsoleteThrough`), which the learners then get instead.
   */
  withholdsLog?(): boolean
  /**
   * Returns the index of the last log entry that is worth saving. By default, that is the last applied entry. A member
   * that stops with `stopAndSave` takes a final snapshot, so that the next start need not replay commands. It skips
   * that snapshot if it already has one that covers this index.
   */
  lastCommandIndex?(): Index
  /** Called with what a peer has passed to `Member.sendToHost`. The bytes are valid only during the call. */
  received?(from: NodeId, bytes: Uint8Array): void
  /** Whether the host has requests in flight that the member does not know of. A graceful stop waits for them. */
  hasRequests?(): boolean
  /** Called before the operations of a tick are proposed. It may submit more. */
  proposing?(): void
  /** Called at the end of each tick. The member's status and health change only within a tick. */
  flushed?(): void
  /** Called with the duration of each sync, from the tick that started it to the tick that saw it complete. */
  synced?(duration: Milliseconds): void
  /**
   * Called with the time that it took to apply a batch. If this member proposed the batch, `own` has its timings. That
   * object is reused for the next batch, so do not keep it.
   */
  applied?(duration: Milliseconds, own: Readonly<BatchTimings> | undefined): void
  /** Called after a group of reads was served. The leader confirms all reads of a group together. */
  served?(timings: ReadTimings): void
  /** Called for each operation or read that ends without a result. */
  failed?(error: Failure): void
}

/** When a batch passed each stage, for the slow request log. */
export interface BatchTimings {
  /** When its first operation arrived. */
  opened: Milliseconds
  proposed: Milliseconds
  decided: Milliseconds
  operations: number
  bytes: number
}

/** When a group of reads passed each stage, for the slow request log. */
export interface ReadTimings {
  /** When the first read arrived. */
  readonly opened: Milliseconds
  /** When the member asked for the log index at which the reads may be served. */
  readonly asked: Milliseconds
  /** When that index was confirmed. */
  readonly confirmed: Milliseconds
  /** The number of reads in the group. */
  readonly reads: number
}
