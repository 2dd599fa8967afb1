import {
  coverageGoals,
  guarantees,
  joiningCoverageGoals,
  joiningGuarantees,
  joiningPlanOf,
  joiningPlanText,
  libsqlCoverageGoals,
  libsqlGuarantees,
  libsqlPlanOf,
  libsqlPlanText,
  pagesCoverageGoals,
  pagesGuarantees,
  pagesPlanOf,
  pagesPlanText,
  planOf,
  planText,
  runJoiningPlan,
  runLibsqlPlan,
  runPagesPlan,
  runPlan,
  type Run,
} from './replicate/index.ts'
import type { System, SystemRun, SystemTask } from './systems.ts'

/** What a report says besides the result of the run. */
interface Description {
  readonly system: System
  readonly plan: string
  readonly coverageGoals: readonly string[]
  readonly guarantees: readonly string[]
}

/** Runs one seed of the campaign `replicate`. */
export async function simulateReplicateSeed(task: SystemTask, beat: () => void): Promise<SystemRun> {
  const plan = planOf(task.seed)
  const run = await runPlan(plan, beat)
  return reportOf(task, run, { system: 'replicate', plan: planText(plan), coverageGoals, guarantees })
}

/** Runs one seed of the campaign `joining`. */
export async function simulateJoiningSeed(task: SystemTask, beat: () => void): Promise<SystemRun> {
  const plan = joiningPlanOf(task.seed)
  const run = await runJoiningPlan(plan, beat)

  const lists = { coverageGoals: joiningCoverageGoals, guarantees: joiningGuarantees }
  return reportOf(task, run, { system: 'joining', plan: joiningPlanText(plan), ...lists })
}

/** Runs one seed of the campaign `libsql`. */
export async function simulateLibsqlSeed(task: SystemTask, beat: () => void): Promise<SystemRun> {
  const plan = libsqlPlanOf(task.seed)
  const run = await runLibsqlPlan(plan, beat)

  const lists = { coverageGoals: libsqlCoverageGoals, guarantees: libsqlGuarantees }
  return reportOf(task, run, { system: 'libsql', plan: libsqlPlanText(plan), ...lists })
}

/** Runs one seed of the campaign `pages`. */
export async function simulatePagesSeed(task: SystemTask, beat: () => void): Promise<SystemRun> {
  const plan = pagesPlanOf(task.seed)
  const run = await runPagesPlan(plan, { beat, scratch: task.scratch })

  const lists = { coverageGoals: pagesCoverageGoals, guarantees: pagesGuarantees }
  return reportOf(task, run, { system: 'pages', plan: pagesPlanText(plan), ...lists })
}

function reportOf(
  { seed, withTimeline }: SystemTask,
  { duration, faults, checks, timeline, failure }: Run<string, string>,
  description: Description,
): SystemRun {
  const story = [`Seed ${seed}: ${description.plan}`, ...timeline].join('\n')
  const replay = `Replay it with npm run campaign -- ${description.system} --seed ${seed}`
  const report = failure && [story, '', `Seed ${seed} failed: ${failure.check}`, failure.details, '', replay].join('\n')

  return {
    duration,
    faults,
    checks: new Map(description.coverageGoals.map((goal) => [goal, checks.counts.get(goal) ?? 0])),
    inForce: new Map(description.guarantees.map((name) => [name, checks.inForce.has(name)])),
    timeline: withTimeline && failure === undefined ? story : undefined,
    violation: report,
  }
}
