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
 * A log engine under test, with its invariants and coverage goals (`situations`). Raft, Multi-Paxos and PBFT each
 * provide one, and `StoreRun` simulates it.
 */
export interface TestedEngine<Message, Durable, Node extends MayRepair> {
  readonly engine: Engine<Message, Durable>
  readonly invariants: readonly Invariant<Node>[]
  readonly situations: readonly Situation<Node>[]
  /** Additional coverage goals for runs with membership changes. */
  readonly membershipSituations: readonly Situation<Node>[]
  /** The Byzantine members. Nothing is promised about them, or to their clients. */
  readonly liars?: readonly NodeId[]
  /** The voters whose quorum confirms a read at this node. Default: those of the membership in force. */
  electorate?(node: Node): Electorate
  /** How many commands the engine can decide with one sync, if the plan's settings limit that. */
  commandsPerSync?(settings: unknown): number
  /** Creates the observer for one member, with the plan's settings. */
  observe(id: NodeId, settings: unknown): ObservedEngine<Message, Durable, Node>
}

/** One member's engine as the invariants see it, across restarts. */
export interface ObservedEngine<Message, Durable, Node> {
  readonly node: Node
  readonly incarnation: number
  /** The number of records that it has persisted, in all incarnations. */
  readonly persisted: number
  /** The memberships that it knows, and how many of them are decided. */
  readonly known: KnownMemberships
  /** Describes the requests that it has outstanding, for violation messages. */
  readonly asks: string
  /** Whether anything that invariants and coverage goals read has changed since the last call. */
  changed(): boolean
  /** Creates the engine for a new incarnation. `count` returns how many of its records are durable. */
  engine(env: MemberEnvironment<Message, Durable>, count: () => number): LogEngine<unknown, Message, Durable>
}

/** A plan's member settings, which are the same for all engines. */
export interface StoreSettings {
  readonly member: Partial<MemberOptions>
  /**
   * Whether the initial membership includes the members' disk IDs. Otherwise each member first writes its disk ID to
   * the log, as in a cluster created by `synod start`.
   */
  readonly disksNamed?: boolean
  /** Adds clients that watch keys, renew leases and compete for a lock. Default: false. */
  readonly watchesAndLocks?: boolean
  /** The members' leader priorities, by ID. Default: 0 for each. */
  readonly leaderPriorities?: Readonly<Record<NodeId, number>>
}
