import { present, type Milliseconds } from '../../core/index.ts'
import type { Fault } from './faults.ts'
import type { Plan } from './plan.ts'
import { ShrinkTrials } from './shrink-trials.ts'
import type { Strike } from './strikes.ts'
import type { Outcome, Violation } from '../outcome.ts'
import { simulate } from '../run.ts'
import type { Subject } from '../subject.ts'
import type { SimulatedNode } from '../simulated-node.ts'
import {
  addedNodeIds,
  gapsLongestFirst,
  roundTimes,
  selectEvents,
  withEventsMovedEarlier,
  withoutNode,
} from './plan-edits.ts'

/** Options for `shrink`. */
export interface ShrinkOptions {
  /** Called with each smaller plan that still fails. */
  readonly progress?: (plan: Plan, runs: number) => void
  /** Called before each run. Return true to stop shrinking and keep the smallest plan so far. */
  readonly enough?: () => boolean
  /** Called after each event of each run. */
  readonly beat?: (() => void) | undefined
}

/** The smallest failing plan that `shrink` found, with its outcome. */
export interface Shrunk {
  readonly plan: Plan
  readonly outcome: Outcome & { readonly violation: Violation }
  readonly runs: number
  /** Whether `enough` stopped the shrinking, so that a smaller plan may also fail. */
  readonly stoppedEarly: boolean
}

/**
 * Returns the number of operations, faults, strikes, deviations and bottlenecks in a plan, which `shrink` minimizes.
 */
export function sizeOf(plan: Plan): number {
  return lists.reduce((size, name) => size + (plan[name]?.length ?? 0), 0)
}

/**
 * Makes a failing plan as small as it can while the same invariant still fails. Returns undefined if the original plan
 * does not violate `invariant`.
 *
 * A plan lists what happens in a run:
 *
 * - `operations` are the clients' requests, and `errands` are the admin operations.
 * - `faults` happen at fixed times. `strikes` are faults that wait for a trigger, as in "crash the next leader".
 * - `deviations` are single messages that are lost, late, duplicated or corrupted.
 * - `bottlenecks` are links, disks and state machines that are slower than the rest.
 *
 * Shrinking removes, in this order:
 *
 * - everything after the failure;
 * - whole types of faults and bottlenecks, clients and nodes;
 * - single items of those lists, by delta debugging (Zeller and Hildebrandt 2002). The schedule is derived again for
 *   each attempt, as in DEMi (NSDI 2016).
 *
 * It also replaces random message faults with a short list of deviations, and rounds times.
 */
export function shrink<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  plan: Plan,
  invariant: string,
  options: ShrinkOptions = {},
): Shrunk | undefined {
  // `unjudged: false` includes the final checks, such as linearizability, because the violation may be in one of them.
  const outcome = simulate(subject, plan, { unjudged: false, beat: options.beat })
  const { violation } = outcome
  if (violation?.invariant !== invariant) return undefined

  const original = { plan, outcome: { ...outcome, violation }, runs: 1 }
  options.progress?.(plan, original.runs)

  const trials = new ShrinkTrials(subject, original, options)
  new Shrinker(trials).shrink()
  return { ...trials.best, stoppedEarly: trials.stoppedEarly }
}

/** The lists of a plan from which single events may be removed. */
const lists = ['operations', 'faults', 'strikes', 'errands', 'deviations', 'bottlenecks'] as const
/** The lists whose events have a time. */
const timedLists = ['operations', 'faults', 'strikes', 'errands'] as const

/** The most gaps between planned events that one call of `shortenGaps` tries to shorten. */
const gapsTriedMax = 20

/**
 * Proposes ever smaller plans. Each step changes the best plan so far, and passes the result to `trials`, which makes
 * it the new best plan if it still fails.
 */
class Shrinker<Simulated extends SimulatedNode, Node> {
  private readonly trials: ShrinkTrials<Simulated, Node>

  constructor(trials: ShrinkTrials<Simulated, Node>) {
    this.trials = trials
  }

  shrink(): void {
    // The contests are independent of the rest of the plan, so only one of the two is to blame.
    const failsWithoutContests = this.plan.contests === undefined || this.tryChange({ contests: undefined })
    if (!failsWithoutContests) {
      this.keepOneContest()
      return
    }

    this.removeAfterFailure()
    this.removeEvents()
    this.removeJitter()
    // Without jitter, more events may have become removable.
    this.removeEvents()
    this.roundEventTimes()
  }

  /** Removes everything but the contest that fails, which it finds by bisection. */
  private keepOneContest(): void {
    const noEvents = selectEvents(this.plan, () => false)
    const noPhases = { outage: [], slowdown: undefined, restores: [] }
    this.tryChange({ ...noEvents, ...noPhases, bottlenecks: [], duration: 1, patience: 0 })

    for (let range = this.plan.contests; range !== undefined && range.count > 1; range = this.plan.contests) {
      const { first, count } = range
      const half = Math.ceil(count / 2)
      const isHalved =
        this.tryChange({ contests: { first, count: half } }) ||
        this.tryChange({ contests: { first: first + half, count: count - half } })
      if (!isHalved) return
    }
  }

