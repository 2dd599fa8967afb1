import type { Plan } from 'synod/internal/simulator'
import { planOf, type Scenario } from './files/scenario.ts'
import type { Protocol } from './protocols.ts'
import type { Result } from './tasks.ts'
import type { TimelineEntry } from './timeline-recording.ts'
import { userFramesOf } from './user-frames.ts'

/** The most short runs that follow a seed's main run. */
const shortRunsMax = 10

/** `beat` is called for each simulated event. */
interface RunOptions {
  readonly withTimeline: boolean
  readonly beat: () => void
}

/** Runs a seed's main run, and then its short runs. Returns the first run that fails, or else the main run. */
export function runSeed(protocol: Protocol, seed: number, scenario: Scenario, options: RunOptions): Result {
  const main = runPlan(protocol, planOf(protocol, seed, scenario), options)

  // Short runs draw their own nodes and faults, so they would ignore a scenario.
  const { searchShortRun } = protocol
  if (main.violation !== undefined || searchShortRun === undefined || Object.keys(scenario).length > 0) return main

  // The short runs stop once they have had as many events as the main run, which limits their share of the time.
  let shortRuns = 0
  let events = 0
  while (shortRuns < shortRunsMax && events < main.events) {
    shortRuns++
    const shortRun = searchShortRun(seed, shortRuns, { beat: options.beat })
    events += shortRun.events
    if (shortRun.failedPlan === undefined) continue

    // Only a failure that its plan repeats can be shrunk and replayed.
    const repeated = runPlan(protocol, shortRun.failedPlan, options)
    if (repeated.violation !== undefined) return { ...repeated, shortRuns }
  }
  return { ...main, shortRuns }
}

export function runPlan(protocol: Protocol, plan: Plan, { withTimeline, beat }: RunOptions): Result {
  const timeline: TimelineEntry[] = []
  const onEntry = withTimeline ? (entry: TimelineEntry) => void timeline.push(entry) : undefined
  const outcome = protocol.run(plan, { onEntry, beat })

  // Copy only the fields that the parent thread needs.
  return {
    plan,
    violation: outcome.violation,
    thrownAt: outcome.exception && userFramesOf(outcome.exception),
    trace: outcome.trace.hash,
    events: outcome.trace.count,
    simulated: outcome.simulated,
    answers: outcome.answers,
    errands: outcome.errands,
    situations: outcome.situations,
    reached: outcome.reached,
    fired: outcome.fired,
    silent: outcome.silent,
    faultsOverlapped: outcome.faultsOverlapped,
    progress: outcome.progress,
    figures: outcome.figures,
    checks: outcome.checks,
    timeline,
  }
}
