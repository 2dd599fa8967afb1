import type { Plan } from 'synod/internal/simulator'
import { CheckCounts } from './check-counts.ts'
import { Figures } from './figures.ts'
import { isObject } from '../files/json-shape.ts'
import type { Result } from '../tasks.ts'

const hourMs = 3_600_000

/** How often a fault was planned, and how often it took effect. */
export interface FaultCount {
  /** The number of runs whose plan had the fault, or in which it happened. */
  runs: number
  /** How often it took effect in all runs together. */
  fired: number
  /** The number of passed runs whose plan had the fault, but in which it never took effect. */
  silentRuns: number
}

/**
 * The running totals of a campaign of `synod simulate`, from which the progress line and the reports are printed.
 *
 * A campaign runs many seeds. Each seed generates a plan of faults, client operations and admin operations.
 * A run also has coverage goals: things that should happen in at least some runs, such as an election.
 */
export class Coverage {
  /** The clients' operations, counted by outcome. */
  readonly operations: Result['answers'] = { ok: 0, rejected: 0, unknown: 0, unsent: 0 }
  /** The admin operations, counted by outcome. */
  readonly adminOperations: Result['errands'] = { ok: 0, rejected: 0, unknown: 0, unsent: 0 }
  /** Counts by fault type and by admin operation type. An admin operation takes effect when it succeeds. */
  readonly faults: Map<string, FaultCount> = new Map()
  /** The number of runs that reached each coverage goal, including goals that none reached. */
  readonly runsByGoal: Map<string, number> = new Map()
  /** For each run with a liveness check, how many milliseconds the nodes took to make progress after the faults. */
  readonly recoveryTimes: number[] = []
  /**
   * Faults test little if they all miss the time during which the protocol works. `measured` counts the runs that
   * checked for this, and `overlapped` those of them in which a fault did hit that time.
   */
  readonly overlap: { measured: number; overlapped: number } = { measured: 0, overlapped: 0 }
  /** The protocol's own measurements, such as a failure detector's detection time. */
  readonly figures: Figures = new Figures()
  /** For each check, the number of runs in which it could have failed. */
  readonly checks: CheckCounts = new CheckCounts()
  /** The numbers of nodes with which runs have started. */
  readonly clusterSizes: Set<number> = new Set()
  /** The number of runs in which some nodes were allowed to lie. */
  byzantineRuns = 0
  /** The number of finished runs. */
  seeds = 0
  /** The number of short runs that followed them. The other totals cover a short run only if it has failed. */
  shortRuns = 0
  /** The number of simulated events in all runs. */
  events = 0
  /** How often a fault of any type took effect. */
  faultsFired = 0

  private highestSeed: number | undefined
  private lastResult: Result | undefined
  /** The simulated time of all runs, in milliseconds. */
  private simulatedMs = 0
  /** The start time of each run in progress, by its seed, oldest first. */
  private readonly startedAt = new Map<number, number>()
  private readonly clock: () => number
  private readonly createdAt: number

  /** `clock` returns the real time in milliseconds. */
  constructor(clock: () => number) {
    this.clock = clock
    this.createdAt = clock()
  }

  /** Notes that a seed's run has started. */
  begin(seed: number): void {
    this.startedAt.set(seed, this.clock())
  }

  /** Notes that a seed's run crashed its thread. */
  died(seed: number): void {
    this.startedAt.delete(seed)
  }

  /** Adds the result of a finished run. */
  add(seed: number, result: Result): void {
    this.startedAt.delete(seed)
    this.seeds++
    this.shortRuns += result.shortRuns ?? 0
    this.lastResult = result
    this.highestSeed = Math.max(seed, this.highestSeed ?? seed)

    this.simulatedMs += result.simulated
    this.events += result.events
    this.clusterSizes.add(result.plan.nodes.length)
    if (hasByzantineNodes(result.plan)) this.byzantineRuns++

    // A result calls the clients' operations `answers`, and the admin operations `errands`.
    for (const outcome of ['ok', 'rejected', 'unknown', 'unsent'] as const) {
      this.operations[outcome] += result.answers[outcome]
      this.adminOperations[outcome] += result.errands[outcome]
    }

    // `situations` names all goals, so that one that no run reaches is listed too, with 0 runs.
    for (const goal of result.situations) {
      const earlierRuns = this.runsByGoal.get(goal) ?? 0
      this.runsByGoal.set(goal, result.reached.includes(goal) ? earlierRuns + 1 : earlierRuns)
    }

    if (result.progress !== undefined) this.recoveryTimes.push(result.progress.took)
    if (result.faultsOverlapped !== undefined) this.overlap.measured++
    if (result.faultsOverlapped === true) this.overlap.overlapped++

    this.figures.add(result.figures)
    this.checks.add(result.checks ?? new Map())
    this.addFaults(result)
  }

  /** `fired` says how often each type of fault took effect, and `silent` lists the planned ones that never did. */
  private addFaults({ plan, fired, silent, violation }: Result): void {
    const names = new Set<string>([...plannedTypes(plan), ...fired.keys()])
    for (const name of names) this.countFor(name).runs++

    for (const [name, times] of fired) {
      this.countFor(name).fired += times
      this.faultsFired += times
    }

    // A failed run may have ended before the time of its later faults.
    if (violation !== undefined) return
    for (const name of silent) this.countFor(name).silentRuns++
  }

  /** Returns the counters for a type of fault, and creates them on first use. */
  private countFor(name: string): FaultCount {
    const known = this.faults.get(name)
    if (known !== undefined) return known

    const count = { runs: 0, fired: 0, silentRuns: 0 }
    this.faults.set(name, count)
    return count
  }

  /** The highest seed that has finished. */
  get lastSeed(): number | undefined {
    return this.highestSeed
  }

  /** The run that ended last, if there is one. */
  get lastRun(): Result | undefined {
    return this.lastResult
  }

  /** The simulated time of all finished runs. */
  get hours(): number {
    return this.simulatedMs / hourMs
  }

  /** The real time since the campaign began. */
  get seconds(): number {
    return (this.clock() - this.createdAt) / 1000
  }

  /** The number of coverage goals that some run has reached. */
  get goalsReached(): number {
    return [...this.runsByGoal.values()].filter((runs) => runs > 0).length
  }

  /** The runs in progress, with their duration in seconds, longest first. */
  get inProgress(): { readonly seed: number; readonly seconds: number }[] {
    return [...this.startedAt].map(([seed, began]) => ({ seed, seconds: (this.clock() - began) / 1000 }))
  }
}

/** A built-in protocol lists its Byzantine nodes in the setting `liars`, and a user's protocol in `byzantine`. */
function hasByzantineNodes({ settings }: Plan): boolean {
  if (!isObject(settings)) return false

  const nodes = settings['liars'] ?? settings['byzantine']
  return typeof nodes === 'object' && nodes !== null && Object.keys(nodes).length > 0
}

/** The types of the plan's faults and admin operations. */
function plannedTypes({ faults, errands }: Plan): Set<string> {
  return new Set([...faults, ...errands].map(({ type }) => type))
}
