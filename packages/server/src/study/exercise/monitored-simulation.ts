import type { NodeId } from 'synod/internal/core'
import { describeProtocol, simulate } from 'synod/internal/simulator'
import type { FaultType, Plan, Subject, Violation } from 'synod/internal/simulator'
import type { Attempt, Environment, Finding, Typed } from './exercise.ts'
import { Monitor } from './monitor.ts'
import { watched, type Watchdog } from './watchdog.ts'

// Simulates one run of a student's solution, for the random checks of `synod exercise`. A monitor checks every step of
// the solution against the protocol's rules. The simulator adds a few checks of its own, such as that for progress.
//
// An exercise has several stages, and an `Attempt` is a solution together with its exercise and the stage to check. A
// random run may put a rule to the test that the student learns only in a later stage, the `postponed` rule. A run
// that breaks it is _void_: it ends, but does not count as a failure.

const networkFaults: readonly FaultType[] = ['partition', 'loss', 'duplication', 'reordering', 'latency', 'stall']
const crashFaults: readonly FaultType[] = ['crash', 'powerCut', 'blackout', 'slowDisk']

export interface FailedRun {
  /** The nodes, faults and requests of the run. */
  readonly plan: Plan
  /** A hash of the run's events, by which a replay can verify that it is the same run. */
  readonly trace: string
  /** The simulator's reason for stopping the run. */
  readonly violation: Violation
  /** The explanation for the student. It comes from the monitor, or is derived from the violation. */
  readonly finding: Finding
  /** Knows which call of the student's code loops forever, if any. In a replay, it throws in place of that call. */
  readonly watchdog: Watchdog
}

/**
 * Describes the solution for the simulator. The monitor remembers what it sees, so the result serves only one run. The
 * watchdog detects endless loops in the student's code.
 */
export function monitoredSubject<State, Message extends Typed>(
  attempt: Attempt<State, Message>,
  watchdog: Watchdog,
): { subject: Subject; monitor: Monitor<State, Message> } {
  const { name, pace, decidesOnce, drawValue } = attempt.exercise
  const { crashes, postponed } = attempt.stage.random
  const monitor = new Monitor(attempt, watchdog, postponed)

  // `pace` is the time scale of the faults. `decidesOnce` says that the protocol decides one value, and not a log. The
  // clients call the solution's method `propose`, with values from `drawValue`.
  const subject = describeProtocol({
    name: `${name}-exercise`,
    make: (env: Environment, nodes: readonly NodeId[]) => monitor.make(env, nodes),
    pace,
    decidesOnce,
    inputs: { propose: drawValue },
    faults: crashes ? [...networkFaults, ...crashFaults] : networkFaults,
    // The monitor does the real checking. These two invariants only make the simulator stop the run, once the monitor
    // has found a mistake or the run is void. `watch` creates a check, which stops the run by returning a message.
    invariants: [
      { name: 'the rules of the paper', watch: () => () => monitor.finding?.happened },
      { name: 'a later stage', watch: () => () => (monitor.isVoid ? postponed?.text : undefined) },
    ],
  })
  return { subject: subject as unknown as Subject, monitor }
}

/** Simulates a plan. Returns undefined if the run passes or is void. */
export async function runPlan<State, Message extends Typed>(
  attempt: Attempt<State, Message>,
  plan: Plan,
): Promise<FailedRun | undefined> {
  // `watched` stops a run that takes too long, and repeats it to find the endless loop. So this may run several times.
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

  // The message has the form "nodes a, b made no progress …: a has …". Cut off the nodes' states at its end,
  // because the report shows them in a shorter form.
  const happened = `After the faults ended, ${message.replace(/: \w+ has .*/s, '')}.`

  // The simulator may leave some nodes disconnected. The message then names the connected ones, and only their states
  // can explain the stall.
  const connected = /^nodes (.+?) made no progress/.exec(message)?.[1]?.split(', ')
  const states = [...monitor.latestStates()].filter(([id]) => connected === undefined || connected.includes(id))
  const hint = exercise.progressHint(new Map(states))

  return monitor.describe(invariant, happened, `What to check: ${hint}`)
}
