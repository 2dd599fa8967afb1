import type { Outcome, Violation } from '../outcome.ts'
import { simulate } from '../run.ts'
import type { SimulatedNode } from '../simulated-node.ts'
import type { Subject } from '../subject.ts'
import { withoutOrphanedNodes } from './plan-edits.ts'
import type { Plan } from './plan.ts'
import { frailNodesOf } from './strikes.ts'

// A _plan_ is the script of one simulated run: its nodes, operations and faults. _Shrinking_ removes parts of a failing
// plan for as long as it still violates the same invariant. The `subject` is the system under test.

/** A plan that violates the invariant. */
export interface Failure {
  readonly plan: Plan
  readonly outcome: Outcome & { readonly violation: Violation }
  /** The number of runs that it took to find this plan. */
  readonly runs: number
}

/** The callbacks of `ShrinkOptions`. */
interface Callbacks {
  /** Called with each new best plan. */
  readonly progress?: (plan: Plan, runs: number) => void
  /** Asked before each run. Returns true to stop shrinking. */
  readonly enough?: () => boolean
  /** Called after each simulated event, so that the caller can detect a hang. */
  readonly beat?: (() => void) | undefined
}

/** The distance between the seeds with which one plan is tried. */
const seedStride = 1_000_003

/** Simulates the smaller plans that shrinking proposes, and keeps the latest one that still violates the invariant. */
export class ShrinkTrials<Simulated extends SimulatedNode, Node> {
  /** The smallest failing plan so far. */
  best: Failure
  /** Whether the caller's `enough` has asked to stop. */
  stoppedEarly = false
  readonly subject: Subject<Simulated, Node>
  /** The name of the invariant that a plan must violate. */
  readonly invariant: string
  private readonly callbacks: Callbacks
  private runs: number

  constructor(subject: Subject<Simulated, Node>, original: Failure, callbacks: Callbacks) {
    this.subject = subject
    this.best = original
    this.invariant = original.outcome.violation.invariant
    this.runs = original.runs
    this.callbacks = callbacks
  }

  shouldStop(): boolean {
    this.stoppedEarly ||= this.callbacks.enough?.() ?? false
    return this.stoppedEarly
  }

  /**
   * Returns whether this plan still violates the invariant. If so, it becomes the best plan.
   *
   * Removing an event changes the timing of the others, so a race may now go the other way although the bug is still
   * within reach. Short runs are cheap, and so are tried with a few more seeds.
   */
  tryPlan(smaller: Plan): boolean {
    // If the operation that added a node was removed, that node's events must go too.
    const plan = withoutOrphanedNodes(smaller, this.best.plan)
    // With fewer nodes, the same faulty nodes may exceed what the protocol tolerates. Such a failure would not be a
    // bug, so a change must not turn a survivable plan into one that is not.
    if (!this.isSurvivable(plan) && this.isSurvivable(this.best.plan)) return false

    // Contests do not depend on the plan's seed.
    const seeds = this.best.plan.contests === undefined ? seedsToTry(this.best.outcome.trace.count) : 1
    for (let attempt = 0; attempt < seeds; attempt++) {
      if (this.shouldStop()) return false
      const reseeded = attempt === 0 ? plan : { ...plan, seed: plan.seed + attempt * seedStride }
      if (this.runAndKeepIfFailing(reseeded)) return true
    }
    return false
  }

  /** Whether the subject tolerates the plan's settings, its crashes, and the number of disks that lose durable data. */
  private isSurvivable(plan: Plan): boolean {
    const { nodes } = plan
    // In a smaller cluster than it was written for, a protocol may stall without any bug, for example because a lone
    // node waits for votes.
    if (this.invariant === 'progress' && nodes.length < Math.min(...this.subject.sizes)) return false
    if (this.subject.tolerates?.(plan) === false) return false

    const cutBroadcasts = plan.faults.filter((fault) => fault.type === 'crash' && fault.messages !== undefined)
    if (cutBroadcasts.length > (this.subject.crashesMax?.(plan) ?? 0)) return false

    // A frail node is one whose disk loses durable data. `subject.frail` says how many a cluster of this size survives.
    return frailNodesOf(plan).length <= this.subject.frail(nodes.length)
  }

  private runAndKeepIfFailing(plan: Plan): boolean {
    this.runs++
    // A run is `judged` if it reaches the final checks. If the best run failed before them, they can be skipped.
    const unjudged = !this.best.outcome.judged
    const outcome = simulate(this.subject, plan, { unjudged, beat: this.callbacks.beat })

    const { violation } = outcome
    if (violation?.invariant !== this.invariant) return false
    this.best = { plan, outcome: { ...outcome, violation }, runs: this.runs }
    this.callbacks.progress?.(plan, this.runs)
    return true
  }
}

/** The fewer steps a run takes to simulate, the more seeds it is tried with. */
function seedsToTry(steps: number): number {
  if (steps < 3000) return 8
  return steps < 16_000 ? 4 : 1
}
