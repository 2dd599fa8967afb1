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

/** Everything that a host needs to know about a log engine. */
export interface Engine<Message = unknown, Durable = unknown, State = unknown> {
  readonly faultModel: FaultModel
  readonly codec: Codec<Message, Durable>
  /** How long a member waits before it proposes a declined command again, if not the default. */
  readonly proposalPause?: Milliseconds
  create(
    this: void,
    env: EngineEnvironment<Message, Durable> & TakesSnapshots,
    settings: EngineSettings,
  ): LogEngine<State, Message, Durable>
  /** Returns the commands that a started engine has stored, but does not know to be decided. */
  undecided(this: void, state: State): readonly Command[]
  /** Returns the snapshot ID and the first journal record of a member whose cluster starts from a restored state. */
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
  /** The member's option of the same name. */
  readonly fastFailover?: boolean
  /** The number of log entries between snapshots. */
  readonly snapshotEntries: number
  /** For a member that is joining: the current voters, as its peers reported them. */
  readonly voters?: readonly NodeId[] | undefined
  /** Required, like `digests`, if the engine signs its messages. */
  readonly signatures?: Signs | undefined
  readonly digests?: Digests | undefined
}
