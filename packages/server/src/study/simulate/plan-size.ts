import { counted, hasOnlyContests, sizeOf, type Plan } from 'synod/internal/simulator'

/** Counts the contests of a plan that was shrunk to them, and so has no events. Undefined for any other plan. */
export function contestsLeftText(plan: Plan): string | undefined {
  if (plan.contests === undefined || !hasOnlyContests(plan)) return undefined

  return counted(plan.contests.count, 'contest')
}

/** The size of a plan, such as `9 events` or `2 contests`. */
export function planSizeText(plan: Plan): string {
  return contestsLeftText(plan) ?? counted(sizeOf(plan), 'event')
}
