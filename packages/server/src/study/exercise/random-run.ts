import type { NodeId } from 'synod/internal/core'
import { describeProtocol, drawPlan, faultText, shrink, simulate, writeArtefact } from 'synod/internal/simulator'
import type { FaultType, Plan, Subject, Violation } from 'synod/internal/simulator'
import { withTape } from '../play/tape-format.ts'
import { recordTape } from '../play/tape.ts'
import type { Attempt, Environment, Failure, Finding, Typed } from './exercise.ts'
import { Monitor, stormName } from './monitor.ts'
import { Watchdog, watched, within } from './watchdog.ts'

// The random checks of `synod exercise`, which run a student's solution in the simulator. The simulator needs a
// _subject_, which is a protocol in the form that it can run, and a _plan_, which lists the nodes, faults and requests
// of one run. The plan is drawn from a seed, and determines the run completely.
//
// A mistake in the solution is described at three levels:
//
// 1. A `Violation` is the simulator's reason for stopping a run.
// 2. A `Finding` explains the mistake to the student. It usually comes from the _monitor_, which checks every step of
//    the solution against the protocol's rules. Otherwise it is derived from the violation.
// 3. A `Failure` is the finding with the rest of the report: the faults that led up to it, and a replay file.
//
// The solution may also have an endless loop. `watched` runs it under a watchdog, which turns such a loop into an
// exception. `within` just stops it after a time limit.

const networkFaults: readonly FaultType[] = ['partition', 'loss', 'duplication', 'reordering', 'latency', 'stall']
const crashFaults: readonly FaultType[] = ['crash', 'powerCut', 'blackout', 'slowDisk']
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
  const plan = stage.random.restrict?.(drawn) ?? drawn

  const original = await runPlan(attempt, plan)
  if (original === undefined) return undefined

  // Shrinking repeats the run many times. That would take too long if the solution loops or floods the network.
  const isFlooding = original.finding.name === stormName
  const isSlow = original.watchdog.hasFoundEndlessLoop || isFlooding
  if (isSlow) return watched(() => failureOf(attempt, original))

  const smallerPlan = await shrinkPlan(attempt, subject, original)
  const shrunk = await runPlan(attempt, smallerPlan)
  return watched(() => failureOf(attempt, shrunk ?? original))
}

interface FailedRun {
  readonly plan: Plan
  /** A hash of the run's events, by which a replay can verify that it is the same run. */
  readonly trace: string
  readonly violation: Violation
  readonly finding: Finding
  readonly watchdog: Watchdog
}

/** Describes the solution for the simulator. The monitor remembers what it sees, so the result serves only one run. */
function monitoredSubject<State, Message extends Typed>(
  attempt: Attempt<State, Message>,
  watchdog: Watchdog,
): { subject: Subject; monitor: Monitor<State, Message> } {
  const { name, pace, decidesOnce, drawValue } = attempt.exercise
  const { crashes, postponed } = attempt.stage.random
  const monitor = new Monitor(attempt, watchdog, postponed)

  const subject = describeProtocol({
    name: `${name}-exercise`,
    make: (env: Environment, nodes: readonly NodeId[]) => monitor.make(env, nodes),
    pace,
    decidesOnce,
    inputs: { propose: drawValue },
    faults: crashes ? [...networkFaults, ...crashFaults] : networkFaults,
    // The monitor does the real checking. These two invariants only make the simulator stop the run, which it does as
    // soon as the function that `watch` creates returns a message.
    invariants: [
      { name: 'the rules of the paper', watch: () => () => monitor.finding?.happened },
      // The `postponed` rule belongs to a later stage. Breaking it makes the run void: it ends, but does not fail.
      { name: 'a later stage', watch: () => () => (monitor.isVoid ? postponed?.text : undefined) },
    ],
  })
  return { subject: subject as unknown as Subject, monitor }
}

/** Simulates a plan. Returns undefined if the run passes or is void. */
async function runPlan<State, Message extends Typed>(
  attempt: Attempt<State, Message>,
  plan: Plan,
): Promise<FailedRun | undefined> {
  return watched((watchdog) => {
    const { subject, monitor } = monitoredSubject(attempt, watchdog)
    const { violation, trace } = simulate(subject, plan)
    if (violation === undefined || monitor.isVoid) return undefined

    const finding = monitor.finding ?? describeViolation(attempt, monitor, violation)
    return { plan, trace: trace.hash, violation, finding, watchdog }
  })
}

/** Describes a violation that the simulator has found, and the monitor has not. */
function describeViolation<State, Message extends Typed>(
  { exercise }: Attempt<State, Message>,
  monitor: Monitor<State, Message>,
  { invariant, message }: Violation,
): Finding {
  const noAdvice = ''
  if (invariant !== 'progress') return monitor.describe(invariant, message, noAdvice)

  // The message has the form "nodes a, b made no progress …: a has …". Cut off the nodes' states at its end, because
  // the report shows them in a shorter form.
  const happened = `After the faults ended, ${message.replace(/: \w+ has .*/s, '')}.`

  // The simulator may leave some nodes disconnected. The message then names the connected ones, and only their states
  // can explain the stall.
  const connected = /^nodes (.+?) made no progress/.exec(message)?.[1]?.split(', ')
  const states = [...monitor.latestStates()].filter(([id]) => connected === undefined || connected.includes(id))
  const hint = exercise.progressHint(new Map(states))

  return monitor.describe(invariant, happened, `What to check: ${hint}`)
}

/** Returns the smallest plan with the same violation that is found within the limits. */
async function shrinkPlan<State, Message extends Typed>(
  attempt: Attempt<State, Message>,
  subject: Subject,
  { plan, violation, watchdog }: FailedRun,
): Promise<Plan> {
  // Shrinking plays many runs, and each needs a monitor of its own.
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
