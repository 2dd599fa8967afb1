import type { Milliseconds, NodeId } from '../../core/index.ts'
import type { Bottleneck } from './bottlenecks.ts'
import type { Duration } from './draws.ts'
import type { Fault, LastingFault, Restore, Slowdown } from './faults.ts'
import type { Strike } from './strikes.ts'
import type { Deviation } from '../virtual/virtual-link.ts'

/** A value that can be written as JSON. */
export type Json = null | boolean | number | string | readonly Json[] | { readonly [name: string]: Json }

/** A client operation in a plan. A client has one operation in flight at a time, so it may be sent later than `at`. */
export interface ClientOperation {
  readonly at: Milliseconds
  readonly client: string
  /** The node that receives the operation. */
  readonly node: NodeId
  /** A JSON value that the subject understands. */
  readonly operation: unknown
}

/** An admin operation in a plan, such as a membership change or a leadership transfer. It is submitted only once. */
export interface AdminOperation {
  readonly at: Milliseconds
  /** The first of these that is up gets the operation. */
  readonly nodes: readonly NodeId[]
  /** @internal If true, the operation is only ready from `at` on, and a strike's `admin` step submits it. */
  readonly awaitsStrike?: boolean
  /** A name chosen by the subject, under which successful operations are counted. */
  readonly type: string
  /** New machines with empty disks. Each starts `after` milliseconds later, or never if that is null. */
  readonly newcomers: readonly { readonly id: NodeId; readonly after: Milliseconds | null }[]
  /** A JSON value that the subject understands. */
  readonly operation: unknown
}

/** The contests with `count` consecutive seeds. A contest is a short run of bare engines. */
export interface ContestRange {
  readonly first: number
  readonly count: number
}

/**
 * A whole simulated run as JSON data. It lists all operations and faults, and everything else derives from `seed`, with
 * a separate random stream for each purpose. A run can therefore be replayed, or shrunk by editing its plan. `drawPlan`
 * generates a plan for a subject, which is the system under test, and `simulate` runs it.
 */
export interface Plan {
  /** The subject's name. */
  readonly protocol: string
  readonly seed: number
  readonly nodes: readonly NodeId[]
  /** The subject's settings for this run, such as timeouts and sizes, as a JSON value. */
  readonly settings: unknown
  /** The time that a message takes. */
  readonly latency: Duration
  /** The time that a disk operation other than a sync takes. */
  readonly diskTime: Duration
  /** The time that a disk sync takes. */
  readonly syncTime: Duration
  /** The links, disks and state machines that are slower than the times above. Default: none. */
  readonly bottlenecks?: readonly Bottleneck[]
  /**
   * @internal Whether the simulator itself must lose no message. A described protocol then starts only once its nodes
   * are connected, and the liveness check cuts no link. Default: false.
   */
  readonly reliableLinks?: boolean
  /** The initial reading of each node's clock, in milliseconds. */
  readonly skew: Readonly<Record<NodeId, Milliseconds>>
  readonly operations: readonly ClientOperation[]
  readonly faults: readonly Fault[]
  /** @internal Scripted faults that wait for an event, such as "crash the next leader at once". Default: none. */
  readonly strikes?: readonly Strike[]
  /** The admin operations. */
  readonly errands: readonly AdminOperation[]
  /** Individual messages that are lost, late, duplicated or corrupted. */
  readonly deviations: readonly Deviation[]
  /** How long faults and clients are active, in milliseconds. */
  readonly duration: Milliseconds
  /**
   * The liveness timeout. After `duration`, a quorum of nodes (the core) is healed, and must make progress within this
   * many milliseconds. With 0, only safety is checked.
   */
  readonly patience: Milliseconds
  /**
   * Lasting faults, each for a different member. They are injected after the liveness check has passed and the cluster
   * has healed. Only a minority of the members is hit, and any further faults in the list are ignored. The majority
   * must keep making progress.
   */
  readonly outage?: readonly LastingFault[]
  /** Slow disks for all nodes, after the liveness check and any outage. The cluster must keep serving. */
  readonly slowdown?: Slowdown | undefined
  /** @internal Losses of records on most voters, each on a separate cluster after the final checks. Default: none. */
  readonly restores?: readonly Restore[]
  /** @internal Short runs of the bare engines, before everything else. Default: none. */
  readonly contests?: ContestRange | undefined
  /**
   * Set by `readArtefact` if the plan comes from a replay file of one of these older formats. The members then have the
   * default settings of the release that wrote the file, so that the run can be reproduced.
   */
  readonly fromVersion?: 2 | 3
}
