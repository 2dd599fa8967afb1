// The interfaces between the simulator and a system under test, which is called the subject.
//
// A `Subject` says what kinds of runs suit it. From that and a seed, the simulator generates a `Plan`, which lists the
// faults and operations of one run. To run the plan, it calls the subject's `play`, and gets a `SubjectRun`. A run has
// these phases:
//
// 1. Clients send operations while faults are injected. The invariants are checked after every event.
// 2. The liveness check: a quorum of nodes, the _core_, is healed and must make progress.
// 3. In some plans, an _outage_ (lasting faults at a minority of the nodes) or a _slowdown_ (all disks become slow).
//    The cluster must keep serving, which the simulator checks through a `Service`.
// 4. The final checks, such as linearizability.
//
// In the type parameters, `Simulated` is the process on a simulated machine, and `Node` is the view of that process
// which invariants receive.

import type { Invariant, Milliseconds, NodeId, Ports, RandomState } from '../core/index.ts'
import type { Fault, FaultType } from './plan/faults.ts'
import type { AdminOperation, Plan } from './plan/plan.ts'
import type { StrikeTarget } from './strikes/strike-target.ts'
import type { World } from './world.ts'
import type { SimulatedNode } from './simulated-node.ts'

/**
 * An operation's outcome as the client sees it: `ok` if it was applied, `rejected` if it certainly was not, and
 * `unknown` if it may have been.
 */
export type Answer = 'ok' | 'rejected' | 'unknown'

/** A coverage goal: a state that some runs should reach. If none does, the runs are not testing enough. */
export interface Situation<Node> {
  readonly name: string
  /**
   * Called once per run. The returned function is called after every event, with the node that handled it and all
   * nodes. It returns true when the goal is reached.
   */
  readonly watch: () => (node: Node, nodes: readonly Node[]) => boolean
}

/** A measurement from one run. `synod simulate` combines the samples of all runs. */
export interface Figure {
  /** The name of what was measured, including any random settings that affect the result. */
  readonly series: string
  readonly quantity: string
  readonly unit: string
  readonly values: readonly number[]
}

/** The system under test: a protocol, with its clients and its checks. `describeProtocol` creates one from a class. */
export interface Subject<Simulated extends SimulatedNode = SimulatedNode, Node = unknown> {
  readonly name: string
  /** The cluster sizes to choose from, each entry with equal probability. */
  readonly sizes: readonly number[]
  /** The time scale in milliseconds, close to the protocol's timeouts. Fault durations and latencies derive from it. */
  readonly pace: Milliseconds
  /** Whether the protocol uses a disk. If not, no power failures or disk faults are injected. */
  readonly durable: boolean
  /** Limits the faults to the types that the protocol tolerates. Default: all types. */
  readonly faults?: readonly FaultType[]
  /** Returns how many nodes in a cluster of this size may be _frail_: they lose synced data, or are lost for good. */
  readonly frail: (nodes: number) => number
  /**
   * Whether the protocol's work ends with one decision. If so, the first client operation is delayed until about when a
   * fault starts, because the work might otherwise be over before any fault. Default: false.
   */
  readonly decidesOnce?: boolean
  /** @internal Returns a plan's faults, adapted so that they coincide with the protocol's work. Default: unchanged. */
  readonly aimFaults?: (stream: RandomState, plan: Plan) => readonly Fault[]
  /**
   * `shrink` simplifies a failed plan, for example by removing nodes. It skips a simpler plan for which this returns
   * false, such as one with too few nodes left for its number of Byzantine ones.
   */
  readonly tolerates?: (plan: Plan) => boolean
  /** Generates the protocol's settings for a run. The result must be a JSON value, and is stored in the plan. */
  settings(stream: RandomState, nodes: readonly NodeId[]): unknown
  /** @deprecated Return these settings from `settings`. */
  withFastFailover?(settings: unknown): unknown
  /**
   * Whether the nodes are Synod's production members. If so, plans also have bottlenecks (permanently slow links, disks
   * and state machines), flapping links, truncated files and disks that revert to an older copy. Default: false.
   */
  readonly runsMembers?: boolean
  /** Generates one client operation, which must be a JSON value. */
  operation(stream: RandomState): unknown
  /** Generates admin operations. Without it, the membership never changes. */
  readonly administration?: Administration
  /**
   * Whether some plans end with an outage of a minority, or a slowdown of all disks. If true, `SubjectRun.service` is
   * required.
   */
  readonly outages?: boolean
  /**
   * @internal Returns true if this plan should get a slowdown for certain, instead of by chance. It is for a subject
   * whose plans only rarely have the settings that the slowdown's checks need.
   */
  needsSlowdown?(plan: Pick<Plan, 'settings' | 'errands'>): boolean
  /** @internal Whether some plans have strikes (scripted faults). If true, `SubjectRun.strikeTarget` is required. */
  readonly strikes?: boolean
  /** @internal Whether some plans have a partition that lasts for much of the run. Default: false. */
  readonly longPartitions?: boolean
  /** Begins one run of a plan, and returns its state and callbacks. `stage` offers the simulator's services. */
  play(plan: Plan, stage: RunContext<Simulated>): SubjectRun<Simulated, Node>
}

