// How a system under test, which is called the subject, describes itself to the simulator.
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
// 5. In some plans, _restores_, in each of which a separate cluster recovers from a loss of records on most voters.
//
// Before all that, a plan may have _contests_: short runs of the protocol's bare engines.
//
// In the type parameters, `Simulated` is the process on a simulated machine, and `Node` is the view of that process
// which invariants receive.

import type { Milliseconds, NodeId, RandomState } from '../core/index.ts'
import type { Contests } from './phases/contests.ts'
import type { RestoreContext } from './phases/restore.ts'
import type { Fault, FaultType } from './plan/faults.ts'
import type { AdminOperation, Plan } from './plan/plan.ts'
import type { ThemeName } from './plan/themes.ts'
import type { World } from './world.ts'
import type { SimulatedNode } from './simulated-node.ts'
import type { SubjectRun } from './subject-run.ts'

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
  /** @internal Whether the protocol assumes that no message is lost. See `Plan.reliableLinks`. Default: false. */
  readonly reliableLinks?: boolean
  /** @internal Returns how many of a plan's nodes may crash in the middle of a broadcast. Default: none. */
  readonly crashesMax?: (plan: Plan) => number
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
  /** @internal Runs and checks a restore. Without it, no plan has one. */
  runRestore?(context: RestoreContext): void
  /** @internal Short runs of the bare engines, with which the plans of `synod simulate` begin. */
  readonly contests?: Contests
  /**
   * @internal Returns a short, dense plan that `synod simulate` runs for this seed in place of the ordinary one, or
   * undefined if the seed keeps its ordinary plan.
   */
  drawDrill?(seed: number): Plan | undefined
  /** @internal Whether some plans have strikes (scripted faults). If true, `SubjectRun.strikeTarget` is required. */
  readonly strikes?: boolean
  /** @internal Adapts drawn settings to a plan's theme. Without it, no plan has a theme. It requires `strikes`. */
  settingsForTheme?(theme: ThemeName, settings: unknown, stream: RandomState): unknown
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
  /** @internal Whether the operations accompany strikes, which need them to take effect. */
  readonly hasStrikes?: boolean
  /** @internal The times whose operations a strike will ask for. See `AdminOperation.awaitsStrike`. */
  readonly timesOfStrikes?: readonly Milliseconds[]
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
