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
/** Only an endless loop in a smaller run should reach this limit. */
const shrinkMs = 20_000
const faultsShown = 8

/** Runs one seed in the simulator, and shrinks it if it fails. */
export async function runSeed<State, Message extends Typed>(
  attempt: Attempt<State, Message>,
  seed: number,
): Promise<Failure | undefined> {
  const { exercise, stage } = attempt
  const { subject } = monitored(attempt, new Watchdog())
  const drawn = drawPlan(subject, seed, { duration: 15 * exercise.pace, load: 3000 / exercise.pace })
  const plan = stage.random.restrict?.(drawn) ?? drawn
  const first = await play(attempt, plan)
  if (first === undefined) return undefined
  const isSlow = first.watchdog.hasFired || first.finding.name === stormName
  const small = isSlow ? undefined : await play(attempt, await shrunk(attempt, subject, first))
  return watched(() => failureOf(attempt, small ?? first))
}

interface FailedRun {
  readonly plan: Plan
  readonly trace: string
  readonly violation: Violation
  readonly finding: Finding
  readonly watchdog: Watchdog
}

/** Returns a subject for a single run. */
function monitored<State, Message extends Typed>(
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
    invariants: [
      { name: 'the rules of the paper', watch: () => () => monitor.finding?.happened },
      { name: 'a later stage', watch: () => () => (monitor.isVoid ? postponed?.text : undefined) },
    ],
  })
  return { subject: subject as unknown as Subject, monitor }
}

async function play<State, Message extends Typed>(
  attempt: Attempt<State, Message>,
  plan: Plan,
): Promise<FailedRun | undefined> {
  return watched((watchdog) => {
    const { subject, monitor } = monitored(attempt, watchdog)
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

async function shrunk<State, Message extends Typed>(
  attempt: Attempt<State, Message>,
  subject: Subject,
  { plan, violation, watchdog }: FailedRun,
): Promise<Plan> {
  const reusable: Subject = {
    ...subject,
    // A solution does not have to work in a smaller cluster.
    tolerates: ({ nodes }) => nodes.length >= Math.min(...subject.sizes),
    play: (...run) => monitored(attempt, watchdog).subject.play(...run),
  }
  let [smallest, runs] = [plan, 0]
  const options = { enough: () => ++runs > shrinkRunsMax, progress: (smaller: Plan) => void (smallest = smaller) }
  await within(shrinkMs, () => shrink(reusable, plan, violation.invariant, options))
  return smallest
}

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
  const tape = recordTape(monitored(attempt, watchdog).subject, plan, Infinity)
  return {
    ...finding,
    situation,
    consequence: [],
    replay: withTape(writeArtefact({ plan, trace, violation }), tape && { ...tape, violation }),
  }
}
