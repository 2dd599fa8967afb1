import type { RandomState } from 'synod/internal/core'
import type { Operator } from './operator.ts'
import type { Machine } from './os/machine.ts'
import type { Call } from './timeline/timeline.ts'

// The types of faults that a simulation can inject, and the interface that each of them implements.

/**
 * A fault of a member or a process:
 *
 * - `crash`: the process is killed, and restarts when the fault ends.
 * - `power-failure`: like `crash`, but unsynced writes are lost, and connections are not closed.
 * - `shutdown`: the process gets SIGTERM. One of yours is killed after ten seconds, or at once if it has no handler.
 * - `pause`: no code runs, as in a long garbage collection pause. The clocks keep running.
 * - `clock-drift`: the clocks run up to 4% fast or slow.
 * - `partition`: packets are dropped in both directions.
 * - `drop-incoming`, `drop-outgoing`: packets are dropped in one direction.
 * - `firewall`: the connections that it opens carry nothing, but those that others open to it work.
 * - `slow-network`: packets are delayed by up to a second.
 * - `half-open`: existing connections carry nothing more, and neither end is told. An end notices only through TCP
 *   keepalive, or 15 minutes after a write. New connections work.
 * - `slow-reader`: each socket is read at 4 KiB per second.
 * - `full-disk`: no file can be created or grow.
 * - `hanging-disk`: disk operations do not complete.
 * - `lost-response`: a process's next write is applied, but the connection is reset before the response arrives.
 *
 * A correct program may assume that the following do not happen, so they are not among the default random faults:
 *
 * - `clock-jump`: the wall clock jumps ahead or back, stays skewed, and is corrected when the fault ends.
 * - `compaction`: a process, or the clients of a member, hear nothing from the cluster. When the fault ends, the
 *   history that they have missed is compacted, and their connections are reset.
 * - `replace-member`: a member is removed from the cluster. When the fault ends, a new one joins at its address.
 * - `restore`: a backup is taken from a member. When the fault ends, the whole cluster is restored from it, and the
 *   writes in between are lost.
 */
export type FaultType =
  | 'crash'
  | 'power-failure'
  | 'shutdown'
  | 'pause'
  | 'clock-drift'
  | 'partition'
  | 'drop-incoming'
  | 'drop-outgoing'
  | 'firewall'
  | 'slow-network'
  | 'half-open'
  | 'slow-reader'
  | 'full-disk'
  | 'hanging-disk'
  | 'lost-response'
  | 'clock-jump'
  | 'compaction'
  | 'replace-member'
  | 'restore'

/** One occurrence of a fault. */
export interface Fault {
  readonly type: FaultType
  readonly target: Machine
  /** Limits a network fault to the link with this machine. */
  readonly peer: Machine | undefined
  /** The size of a clock jump, in milliseconds. */
  readonly offset?: number | undefined
  /** The speed of a drifting clock, relative to a correct one. */
  readonly rate?: number
  /** The call at which a random fault is aimed. */
  readonly call?: Call
}

/**
 * Random faults are drawn from the run's seed, in three independent sequences:
 *
 * - `timed` faults begin at random times.
 * - `aimed` faults begin at some moment of a client's call.
 * - `extra` faults also begin at random times, but have the types that are off by default.
 */
export type Sequence = 'timed' | 'aimed' | 'extra'

/** What a fault gets when it begins. */
interface FaultContext {
  readonly random: RandomState
  /** Knows the members, and compacts, replaces and restores as a human operator would. */
  readonly operator: Operator
  /** Ends the fault before its duration is up. */
  readonly end: () => void
  /** Reports that the fault's effects have stopped. Only a fault whose effects outlast its end (`lingers`) calls it. */
  readonly markEffectsOver: () => void
}

/** How a type of fault works. `faultKinds` has one for each type, and the `FaultInjector` calls it. */
export interface FaultKind {
  readonly affects: 'process' | 'links' | 'disk' | 'cluster'
  /**
   * The sequence that draws this type. Default: `timed`. The `aimed` sequence also draws many types that belong to the
   * other two, so the value `aimed` means that no other sequence draws the type.
   */
  readonly sequence?: Sequence
  /** The number of members that the cluster must have for it. */
  readonly membersMin?: number
  /** If true, the timeline gets no line for the end of the fault. */
  readonly hidesEnd?: boolean
  /** If true, its effects go on for a while after it is ended. It calls `markEffectsOver` when they have stopped. */
  readonly lingers?: boolean
  /** Returns why the target cannot have this fault now, or undefined if it can. */
  obstacle?(target: Machine, operator: Operator): string | undefined
  /** Returns the fault with its random details, such as a clock's rate, filled in, so that the timeline shows them. */
  drawDetails?(fault: Fault, random: RandomState): Fault
  /** Begins the fault, and returns the function that ends it. */
  begin(fault: Fault, context: FaultContext): () => void
}

/** The network treats an infinite delay as the loss of the packet. */
export const dropped: number = Infinity
