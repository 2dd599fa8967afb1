import type {
  Codec,
  Command,
  Digest,
  Digests,
  FaultModel,
  LogEngine,
  Milliseconds,
  NodeId,
  Signs,
  SnapshotId,
  TakesSnapshots,
} from '../core/index.ts'
import type { EngineEnvironment, RestoredMember } from '../member/index.ts'

/**
 * Describes a consensus protocol such as Raft, so that a member can run any of them in the same way. `create` returns
 * the running instance, a `LogEngine`. The type parameters are its messages, its journal records, and its state.
 */
export interface Engine<Message = unknown, Durable = unknown, State = unknown> {
  /** Which faults the engine tolerates (crashes, or also lies), and how large its quorums are. */
  readonly faultModel: FaultModel
  /** Converts the engine's messages and journal records to bytes and back. */
  readonly codec: Codec<Message, Durable>
  /** How long a member waits before it proposes a declined command again, if that differs from the default. */
  readonly proposalPause?: Milliseconds
  /** Creates the engine for one member. Through `env`, it sends messages, writes records and sets timers. */
  create(
    this: void,
    env: EngineEnvironment<Message, Durable> & TakesSnapshots,
    settings: EngineSettings,
  ): LogEngine<State, Message, Durable>
  /** Returns the commands that a started engine has stored, but does not know to be decided. */
  undecided(this: void, state: State): readonly Command[]
  /**
   * For a cluster that is restored from a backup: returns the ID of the snapshot from which each member starts, and the
   * first record of its journal (`checkpoint`). `stateDigest` hashes the restored state, for engines that need that.
   */
  restored(
    this: void,
    snapshot: SnapshotId,
    stateDigest: () => Digest,
  ): Pick<RestoredMember<Durable>, 'snapshot' | 'checkpoint'>
}

export interface EngineTiming {
  readonly electionTimeoutMin: Milliseconds
  readonly electionTimeoutMax?: Milliseconds
  readonly heartbeatInterval: Milliseconds
  readonly maxMessageBytes?: number
}

/** The settings from which each engine derives its own options. */
export interface EngineSettings {
  readonly cluster: string
  readonly timing: EngineTiming
  /** Whether to replace a failed leader sooner. This is `MemberOptions.fastFailover`. */
  readonly fastFailover?: boolean
  /** The number of log entries between snapshots. */
  readonly snapshotEntries: number
  /** For a member that is joining: the current voters, as its peers reported them. */
  readonly voters?: readonly NodeId[] | undefined
  /** Signs and verifies messages. Only PBFT needs it. */
  readonly signatures?: Signs | undefined
  /** Computes cryptographic hashes. Only PBFT needs it. */
  readonly digests?: Digests | undefined
}