/** Generates and describes admin operations, such as membership changes and leadership transfers. */
export interface Administration {
  /** Generates admin operations at the given times. It may skip some of the times. */
  draw(stream: RandomState, times: readonly Milliseconds[], around: AdministrationContext): readonly AdminOperation[]
  /** Describes an operation for timelines. */
  describe(operation: unknown): string
}

/** The facts about a plan that an `Administration` needs to generate admin operations. */
export interface AdministrationContext {
  /** The initial members. */
  readonly nodes: readonly NodeId[]
  /**
   * Nodes with reliable disks that must not be removed. They make sure that the frail nodes, whose disks lose data, are
   * outnumbered in every membership.
   */
  readonly lasting: readonly NodeId[]
  /** @internal Whether the operations accompany strikes, which need them to take effect and to leave several voters. */
  readonly hasStrikes?: boolean
  /** The subject's time scale, in milliseconds. */
  readonly pace: Milliseconds
}

/** The simulator's services for one run of a subject. */
export interface RunContext<Simulated extends SimulatedNode> {
  readonly world: World<Simulated>
  readonly now: () => Milliseconds
  /** Reports a violation that no invariant checks. The run ends with the first violation. */
  violation(invariant: string, message: string): void
  /**
   * The run's checks by name. A check's value is true once it has been _in force_: the run has reached the situation
   * that the check examines, so a bug would have made it fail.
   */
  readonly checks?: Map<string, boolean>
  /** Call this regularly during long computations, so that the run is not mistaken for a hang. */
  beat(): void
}

/** A running cluster, as its clients and its monitoring see it during an outage or a slowdown. */
export interface Service {
  /** The voters that are running, undamaged and honest. */
  readonly members: readonly NodeId[]
  /** How many of them may fail while the others still form a quorum. */
  readonly spare: number
  /** The member that was the leader when this object was created. */
  readonly leader: NodeId | undefined
  /**
   * Submits a write at this member, and calls `done` once with the outcome. The subject chooses the size of the write,
   * which may be large enough to fill disks. `isSmall` asks for a small one.
   */
  write(id: NodeId, done: (isAcknowledged: boolean) => void, isSmall?: boolean): void
  /** The index of the last entry that this member has applied. */
  applied(id: NodeId): number
  /** Runs this member's health check. Called at intervals of the subject's `pace`. */
  checkHealth(id: NodeId): void
  /** The problem that this member's health check reports, apart from a missing leader. Undefined if it is healthy. */
  problem(id: NodeId): string | undefined
  /** Whether this member knows of a leader. */
  hasLeader(id: NodeId): boolean
  /** False if the plan's own limits or delays leave no room to slow the disks down further. The slowdown is skipped. */
  readonly hasTimeToSpare?: boolean
  /**
   * Whether this member still follows the leader in the field `leader` above, and in the same term. Omit this function
   * if leadership may move without a fault, for example to a member with a higher priority.
   */
  readonly followsFirstLeader?: ((id: NodeId) => boolean) | undefined
}

