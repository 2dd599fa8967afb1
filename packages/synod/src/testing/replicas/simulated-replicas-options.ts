import type { EngineName } from '../../assembly/names/index.ts'
import type { EffectOf, Machine, StorageMachine } from '../../machine/index.ts'
import type { BuildArchiver } from '../../replicate/archive/archiver.ts'
import type { WriteBackup } from '../../replicate/backup/live-backup.ts'
import type { Perform } from '../../replicate/leader/effects.ts'
import type { SystemLimits } from '../../machine/index.ts'

/** In simulated milliseconds. */
export interface SimulatedTimeouts {
  /** How long a call waits for a quorum, as with the option `timeout` of `replicate`. */
  readonly call: number
  /** How long a member waits for one proposal, before its replica may make another. */
  readonly proposal: number
}

/**
 * The state machine and the cluster that `SimulatedReplicas` runs. `Piece` is the type of the values into which the
 * machine's `snapshot` splits its state. An `Effect` is an action on the outside world that a command requests.
 */
export interface SimulatedReplicasOptions<State, Command, Result, Piece, Effect = never> {
  /** The state machine to test. It may be of any kind that `replicate` accepts. */
  readonly machine: Machine<State, Command, Result, Piece> | StorageMachine<State, Command, Result, Effect>
  /** The machine with which the members start, until `upgrade` or `deploy` gives them `machine`. */
  readonly upgradeFrom?: Machine<unknown, never, unknown> | StorageMachine<unknown, never, unknown, unknown>
  /** Performs the state machine's effects, as in `replicate`. */
  readonly perform?: Perform<EffectOf<Result> | NoInfer<Effect>>
  /** How long a call of `perform` may take, in simulated milliseconds. */
  readonly effectTimeout?: number
  /** How long a command may take with `execution: 'leader'`, in simulated milliseconds. */
  readonly commandTimeLimit?: number
  /** How long idempotency keys are remembered, in simulated milliseconds. */
  readonly keyRetention?: number
  /** The consensus engine. Default: `raft`. */
  readonly engine?: EngineName
  /** The members' names. Default: a, b and c. PBFT needs at least four. */
  readonly members?: readonly string[]
  /** Set this to false to disable random crashes and partitions. Default: true. */
  readonly disturbances?: boolean
  /** @internal The members that start with the option `holdUpgrade`, which keeps a Synod upgrade reversible. */
  readonly holding?: ReadonlySet<string>
  /** @internal The limits on the idempotency keys, clients, timers and events that the replicated state keeps. */
  readonly limits?: SystemLimits
  /** @internal Whether members take snapshots and discard their log as rarely as in production. */
  readonly keepsLog?: boolean
  /** @internal The size of the chunks in which snapshots are sent, unless `keepsLog` is set. */
  readonly snapshotChunkBytes?: number
  /** @internal Stores the backups that the scenario takes. */
  readonly writeBackup?: WriteBackup
  /** @internal Builds each member's archiver. */
  readonly archive?: BuildArchiver | undefined
  /** @internal Is told of each random fault, and of each warning or error that a replica or its member logs. */
  readonly observer?: {
    readonly disturbed: (member: string, fault: string) => void
    readonly warned: (member: string, message: string) => void
  }
}

/** Adds the options that only Synod's own campaigns have. */
export interface CampaignReplicasOptions<
  State,
  Command,
  Result,
  Piece,
  Effect = never,
> extends SimulatedReplicasOptions<State, Command, Result, Piece, Effect> {
  /** Replaces the usual timeouts. */
  readonly timeouts?: SimulatedTimeouts
  /** The members' data directories at the start, by member and by file name, and their cluster's ID. */
  readonly directories?:
    | { readonly cluster: string; readonly files: ReadonlyMap<string, ReadonlyMap<string, Uint8Array>> }
    | undefined
}