  /** Repeats all kinds of removal until a whole round has removed nothing. */
  private removeEvents(): void {
    let sizeBefore = Infinity
    while (this.size < sizeBefore && !this.shouldStop()) {
      sizeBefore = this.size
      this.removeWholeTypes()
      this.removeClients()
      this.removeNodes()

      // Try to remove halves, then quarters, and so on. Each size is tried on all lists before the next, because the
      // large removals make every later run cheaper. The last division is the first that reaches single events: with 10
      // events left, `parts` is 2, 4, 8 and 16.
      for (let parts = 2; parts / 2 < this.size && !this.shouldStop(); parts *= 2) {
        this.removeTimeRanges(parts)
        for (const name of lists) this.removeListParts(name, parts)
        // After the eighths, the largest removals are done. Turn the random message faults into a list of deviations
        // now, so that the smaller removals can thin it out.
        if (parts === 8) this.replaceRandomFaults()
      }

      this.replaceRandomFaults()
      this.removeStrikeSteps()
      this.shortenGaps()
      this.removeAfterFailure()
    }
  }

  private get size(): number {
    return sizeOf(this.plan)
  }

  /** The best plan so far. Every successful trial replaces it. */
  private get plan(): Plan {
    return this.trials.best.plan
  }

  private shouldStop(): boolean {
    return this.trials.shouldStop()
  }

  /** Returns whether the best plan still fails with this change, which is then kept. */
  private tryChange(change: Partial<Plan>): boolean {
    return this.trials.tryPlan({ ...this.plan, ...change })
  }

  /** Removes everything after the failure. */
  private removeAfterFailure(): void {
    const { trials } = this
    const failedAt = trials.best.outcome.violation.at
    if (failedAt < this.plan.duration) {
      this.tryEndingAt(failedAt)
      return
    }

    // The failure came after the planned events, in the liveness check or in a final check. The liveness check reports
    // the invariant `progress`. For any other invariant, try to skip that check, which `patience: 0` does.
    if (trials.invariant === 'progress') return
    this.tryChange({ patience: 0 })

    // A final check, such as linearizability, does not say when the run went wrong. So as long as the run gets as far
    // as the final checks (it is `judged`), halve it, down to the subject's time scale, `pace`.
    while (trials.best.outcome.judged && this.plan.duration > trials.subject.pace) {
      const stillFails = this.tryEndingAt(this.plan.duration / 2)
      if (!stillFails) return
    }
  }

  /** Tries to end the plan at this time, and to skip the liveness check. Returns whether the plan still fails. */
  private tryEndingAt(end: Milliseconds): boolean {
    return this.tryChange({ duration: Math.ceil(end), patience: 0, ...selectEvents(this.plan, ({ at }) => at <= end) })
  }

  /**
   * Removes all bottlenecks, faults or admin operations of one type at a time. It also tries without the phases
   * that may end a run: the `slowdown` of all disks, each lasting fault of the `outage`, and each of the `restores`.
   */
  private removeWholeTypes(): void {
    for (const kind of new Set(this.plan.bottlenecks?.map(({ type }) => type))) {
      this.tryChange({ bottlenecks: (this.plan.bottlenecks ?? []).filter(({ type }) => type !== kind) })
    }
    if (this.plan.slowdown !== undefined) this.tryChange({ slowdown: undefined })
    for (const restore of this.plan.restores ?? [])
      this.tryChange({ restores: (this.plan.restores ?? []).filter((other) => other !== restore) })
    for (const fault of this.plan.outage ?? []) {
      this.tryChange({ outage: (this.plan.outage ?? []).filter((other) => other !== fault) })
    }
    for (const kind of new Set(this.plan.faults.map(({ type }) => type))) {
      this.tryChange({ faults: this.plan.faults.filter(({ type }) => type !== kind) })
    }
    for (const kind of new Set(this.plan.errands.map(({ type }) => type))) {
      this.tryChange({ errands: this.plan.errands.filter(({ type }) => type !== kind) })
    }
  }

  private removeClients(): void {
    for (const client of new Set(this.plan.operations.map((operation) => operation.client))) {
      this.tryChange({ operations: this.plan.operations.filter((operation) => operation.client !== client) })
    }
  }

  private removeNodes(): void {
    const { nodes } = this.plan
    for (const removed of addedNodeIds(this.plan).toReversed()) this.trials.tryPlan(withoutNode(this.plan, removed))
    for (const removed of nodes.toReversed()) {
      if (this.plan.nodes.length === 1) return
      this.trials.tryPlan(withoutNode(this.plan, removed))
    }
  }

