import type {
  Codec,
  Command,
  Digests,
  Halt,
  Index,
  Milliseconds,
  EngineStatus,
  LogEngine,
  MembershipChange,
  NodeId,
  Ports,
  StateMachine,
  TakesSnapshots,
} from '../core/index.ts'
import type { EngineEnvironment } from './effects.ts'
import type { ChangeAnswer } from './membership/membership-changes.ts'
import type { MemberOptions } from './options.ts'
import type { Replay } from './disk/replay.ts'
import type { MemberDescription } from './membership/self-description.ts'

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

/** Lets the server and `replicate()` take part in a member's work, beyond what a state machine does. */
export interface MemberHooks<Context> {
  /**
   * Runs before the directory is read. `isSetAside` says that the state was moved away on purpose, so that the peers
   * replace it.
   */
  prepare?(done: (outcome: { readonly isSetAside: boolean } | Halt) => void): void
  /** Called when the directory is open, before the engine starts. */
  opened?(): void
  /** Called as soon as the engine decides a command, even while the state machine is blocked on an earlier one. */
  decided?(index: Index, command: Command): void
  /** Returns an operation with which a new command begins, for data that its other operations share. */
  preface?(): { readonly operation: Uint8Array; readonly context: Context } | undefined
  /** Called with the duration of each sync, from the tick that started it to the tick that saw it complete. */
  synced?(duration: Milliseconds): void
}

/** The methods through which clients use a member. */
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
  /** Runs the member's health check. Call it once per election timeout to keep `problem` up to date. */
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
