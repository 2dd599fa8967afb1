import type { Invariant, Milliseconds, NodeId, Ports } from '../core/index.ts'
import type { Service } from './phases/service.ts'
import type { StrikeTarget } from './strikes/strike-target.ts'
import type { SimulatedNode } from './simulated-node.ts'

// The interface through which the simulator drives one run of a system under test, which is called the subject.
//
// First, clients send operations while faults are injected, and the invariants are checked after every event. Then come
// the liveness check, in some runs an outage or a slowdown of all disks, and the final checks.
//
// In the type parameters, `Simulated` is the process on a simulated machine, and `Node` is the view of that process
// which invariants receive.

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

/** One run of a `Subject`. The simulator calls it to start nodes, submit operations and check the result. */
export interface SubjectRun<Simulated extends SimulatedNode, Node> {
  readonly invariants: readonly Invariant<Node>[]
  readonly situations: readonly Situation<Node>[]
  // A _strike_ is a script of faults that waits for events, such as "when a leader is elected, crash the leader".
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

  // The liveness check: after the faults have ended, a quorum of nodes, the _core_, is healed. It must then make
  // progress within the time that the run's plan allows (`patience`). A _bottleneck_ is not a fault, but a limit on the
  // speed of a link, a disk or a state machine that lasts for the whole run.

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
