import type { Engine, MemberWithLeases } from '../../assembly/index.ts'
import type { Electorate, Invariant, LogEngine, NodeId } from '../../core/index.ts'
import type { MemberOptions } from '../../member/index.ts'
import type { Situation } from '../../simulator/index.ts'
import type { StoreContext } from '../../store/index.ts'
import type { MayRepair } from './checks/durability-invariants.ts'
import type { MemberEnvironment } from './engine-observer.ts'
import type { KnownMemberships } from './store/decided-membership.ts'

/** The production member that runs the store in a simulation. */
export type StoreMember<Message, Durable> = MemberWithLeases<Message, Durable, StoreContext>

/**
 * Describes a log engine to `StoreRun`, which simulates a cluster that uses it. Raft, Multi-Paxos and PBFT each provide
 * such a description. `Message` is what the engine sends, `Durable` is a record that it writes to disk, and `Node` is
 * the view of one member that its invariants read. `MayRepair` is the part of that view that all engines have.
 *
 * A run follows a _plan_, which lists its faults and requests, and has randomly drawn `settings` for the engine.
 */
export interface TestedEngine<Message, Durable, Node extends MayRepair> {
  readonly engine: Engine<Message, Durable>
  readonly invariants: readonly Invariant<Node>[]
  /** The coverage goals: states that at least one of many runs must reach. */
  readonly situations: readonly Situation<Node>[]
  /** Additional coverage goals for runs with membership changes. */
  readonly membershipSituations: readonly Situation<Node>[]
  /** The Byzantine members. Nothing is promised about them, or to their clients. */
  readonly liars?: readonly NodeId[]
  /** The voters whose quorum confirms a read at this node. Default: those of the node's current membership. */
  electorate?(node: Node): Electorate
  /** How many commands the engine can decide with one sync, if the plan's settings limit that. */
  commandsPerSync?(settings: unknown): number
  /** How many commands a member under repair must propose, one after another, even if it lacks nothing. Default: 0. */
  commandsPerRepair?(settings: unknown): number
  /** Whether the message is a report for a repair. It carries no ID, so it must reach only the process that asked. */
  isRepairReport?(message: Message): boolean
  /** Whether these connected members are in the state in which the manual says that even a quorum elects no leader. */
  isElectionBlocked?(group: readonly Node[]): boolean
  /** Creates the observer for one member, with the plan's settings. */
  observe(id: NodeId, settings: unknown): ObservedEngine<Message, Durable, Node>
}

/** Follows one member's engine across restarts. The time from one start to the next is an _incarnation_. */
export interface ObservedEngine<Message, Durable, Node> {
  /** The view that invariants receive. */
  readonly node: Node
  /** The number of times that the engine has started. */
  readonly incarnation: number
  /** The number of records that the engine has persisted, in all incarnations. */
  readonly persisted: number
  /** The memberships in the engine's log, and its commit index, which shows which of them are decided. */
  readonly known: KnownMemberships
  /** Describes the responses that the engine is waiting for. It is appended to the report of a liveness violation. */
  readonly asks: string
  /** Whether anything that invariants and coverage goals read has changed since the last call. */
  changed(): boolean
  /** Creates the engine for a new incarnation. `durableCount` returns how many of its records are durable. */
  engine(env: MemberEnvironment<Message, Durable>, durableCount: () => number): LogEngine<unknown, Message, Durable>
}

/** The settings of a simulated run that every engine has. */
export interface StoreSettings {
  readonly member: Partial<MemberOptions>
  /**
   * Whether the initial membership includes the members' disk IDs. Otherwise each member first writes its disk ID to
   * the log, as in a cluster created by `synod start`.
   */
  readonly disksNamed?: boolean
  /** Adds clients that watch keys, renew leases and compete for a lock. Default: false. */
  readonly watchesAndLocks?: boolean
  /** Pads the clients' values to sizes of up to this many bytes. Default: no padding. */
  readonly valueBytesMax?: number
  /** The members' leader priorities, by ID. Default: 0 for each. */
  readonly leaderPriorities?: Readonly<Record<NodeId, number>>
}
