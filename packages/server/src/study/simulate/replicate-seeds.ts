import { coverageGoals, guarantees, planOf, planText, runPlan } from 'synod/internal/replicate-campaign'
import { invocation } from '../../base/shell.ts'
import type { SystemRun, SystemTask } from './systems.ts'

/** Runs one seed of `synod simulate replicate`. */
export async function simulateReplicateSeed({ seed, withTimeline }: SystemTask, beat: () => void): Promise<SystemRun> {
  const plan = planOf(seed)
  const { duration, faults, checks, timeline, failure } = await runPlan(plan, beat)

  const story = [`Seed ${seed}: ${planText(plan)}`, ...timeline].join('\n')
  const replay = `Replay it with ${invocation()} simulate replicate --seed ${seed}`
  const report = failure && [story, '', `Seed ${seed} failed: ${failure.check}`, failure.details, '', replay].join('\n')

  return {
    duration,
    faults,
    checks: new Map(coverageGoals.map((goal) => [goal, checks.counts.get(goal) ?? 0])),
    inForce: new Map(guarantees.map((name) => [name, checks.inForce.has(name)])),
    timeline: withTimeline && failure === undefined ? story : undefined,
    violation: report,
  }
}
