import type { Milliseconds, NodeId } from '../core/index.ts'
import type { OutcomeCounts } from './clients.ts'
import type { Figure } from './subject-run.ts'
import type { Trace } from './trace.ts'
import type { Deviation } from './virtual/virtual-link.ts'

// What `simulate` returns. The _subject_ is the system under test, and the _plan_ lists a run's operations and faults.
//
// After the faults comes the _liveness check_: a quorum of the nodes, the _core_, is healed and must make progress.
// Some plans then add an _outage_, in which a minority of the nodes has lasting faults.

/** A failed invariant or check. */
export interface Violation {
  /** The name of the invariant or check. */
  readonly invariant: string
  readonly message: string
  /** The simulated time, in milliseconds. */
  readonly at: Milliseconds
  /** The number of events up to the violation. */
  readonly event: number
}

/** The result of a run. */
export interface Outcome {
  /** The first violation, or undefined if the run passed. */
  readonly violation: Violation | undefined
  /** The exception that caused the violation, if one did. Its stack trace shows where it was thrown. */
  readonly exception?: Error
  /** Whether the run reached its end and the final checks were run. */
  readonly judged: boolean
  /** The hash of all events. Identical runs have the same hash. */
  readonly trace: Trace
  /** The simulated time, in milliseconds. */
  readonly simulated: Milliseconds
  /** The number of client operations with each outcome. */
  readonly answers: OutcomeCounts
  /** The number of admin operations with each outcome. */
  readonly errands: OutcomeCounts
  /** The names of the coverage goals that were reached. A goal is a situation that at least some runs should get into. */
  readonly reached: readonly string[]
  /** How often each type of fault took effect, and how often each type of admin operation succeeded. */
  readonly fired: ReadonlyMap<string, number>
  /** The planned types of faults and admin operations that never took effect. */
  readonly silent: readonly string[]
  /**
   * Whether a fault took effect while the protocol had work in progress. If not, the run has tested little. Not set if
   * the plan has no faults, or if the subject does not measure this.
   */
  readonly faultsOverlapped?: boolean
  /** The individual messages that were lost, duplicated or corrupted. */
  readonly deviations: readonly Deviation[]
  /**
   * The liveness check's core, and how many milliseconds it took to make progress. Undefined if the check did not pass
   * or did not run.
   */
  readonly progress: { readonly core: readonly NodeId[]; readonly took: Milliseconds } | undefined
  /** The members that the plan's outage hit. Not set if there was no outage. */
  readonly minority?: readonly NodeId[]
  /** The subject's own measurements of the run. */
  readonly figures: readonly Figure[]
  /**
   * The invariants and other checks, by name. A value is true if the run has reached the situation that the check
   * examines, so that a bug would have made it fail.
   */
  readonly checks?: ReadonlyMap<string, boolean>
}
