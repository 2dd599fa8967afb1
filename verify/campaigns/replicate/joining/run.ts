import { Builds } from '../builds.ts'
import { Checks } from '../checks.ts'
import { playToEnd, type Run } from '../run.ts'
import { Timeline } from '../timeline.ts'
import { Deployment } from './deployment.ts'
import type { JoiningChecks } from './guarantees.ts'
import type { JoiningPlan } from './plan.ts'
import { playJoiningScenario } from './scenario.ts'
import type { JoiningTrial } from './trial.ts'

/** Runs a plan. `beat` is as in `runPlan`. */
export async function runJoiningPlan(plan: JoiningPlan, beat?: () => void): Promise<Run<string, string>> {
  const { seed } = plan
  const checks: JoiningChecks = new Checks()
  const timeline = new Timeline(() => deployment.now, beat)

  // The first build of such a plan is deterministic, and runs on every member. No command blocks its member.
  const builds = new Builds({ seed, change: 'option', storage: 'collections' }, checks, () => undefined)
  builds.refusesSomeInputs = false
  const machine = builds.next(0)
  const deployment: Deployment = new Deployment({ plan, machine, checks, timeline })

  const { noteFault } = timeline
  const trial: JoiningTrial = { plan, deployment, checks, noteFault, busyNames: new Set(), namesToAdd: new Set() }

  return { ...(await playToEnd(deployment, timeline, async () => playJoiningScenario(trial))), checks }
}
