import { isError } from 'synod/internal/core'
import { campaignReplicas } from '../../../packages/synod/src/testing/replicas/simulated-replicas.ts'
import { Backups } from './backups.ts'
import { Builds, commandTimeLimit } from './builds.ts'
import { Checks } from './checks.ts'
import { Violation, type CoverageGoal, type Guarantee } from './guarantees.ts'
import type { Entry } from './ledger-commands.ts'
import { LedgerHistory } from './ledger-history.ts'
import { isTimePlan, type Plan } from './plan.ts'
import { demandNoRepair } from './repairs.ts'
import { playScenario } from './scenario.ts'
import type { TimePlan } from './time/plan.ts'
import { TimeScenario } from './time/scenario.ts'
import { stampMachine, type TimeReplicas } from './time/stamps.ts'
import { Timeline } from './timeline.ts'
import type { Replicas } from './trial.ts'

/** The result of one seed. */
export interface Run<Name extends string = Guarantee, Goal extends string = CoverageGoal> {
  /** The simulated time in milliseconds. */
  readonly duration: number
  readonly faults: number
  readonly checks: Checks<Name, Goal>
  /** The faults, the deployments and the members' warnings, one on each line. */
  readonly timeline: readonly string[]
  /** Undefined if the run has passed. */
  readonly failure: Failure | undefined
}

export interface Failure {
  /** The guarantee that was broken, or else the message of an unexpected error. */
  readonly check: string
  readonly details: string
}

export const memberNames: readonly string[] = ['a', 'b', 'c', 'd', 'e', 'f', 'g']

/** Runs a plan. It never yields to the event loop, so it calls `beat` now and then, to show that it does not hang. */
export async function runPlan(plan: Plan | TimePlan, beat?: () => void): Promise<Run> {
  return isTimePlan(plan) ? runTimePlan(plan, beat) : runDeploymentPlan(plan, beat)
}

async function runTimePlan(plan: TimePlan, beat: (() => void) | undefined): Promise<Run> {
  const checks = new Checks()
  const timeline = new Timeline(() => replicas.now, beat)

  const replicas: TimeReplicas = campaignReplicas(
    {
      machine: stampMachine(plan.isVersioned),
      engine: plan.engine,
      members: memberNames.slice(0, plan.members),
      observer: { disturbed: timeline.noteFault, warned: timeline.note },
    },
    plan.seed,
  )
  const scenario = new TimeScenario({ plan, replicas, checks, noteFault: timeline.noteFault })

  return { ...(await playToEnd(replicas, timeline, async () => scenario.play())), checks }
}

async function runDeploymentPlan(plan: Plan, beat: (() => void) | undefined): Promise<Run> {
  const checks = new Checks()
  const history = new LedgerHistory(checks)
  const builds = new Builds(plan, checks, (milliseconds) => replicas.block(milliseconds))
  const backups = new Backups()
  const timeline = new Timeline(() => replicas.now, beat)

  const replicas: Replicas = campaignReplicas(
    {
      machine: builds.next(0),
      engine: plan.engine,
      members: memberNames.slice(0, plan.members),
      commandTimeLimit,
      keepsLog: plan.keepsLog,
      timeouts: plan.timeouts,
      writeBackup: backups.write,
      perform: (effect: Entry, { id }) => history.performed(id, effect),
      observer: { disturbed: timeline.noteFault, warned: timeline.noteWarning },
    },
    plan.seed,
  )
  const trial = { plan, replicas, backups, builds, history, checks, noteFault: timeline.noteFault }

  const run = await playToEnd(replicas, timeline, async () => {
    await playScenario(trial)
    demandNoRepair(checks, timeline)
  })
  return { ...run, checks }
}

/** Plays a scenario until it has passed or failed. */
export async function playToEnd(
  replicas: Pick<Replicas, 'now' | 'fault'> & { play(scenario: () => Promise<void>): Promise<void> },
  timeline: Timeline,
  scenario: () => Promise<void>,
): Promise<Omit<Run, 'checks'>> {
  let failure: Failure | undefined
  try {
    await replicas.play(scenario)
  } catch (error) {
    failure = failureOf(error, replicas.fault)
  }
  return { duration: replicas.now, faults: timeline.faults, timeline: timeline.lines, failure }
}

export function failureOf(error: unknown, fault: string | undefined): Failure {
  // The simulator itself notices a member that stops, and a storage that fails to undo or to repeat a command.
  if (fault !== undefined)
    return failureOfViolation(new Violation('all members keep running, with the same state', fault))
  if (error instanceof Violation) return failureOfViolation(error)

  if (!isError(error)) throw error
  return { check: error.message, details: error.stack ?? '' }
}

function failureOfViolation({ guarantee, message }: Violation<string>): Failure {
  return { check: guarantee, details: message }
}
