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
} from '../core/index.ts'
import type { EngineEnvironment } from './effects.ts'
import type { MemberOptions } from './options.ts'

/** The argument of `Member`'s constructor: ports, engine, codec, state machine and options. */
export interface MemberParts<Message, Durable, Context> {
  readonly ports: Ports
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
 * Lets the member's host, the server or `replicate()`, take part in its work, beyond what a state machine does.
 *
 * An operation is one request, and a command is a batch of operations in one log entry. `Context` is the value that the
 * host submits with an operation to receive its outcome. A tick is one pass over the events that have arrived.
 */
export interface MemberHooks<Context> {
  /**
   * Runs before the directory is read, which waits for `done`. Pass a `Halt` to stop the member. `isSetAside` says that
   * the state was moved away on purpose, so that the peers replace it.
   */
  prepare?(done: (outcome: { readonly isSetAside: boolean } | Halt) => void): void
  /** Called when the directory is open, before the engine starts. */
  opened?(): void
  /** Called when the engine has started, before it receives a message. */
  started?(): void
  /** Called as soon as the engine decides a command, even while the state machine is blocked on an earlier one. */
  decided?(index: Index, command: Command): void
  /** Called after `StateMachine.recovered`. */
  recovered?(): void
  /** Returns an operation with which a new command begins, for data that its other operations share. */
  preface?(): { readonly operation: Uint8Array; readonly context: Context } | undefined
  /**
   * Returns who waits for an operation, or undefined for an internal operation, which overtakes those of clients. Without
   * this hook, all operations keep their order.
   */
  callerOf?(context: Context): Caller | undefined
  /** Returns the size of the state, for health reports. */
  sizeBytes?(): number
  /** Whether the state has differed from the peers', and no majority has confirmed it since. Called in every tick. */
  isDiverged?(): boolean
  /**
   * While this returns true, the state is saved only when the log must be compacted or a peer needs it. The next start
   * can then compute it again.
   */
  defersSaving?(): boolean
  /**
   * Returns the index of the last applied entry that the next start should not replay. A member that stops with
   * `stopAndSave` needs no snapshot if it has one at this index or later. Default: the last applied entry.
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
   * Called with the time that it took to apply a command. `own` is set only if this member has proposed the command.
   * That object is reused, so do not keep it.
   */
  applied?(duration: Milliseconds, own: Readonly<CommandTimings> | undefined): void
  /** Called after the reads that shared one confirmation were served. */
  served?(timings: ReadTimings): void
  /** Called for each operation or read that ends without a result. */
  failed?(error: Failure): void
}

/** When a command passed each stage, for the slow request log. */
export interface CommandTimings {
  /** When its first operation arrived. */
  opened: Milliseconds
  proposed: Milliseconds
  decided: Milliseconds
  operations: number
  bytes: number
}

/** When the reads that shared a request passed each stage, for the slow request log. */
export interface ReadTimings {
  /** When the first of them arrived. */
  readonly opened: Milliseconds
  /** When the member requested the index at which they may be served, and when that index was confirmed. */
  readonly asked: Milliseconds
  readonly confirmed: Milliseconds
  readonly reads: number
}
