import { drawPlan, faultText, shrink, writeArtefact } from 'synod/internal/simulator'
import type { Plan, Subject } from 'synod/internal/simulator'
import { withTape } from '../play/tape-format.ts'
import { recordTape } from '../play/tape.ts'
import type { Attempt, Failure, Typed } from './exercise.ts'
import { stormName } from './monitor.ts'
import { monitoredSubject, runPlan, type FailedRun } from './monitored-simulation.ts'
import { Watchdog, watched, within } from './watchdog.ts'

// The random checks of `synod exercise`, which run a student's solution in the simulator. An `Attempt` is that solution
// with its exercise, and the stage of the exercise that is being checked.
//
// The simulator needs a _subject_, which is a protocol in the form that it can run, and a _plan_, which lists the
// nodes, faults and requests of one run. The subject includes a _monitor_, which checks each step against the
// protocol's rules, and explains a broken rule to the student in a _finding_.
//
// The solution may have an endless loop. `watched` runs it under a watchdog, which turns such a loop into an exception.
// `within` just stops it after a time limit.

/** Shrinking tries at most this many smaller runs. */
const shrinkRunsMax = 150
/** The time limit for shrinking. Only an endless loop in one of the smaller runs should reach it. */
const shrinkMs = 20_000
/** The report lists at most this many of the last faults before the failure. */
const faultsShown = 8

// The length of a run and its rate of requests are measured in the exercise's `pace`, which is about one timeout.
const pacesPerRun = 15
const requestsPerPace = 3

/**
 * Runs the solution under the faults of one seed, and resolves with undefined if it passes. A failed run is "shrunk"
 * before it is reported: the simulator looks for a plan with fewer faults and requests that fails in the same way.
 */
export async function runSeed<State, Message extends Typed>(
  attempt: Attempt<State, Message>,
  seed: number,
): Promise<Failure | undefined> {
  const { exercise, stage } = attempt
  // This subject never runs. It only tells `drawPlan` and the shrinker which plans are possible.
  const { subject } = monitoredSubject(attempt, new Watchdog())
  const duration = pacesPerRun * exercise.pace
  const requestsPerSecond = (requestsPerPace * 1000) / exercise.pace
  const drawn = drawPlan(subject, seed, { duration, load: requestsPerSecond })
  // A stage may remove the faults and requests that only a later stage can handle.
  const plan = stage.random.restrict?.(drawn) ?? drawn

  const failedRun = await runPlan(attempt, plan)
  if (failedRun === undefined) return undefined

  // Shrinking repeats the run many times. That would take too long if the solution loops or floods the network.
  const isFlooding = failedRun.finding.name === stormName
  const isTooSlowToShrink = failedRun.watchdog.hasFoundEndlessLoop || isFlooding
  if (isTooSlowToShrink) return watched(() => failureOf(attempt, failedRun))

  const smallerPlan = await shrinkPlan(attempt, subject, failedRun)
  const smallerFailedRun = await runPlan(attempt, smallerPlan)
  return watched(() => failureOf(attempt, smallerFailedRun ?? failedRun))
}

/** Returns the smallest plan with the same violation that is found within the limits. */
async function shrinkPlan<State, Message extends Typed>(
  attempt: Attempt<State, Message>,
  subject: Subject,
  { plan, violation, watchdog }: FailedRun,
): Promise<Plan> {
  // A monitor remembers what it has seen, so it serves only one run. Shrinking calls `play` for each of its many runs,
  // so this subject creates a new monitor each time.
  const reusable: Subject = {
    ...subject,
    // Keep the shrinker from removing too many nodes: a solution need not work below the usual cluster sizes.
    tolerates: ({ nodes }) => nodes.length >= Math.min(...subject.sizes),
    play: (...run) => monitoredSubject(attempt, watchdog).subject.play(...run),
  }

  // The time limit may stop `shrink` before it returns, so we keep each improvement as it is reported.
  let smallest = plan
  let runs = 0
  const options = {
    enough: () => {
      runs++
      return runs > shrinkRunsMax
    },
    progress: (smaller: Plan) => {
      smallest = smaller
    },
  }

  await within(shrinkMs, () => shrink(reusable, plan, violation.invariant, options))
  return smallest
}

/** Builds the report of a failed run, and repeats the run to record it for the playground. */
function failureOf<State, Message extends Typed>(
  attempt: Attempt<State, Message>,
  { plan, trace, violation: simulatorViolation, finding, watchdog }: FailedRun,
): Failure {
  // The simulator may know only that the monitor has stopped the run. The finding has the real name and message.
  const violation = { ...simulatorViolation, invariant: finding.name, message: finding.happened }
  const faults = plan.faults.filter(({ at }) => at <= violation.at)
  const situation = [
    `A random run of ${plan.nodes.length} nodes, which fails after ${Math.round(violation.at)} ms.`,
    ...faults.slice(-faultsShown).map((fault) => `At ${Math.round(fault.at)} ms: ${faultText(fault, plan.nodes)}.`),
  ]

  // A "tape" is the recording in a replay file.
  const noSizeLimit = Infinity
  const { subject } = monitoredSubject(attempt, watchdog)
  const tape = recordTape(subject, plan, noSizeLimit)
  return {
    ...finding,
    situation,
    consequence: [],
    replay: withTape(writeArtefact({ plan, trace, violation }), tape && { ...tape, violation }),
  }
}
