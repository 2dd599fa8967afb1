import type { Plan } from 'synod/internal/simulator'
import { CheckCounts } from './check-counts.ts'
import { Figures } from './figures.ts'
import { isObject } from './json-shape.ts'
import type { Result } from './tasks.ts'

const hour = 3_600_000

/** How often a fault was planned, and how often it took effect. */
export interface FaultCount {
  /** Runs whose plan had it, or in which it happened. */
  runs: number
  /** How often it took effect in all runs together. */
  fired: number
  /** Complete runs whose plan had it, and in which it never took effect. */
  silentRuns: number
}

/**
 * What a campaign of `synod simulate` has covered so far, and its speed. The progress line and the reports read it. A
 * campaign runs many seeds, and a coverage goal is a situation that some run should reach, such as an election.
 */
export class Coverage {
  /** The clients' operations, counted by outcome. */
  readonly operations: Result['answers'] = { ok: 0, rejected: 0, unknown: 0, unsent: 0 }
  /** The admin operations, counted by outcome. */
  readonly errands: Result['errands'] = { ok: 0, rejected: 0, unknown: 0, unsent: 0 }
  /** Counts by fault type and by admin operation type. An admin operation takes effect when it succeeds. */
  readonly faults: Map<string, FaultCount> = new Map()
  /** The number of runs that reached each coverage goal, including goals that none reached. */
  readonly situations: Map<string, number> = new Map()
  /** For each run with a liveness check, the milliseconds that the healed nodes took to make progress. */
  readonly progress: number[] = []
  /** The runs that measured whether their faults overlapped the protocol's work, and those in which they did. */
  readonly overlap: { measured: number; overlapped: number } = { measured: 0, overlapped: 0 }
  /** The protocol's own measurements, such as a failure detector's detection time. */
  readonly figures: Figures = new Figures()
  readonly checks: CheckCounts = new CheckCounts()
  /** The numbers of nodes with which runs have started. */
  readonly sizes: Set<number> = new Set()
  byzantineRuns = 0
  /** The number of finished runs. */
  seeds = 0
  events = 0
  /** How often all faults took effect. */
  fired = 0
  private lastSeed: number | undefined
  private lastResult: Result | undefined
  /** The simulated time of all runs, in milliseconds. */
  private simulated = 0
  /** The start time of each run in progress, by its seed, oldest first. */
  private readonly startedAt = new Map<number, number>()
  private readonly clock: () => number
  private readonly began: number

  /** `clock` returns the real time in milliseconds. */
  constructor(clock: () => number) {
    this.clock = clock
    this.began = clock()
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
    this.lastResult = result
    this.lastSeed = Math.max(seed, this.lastSeed ?? seed)

    this.simulated += result.simulated
    this.events += result.events
    this.sizes.add(result.plan.nodes.length)
    if (hasByzantineNodes(result.plan)) this.byzantineRuns++

    for (const outcome of ['ok', 'rejected', 'unknown', 'unsent'] as const) {
      this.operations[outcome] += result.answers[outcome]
      this.errands[outcome] += result.errands[outcome]
    }

    for (const goal of result.situations) {
      const earlierRuns = this.situations.get(goal) ?? 0
      this.situations.set(goal, result.reached.includes(goal) ? earlierRuns + 1 : earlierRuns)
    }

    if (result.progress !== undefined) this.progress.push(result.progress.took)
    if (result.faultsOverlapped !== undefined) this.overlap.measured++
    if (result.faultsOverlapped === true) this.overlap.overlapped++

    this.figures.add(result.figures)
    this.checks.add(result.checks ?? new Map())
    this.addFaults(result)
  }

  /** `fired` says how often each type of fault took effect, and `silent` lists the planned ones that never did. */
  private addFaults({ plan, fired, silent, violation }: Result): void {
    const names = new Set<string>([...plannedTypes(plan), ...fired.keys()])
    for (const name of names) this.faultNamed(name).runs++

    for (const [name, times] of fired) {
      this.faultNamed(name).fired += times
      this.fired += times
    }

    // A failed run may have ended before the time of its later faults.
    if (violation !== undefined) return
    for (const name of silent) this.faultNamed(name).silentRuns++
  }

  private faultNamed(name: string): FaultCount {
    const known = this.faults.get(name)
    if (known !== undefined) return known

    const fresh = { runs: 0, fired: 0, silentRuns: 0 }
    this.faults.set(name, fresh)
    return fresh
  }

  /** The highest seed that has finished. */
  get last(): number | undefined {
    return this.lastSeed
  }

  /** The run that ended last, if there is one. */
  get lastRun(): Result | undefined {
    return this.lastResult
  }

  /** Simulated time. */
  get hours(): number {
    return this.simulated / hour
  }

  /** Real time since the beginning. */
  get seconds(): number {
    return (this.clock() - this.began) / 1000
  }

  /** The number of coverage goals that some run has reached. */
  get reached(): number {
    return [...this.situations.values()].filter((runs) => runs > 0).length
  }

  /** The runs in progress, with their duration in seconds, longest first. */
  get inProgress(): { readonly seed: number; readonly seconds: number }[] {
    return [...this.startedAt].map(([seed, began]) => ({ seed, seconds: (this.clock() - began) / 1000 }))
  }
}

/** A built-in protocol lists its Byzantine nodes in the setting `liars`, and `describeProtocol` in `byzantine`. */
function hasByzantineNodes({ settings }: Plan): boolean {
  if (!isObject(settings)) return false

  const nodes = settings['liars'] ?? settings['byzantine']
  return typeof nodes === 'object' && nodes !== null && Object.keys(nodes).length > 0
}

/** The types of the plan's faults and admin operations. */
function plannedTypes({ faults, errands }: Plan): Set<string> {
  return new Set([...faults, ...errands].map(({ type }) => type))
}
