import type { Cluster } from './cluster.ts'
import type { Deployment } from './deployment.ts'
import type { JoiningChecks } from './guarantees.ts'
import type { JoiningPlan } from './plan.ts'

/** One seed's run. */
export interface JoiningTrial {
  readonly plan: JoiningPlan
  readonly deployment: Deployment
  readonly checks: JoiningChecks
  /** Adds a line to the timeline, and counts it as a fault. */
  readonly noteFault: (computer: string, what: string) => void
  /** The names to which an incident is happening. */
  readonly busyNames: Set<string>
  /** The names that an operator has tried to remove, and must therefore add again. */
  readonly namesToAdd: Set<string>
}

/** The cluster that was founded last. */
export function currentCluster({ deployment }: JoiningTrial): Cluster | undefined {
  return deployment.watch.clusters.at(-1)
}

/** Waits until the condition holds, or the time is up. Returns whether it holds. */
export async function until(
  { deployment }: JoiningTrial,
  millisecondsMax: number,
  condition: () => boolean,
): Promise<boolean> {
  const deadline = deployment.now + millisecondsMax
  while (!condition() && deployment.now < deadline) await deployment.sleep(5)
  return condition()
}

export async function pause({ deployment }: JoiningTrial, millisecondsMax: number): Promise<void> {
  await deployment.sleep(1 + deployment.choose(millisecondsMax))
}

/** Returns undefined if there are no alternatives. */
export function oneOf<Item>({ deployment }: JoiningTrial, alternatives: readonly Item[]): Item | undefined {
  return alternatives.length === 0 ? undefined : alternatives[deployment.choose(alternatives.length)]
}
