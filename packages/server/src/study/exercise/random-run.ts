import type { NodeId } from 'synod/internal/core'
import { describeProtocol, drawPlan, faultText, shrink, simulate, writeArtefact } from 'synod/internal/simulator'
import type { FaultType, Plan, Subject, Violation } from 'synod/internal/simulator'
import { withTape } from '../play/tape-format.ts'
import { recordTape } from '../play/tape.ts'
import type { Attempt, Environment, Failure, Finding, Typed } from './exercise.ts'
import { Monitor, stormName } from './monitor.ts'
import { Watchdog, watched, within } from './watchdog.ts'

const networkFaults: readonly FaultType[] = ['partition', 'loss', 'duplication', 'reordering', 'latency', 'stall']
const crashFaults: readonly FaultType[] = ['crash', 'powerCut', 'blackout', 'slowDisk']
const shrinkRunsMax = 150
/** The time limit for shrinking. Only an endless loop in one of the smaller runs should reach it. */
const shrinkMs = 20_000
const faultsShown = 8

/**
 * Runs a student's solution in the simulator, under the faults of one seed. If the run fails, it is shrunk to fewer
 * faults and requests, so that the report is short. Resolves with undefined if it passes.
 *
 * A plan lists everything that happens in a run, and a subject is a protocol in the form that the simulator runs.
 * `watched` runs the student's code so that an endless loop becomes an exception.
 */
export async function runSeed<State, Message extends Typed>(
  attempt: Attempt<State, Message>,
  seed: number,
): Promise<Failure | undefined> {
  const { exercise, stage } = attempt
  const { subject } = monitoredSubject(attempt, new Watchdog())
  // `pace` is the protocol's time scale, close to its timeouts. `load` is in requests per second, so this is 3 per
  // pace.
  const drawn = drawPlan(subject, seed, { duration: 15 * exercise.pace, load: 3000 / exercise.pace })
  const plan = stage.random.restrict?.(drawn) ?? drawn

  const original = await runPlan(attempt, plan)
  if (original === undefined) return undefined

  // Shrinking repeats the run many times, which takes too long after an endless loop or a message storm.
  const isSlow = original.watchdog.hasFired || original.finding.name === stormName
  if (isSlow) return watched(() => failureOf(attempt, original))

  const smallerPlan = await shrinkPlan(attempt, subject, original)
  const shrunk = await runPlan(attempt, smallerPlan)
  return watched(() => failureOf(attempt, shrunk ?? original))
}

interface FailedRun {
  readonly plan: Plan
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
    // The monitor does the checking. These only end the run when it has found something.
    invariants: [
      { name: 'the rules of the paper', watch: () => () => monitor.finding?.happened },
      { name: 'a later stage', watch: () => () => (monitor.isVoid ? postponed?.text : undefined) },
    ],
  })
  return { subject: subject as unknown as Subject, monitor }
}

/** Simulates a plan. Returns undefined if the run passes, or has no verdict. */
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
  if (invariant !== 'progress') return monitor.describe(invariant, message, '')

  // The message ends with the nodes' states, which the report shows in a shorter form.
  const happened = `After the faults ended, ${message.replace(/: \w+ has .*/s, '')}.`

  // The simulator cuts off the nodes that the message does not begin with, so their states explain nothing.
  const connected = /^nodes (.+?) made no progress/.exec(message)?.[1]?.split(', ')
  const states = [...monitor.latestStates()].filter(([id]) => connected?.includes(id) ?? true)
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
    // A solution does not have to work in a smaller cluster.
    tolerates: ({ nodes }) => nodes.length >= Math.min(...subject.sizes),
    play: (...run) => monitoredSubject(attempt, watchdog).subject.play(...run),
  }

  let smallest = plan
  let runs = 0
  const options = {
    enough: () => ++runs > shrinkRunsMax,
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
  { plan, trace, violation: raw, finding, watchdog }: FailedRun,
): Failure {
  const violation = { ...raw, invariant: finding.name, message: finding.happened }
  const faults = plan.faults.filter(({ at }) => at <= violation.at)
  const situation = [
    `A random run of ${plan.nodes.length} nodes, which fails after ${Math.round(violation.at)} ms.`,
    ...faults.slice(-faultsShown).map((fault) => `At ${Math.round(fault.at)} ms: ${faultText(fault, plan.nodes)}.`),
  ]

  // A "tape" is the recording in a replay file. `Infinity` lifts the limit on its size.
  const tape = recordTape(monitoredSubject(attempt, watchdog).subject, plan, Infinity)
  return {
    ...finding,
    situation,
    consequence: [],
    replay: withTape(writeArtefact({ plan, trace, violation }), tape && { ...tape, violation }),
  }
}