/** One run of a `Subject`. The simulator calls it to start nodes, submit operations and check the result. */
export interface SubjectRun<Simulated extends SimulatedNode, Node> {
  readonly invariants: readonly Invariant<Node>[]
  readonly situations: readonly Situation<Node>[]
  /** @internal Tells strikes about the cluster's events and roles. Required if the plan has strikes. */
  readonly strikeTarget?: StrikeTarget | undefined
  /** Creates a node's process, at each start of the node. `ports` are its disk, network and clock. */
  member(id: NodeId, ports: Ports, diskId: string): Simulated
  /**
   * Returns the invariants' view of a node, or undefined if there is none yet. It must return the same object every
   * time.
   */
  node(id: NodeId): Node | undefined
  /**
   * Submits a client operation. Call `answer` at most once, with the outcome. Its optional `said` is the response as
   * text, which goes into the hash by which two runs are compared.
   */
  submit(id: NodeId, client: string, operation: unknown, answer: (how: Answer, said?: string) => void): void
  /**
   * Submits an admin operation to a node. Call `answer` at most once. Required if the subject has an `administration`.
   */
  administer?(id: NodeId, operation: unknown, answer: (how: Answer) => void): void
  /** Called when a client stops waiting, or its connection closes. */
  abandoned(client: string): void
  /**
   * An optimization, called after every event. Return false to skip the invariants and coverage goals, but only if
   * nothing that they read from this node has changed since its last event.
   */
  changed?(id: NodeId): boolean
  /**
   * A `revert` fault copies a node's disk, and later replaces the disk with that copy. This method is called when the
   * copy is made. It returns a function that tells whether the protocol can tolerate the replacement now, and the
   * fault waits until that function returns true. Default: the fault does not wait.
   */
  diskCopied?(id: NodeId): () => boolean
  /** Returns whether a node is allowed to halt with this code. Any other halt is a violation. */
  mayHalt(id: NodeId, code: string): boolean
  /**
   * Returns whether a fault took effect while the protocol had work in progress, or undefined if that is not known.
   * Called when the faults end.
   */
  faultsOverlapped?(): boolean | undefined

  // The liveness check: after the faults have ended, a quorum of nodes, the core, is healed and must make progress.

  /** Bottlenecks with a longer round trip are sped up to this one before the liveness check. Default: no limit. */
  readonly roundTripMax?: Milliseconds
  /** How long the run continues without any fault at its end, for properties that hold only then. Default: 0. */
  readonly calmTime?: Milliseconds
  /** Chooses the core: a quorum that must make progress once it is healed. Returns undefined if there is none. */
  core(candidates: readonly NodeId[]): readonly NodeId[] | undefined
  /** Returns whether the other nodes are cut off from the core, instead of being badly connected. Default: false. */
  isolatesCore?(): boolean
  /** Returns whether a node is working, and so can be in the core. */
  takesPart(id: NodeId): boolean
  /**
   * Returns whether the plan itself has removed this node for the rest of the run, so that its absence is not an error.
   */
  mayBeMissing(id: NodeId): boolean
  /** Extra milliseconds, beyond the plan's `patience`, for core nodes that must catch up. Default: 0. */
  catchUpTime?(core: readonly NodeId[]): Milliseconds
  /** Returns whether the core has made progress and its nodes agree. Called repeatedly, and may submit operations. */
  settled(core: readonly NodeId[]): boolean
  /** Describes in one line what a node is waiting for. Used in the message of a liveness violation. */
  waitsFor(id: NodeId): string
  /** Returns the current cluster for the outage check, or undefined while its membership may still change. */
  service?(): Service | undefined

  /** Returns the run's measurements. Called at the end of the run. */
  figures?(): readonly Figure[]
  /** Runs the final checks, such as linearizability. Report failures with `RunContext.violation`. */
  judge(): void
}
