import { setTimeout as sleep } from 'node:timers/promises'
import type { Bottleneck } from 'synod/internal/simulator'
import type { ServerConfig } from '../config/server-config.ts'
import type { FaultType } from './faults.ts'
import { scenarioHost } from './os/speeds.ts'
import type { SpeedOptions } from './os/speeds.ts'
import { SimulatedWorld } from './simulated-world.ts'
import type { TimelineEntry } from './timeline/timeline.ts'

/** What all seeds of a test have in common. */
export interface Setup {
  /** One for each member. */
  readonly configs: readonly ServerConfig[]
  /** The types of random faults. */
  readonly faults: readonly FaultType[]
  readonly bottlenecks?: readonly Bottleneck[]
  readonly speeds?: SpeedOptions
  /** How long the scenario may take, in milliseconds of simulated time. */
  readonly timeLimit: number
  readonly hasFullTimeline?: boolean
  /** Fails the run with its reason. */
  readonly signal?: AbortSignal | undefined
  /** Runs before the first fault. */
  readonly prepare?: (world: SimulatedWorld) => Promise<void>
  readonly scenario: (world: SimulatedWorld) => Promise<unknown>
}

/** The outcome of one seed. */
export interface Run {
  readonly seed: number
  /** The first error, and the process in which it occurred. Undefined if the seed has passed. */
  readonly failure: { readonly error: unknown; readonly process: string | undefined } | undefined
  readonly timeline: readonly TimelineEntry[]
  /** Whether the timeline is printed without folding. Undefined if the user has no such option. */
  readonly hasFullTimeline: boolean | undefined
  /** Who waited for what, if the run has reached its time limit. */
  readonly waits: readonly string[]
  /** The numbers of the random faults that have begun. */
  readonly randomFaults: readonly number[]
  /** The number of faults, random and scripted. */
  readonly faults: number
  /** The world time at which the run ended, in milliseconds. */
  readonly duration: number
  /** Each host's first call that changed a real file or ran a real program. */
  readonly sideEffects: ReadonlyMap<string, string>
  /** The number of callbacks that ran, as a measure of the run's cost. */
  readonly callbacks: number
  /** Differs between two runs if a callback has moved in time. */
  readonly checksum: number
}

/** How long the members may take to elect their first leader. */
const startupMs = 120_000

/**
 * Runs one seed in a new world, with only the given random faults if there is a list. `simulateCluster`, the server's
 * campaign and shrinking all run their seeds through here. Node.js must already be intercepted.
 */
export async function runSeed(setup: Setup, seed: number, only?: readonly number[]): Promise<Run> {
  const { configs, faults, timeLimit, scenario, hasFullTimeline } = setup
  const waits: string[] = []
  const world = new SimulatedWorld(seed, configs, setup.bottlenecks, setup.speeds)
  const { loop, machines, sideEffects } = world.site

  void world.process(scenarioHost, async () => {
    await waitForStartup(world)

    const overdue = `the scenario did not finish within ${timeLimit} ms of simulated time: it hangs, or needs a higher timeLimit`
    loop.schedule.after(timeLimit, () => {
      waits.push(...world.waits())
      loop.fail(new Error(overdue))
    })

    await setup.prepare?.(world)
    if (faults.length > 0) world.startFaults(faults, only)
    await scenario(world)

    // One more event, so that Node.js first reports the rejections that the scenario left unhandled.
    loop.schedule.after(0, () => loop.stop())
  })

  await loop.run(setup.signal)
  for (const { process } of machines.values()) process.kill()

  const { numbers: randomFaults, records } = world.faults
  const timeline = world.site.timeline.entries
  const { failure, now: duration, callbacks, checksum } = loop
  return {
    seed,
    failure,
    timeline,
    hasFullTimeline,
    waits,
    randomFaults,
    faults: records.length,
    duration,
    sideEffects,
    callbacks,
    checksum,
  }
}

async function waitForStartup(world: SimulatedWorld): Promise<void> {
  const { loop } = world.site
  const tooSlow = `the members elected no leader within ${startupMs} ms of simulated time: their links or disks are too slow`

  const deadline = setTimeout(() => loop.fail(new Error(tooSlow)), startupMs)
  await world.followedBy(world.members.length)
  clearTimeout(deadline)

  // After the first election, the members publish their metadata. That takes fewer round trips and syncs than the
  // election did, so it is enough to wait as long again as the run has lasted so far.
  if (world.members.length > 0) await sleep(Math.max(200, loop.now))
}
