import { setTimeout as sleep } from 'node:timers/promises'
import type { Bottleneck } from 'synod/internal/simulator'
import type { ServerConfig } from '../config/server-config.ts'
import type { FaultType } from './fault-types.ts'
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
  /** Links, disks and state machines that are slow for the whole run. */
  readonly bottlenecks?: readonly Bottleneck[]
  /** The user's settings for the speed of the simulated hardware. */
  readonly speeds?: SpeedOptions
  /** How long the scenario may take, in milliseconds of simulated time. */
  readonly timeLimit: number
  /** Whether a failure's timeline shows every call, instead of folding the uneventful ones. */
  readonly hasFullTimeline?: boolean
  /** When it is aborted, the run fails with the signal's reason. */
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
  /** The calls, faults and other events of the run, which are printed if it fails. */
  readonly timeline: readonly TimelineEntry[]
  /** Copied from the `Setup`. Undefined if the user has no way to ask for a full timeline. */
  readonly hasFullTimeline: boolean | undefined
  /** Who waited for what, if the run has reached its time limit. */
  readonly waits: readonly string[]
  /** The identifying numbers of the random faults that have begun. A replay selects faults by these. */
  readonly randomFaults: readonly number[]
  /** How many faults have begun, random and scripted. */
  readonly faults: number
  /** The simulated time at which the run ended, in milliseconds. */
  readonly duration: number
  /** By the name of a simulated host: its first call that changed a real file or ran a real program. */
  readonly sideEffects: ReadonlyMap<string, string>
  /** The number of callbacks that ran, as a measure of the run's cost. */
  readonly callbacks: number
  /** A hash of the times of all callbacks. Two runs of a deterministic scenario have the same one. */
  readonly checksum: number
}

/** How long the members may take to elect their first leader. */
const firstElectionLimitMs = 120_000

/**
 * Runs one seed in a new world. A replay can pass some of an earlier run's `randomFaults` as `only`, to leave out the
 * others. The caller must already have called `intercept`, which puts the timers and sockets of Node.js under the
 * simulation.
 */
export async function runSeed(setup: Setup, seed: number, only?: readonly number[]): Promise<Run> {
  const { configs, faults, timeLimit, scenario, hasFullTimeline } = setup
  const waits: string[] = []
  const world = new SimulatedWorld(seed, configs, setup.bottlenecks, setup.speeds)
  const { loop, machines, sideEffects } = world.site

  // The scenario is itself a simulated process. It only begins to run in `loop.run` below.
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

    // Stop in the next event and not right now, so that Node.js can still report the scenario's unhandled rejections.
    loop.schedule.after(0, () => loop.stop())
  })

  await loop.run(setup.signal)
  for (const { process } of machines.values()) process.kill()

  const { randomFaultNumbers: randomFaults, records } = world.faults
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

/** Waits until all members follow one leader, and the cluster is idle. */
async function waitForStartup(world: SimulatedWorld): Promise<void> {
  const { loop } = world.site
  const tooSlow = `the members elected no leader within ${firstElectionLimitMs} ms of simulated time: their links or disks are too slow`

  const deadline = setTimeout(() => loop.fail(new Error(tooSlow)), firstElectionLimitMs)
  await world.waitForLeader(world.members.length)
  clearTimeout(deadline)

  // After the first election, the members publish their metadata. That takes fewer round trips and syncs than the
  // election did, so it is enough to wait as long again as the run has lasted so far.
  if (world.members.length > 0) await sleep(Math.max(200, loop.now))
}