  /** Divides the run into `parts` time ranges, and tries to remove all planned events of each. */
  private removeTimeRanges(parts: number): void {
    const length = this.plan.duration / parts
    for (let part = 0; part < parts && !this.shouldStop(); part++) {
      const from = part * length
      const to = (part + 1) * length
      const kept = selectEvents(this.plan, ({ at }) => at < from || at >= to)
      const isSmaller = timedLists.some((name) => (kept[name]?.length ?? 0) < (this.plan[name]?.length ?? 0))
      if (isSmaller) this.tryChange(kept)
    }
  }

  /** Delta debugging: removes each of `parts` parts of one list in turn. */
  private removeListParts(name: (typeof lists)[number], parts: number): void {
    // Each successful removal replaces the plan, so the list is looked up again every time.
    const currentList = (): readonly unknown[] => this.plan[name] ?? []
    const partLength = Math.ceil(currentList().length / parts)
    if (partLength === 0) return

    // Start from the end, because late events are the least likely to matter.
    let end = currentList().length
    while (end > 0 && !this.shouldStop()) {
      const start = Math.max(0, end - partLength)
      this.tryChange({ [name]: currentList().toSpliced(start, end - start) })
      end = Math.min(end - partLength, currentList().length)
    }
  }

  /** Removes single steps from the strikes, the last first. */
  private removeStrikeSteps(): void {
    const allSteps = (this.plan.strikes ?? []).flatMap(({ steps }) => steps)
    for (const step of allSteps.toReversed()) {
      const without = (strike: Strike): Strike => ({ ...strike, steps: strike.steps.filter((other) => other !== step) })
      this.tryChange({ strikes: (this.plan.strikes ?? []).map(without) })
    }
  }

  /**
   * Shortens long gaps between planned events. A gap is long if it lasts four times the subject's time scale, `pace`.
   */
  private shortenGaps(): void {
    const { pace } = this.trials.subject
    // Try the longest gap first, then the second longest of the resulting plan, and so on. This way, a gap that cannot
    // be shortened is not tried again.
    for (let rank = 0; rank < gapsTriedMax && !this.shouldStop(); rank++) {
      const gap = gapsLongestFirst(this.plan)[rank]
      if (gap === undefined || gap.length < 4 * pace) return

      // The gap becomes two paces long.
      const by = Math.floor(gap.length - 2 * pace)
      this.trials.tryPlan(withEventsMovedEarlier(this.plan, { after: gap.from, by }))
    }
  }

  /**
   * Replaces random message faults, such as "lose 20 % of the messages", with the single deviations that they caused in
   * the best run, such as "lose message 7 from a to b". Then removes the deviations that are not needed.
   */
  private replaceRandomFaults(): void {
    const randomTypes = new Set<Fault['type']>(['loss', 'duplication', 'corruption'])
    const { faults } = this.plan
    if (!faults.some(({ type }) => randomTypes.has(type))) return

    const deviations = [...this.plan.deviations, ...this.trials.best.outcome.deviations]
    // Keep one deviation for each message.
    const byFrame = new Map(deviations.map((deviation) => [`${deviation.link} ${deviation.frame}`, deviation]))

    const before = this.trials.best
    const otherFaults = faults.filter(({ type }) => !randomTypes.has(type))
    if (!this.tryChange({ faults: otherFaults, deviations: [...byFrame.values()] })) return
    for (let parts = 2; parts / 2 < this.plan.deviations.length; parts *= 2) this.removeListParts('deviations', parts)

    // The replacement is undone if it has made the plan longer.
    if (this.size > sizeOf(before.plan)) this.trials.best = before
  }

  /** Removes clock skew and timing jitter, which makes the run easier to follow. */
  private removeJitter(): void {
    if (Object.keys(this.plan.skew).length > 0) this.tryChange({ skew: {} })
    this.tryChange({ latency: { kind: 'uniform', min: 1, max: 1 } })
    this.tryChange({ diskTime: { kind: 'uniform', min: 0.1, max: 0.1 } })
    this.tryChange({ syncTime: { kind: 'uniform', min: 1, max: 1 } })
  }

  /** Rounds times to tenths of a second if the run still fails. */
  private roundEventTimes(): void {
    for (const name of timedLists) {
      for (let i = 0; i < (this.plan[name]?.length ?? 0) && !this.shouldStop(); i++) {
        const events: readonly { at: Milliseconds }[] = this.plan[name] ?? []
        const event = present(events[i], 'rounding removes no event')
        const rounded = events.with(i, { ...event, ...roundTimes(event) })
        this.tryChange({ [name]: rounded.toSorted((a, b) => a.at - b.at) })
      }
    }
  }
}
