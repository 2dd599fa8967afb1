import { guarantees, type Guarantee } from './server/guarantees.ts'
import { planOf } from './server/plan.ts'
import { campaignSetup } from './server/scenario.ts'
import { failureText, shrinkFailure } from '../../packages/server/src/simulation/failure.ts'
import { intercept } from '../../packages/server/src/simulation/node/interception.ts'
import { runSeed } from '../../packages/server/src/simulation/run.ts'
import { timelineText } from '../../packages/server/src/simulation/timeline/text.ts'
import type { SimulateSeed, SystemRun, SystemTask } from './systems.ts'

/** Prepares this thread for the seeds of the campaign `server`. It calls `beat` every second, unless it hangs. */
export function prepareServerSeeds(beat: () => void): SimulateSeed {
  setInterval(beat, 1000)

  // From here on, a simulated process gets simulated timers, clocks, random numbers and sockets.
  intercept()
  return simulateSeed
}

async function simulateSeed({ seed, withTimeline }: SystemTask): Promise<SystemRun> {
  // The run fills in these two collections as it makes its checks.
  const checks = new Map<string, number>()
  const inForce = new Set<Guarantee>()
  const run = await runSeed(campaignSetup(planOf(seed), checks, inForce), seed)

  // Shrinking repeats a failed seed with fewer and fewer faults. Those runs must not add to the counts in `checks`, so
  // they count in a new map, which is thrown away.
  const failure = run.failure && (await shrinkFailure(campaignSetup(planOf(seed), new Map()), run))

  return {
    duration: run.duration,
    faults: run.faults,
    checks,
    inForce: new Map(guarantees.map((name) => [name, inForce.has(name)])),
    timeline: withTimeline && failure === undefined ? timelineText(run) : undefined,
    violation: failure && failureText(failure, `npm run campaign -- server --seed ${seed}`),
  }
}
