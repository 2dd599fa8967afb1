import timerPromises, { setTimeout as sleep } from 'node:timers/promises'
import { isError } from 'synod/internal/core'
import { loadReplicate } from 'synod/internal/replicate'
import { prepareFetch } from './node/network/fetch.ts'
import { intercept, interceptSavedFunctions } from './node/interception.ts'
import { checkSimulateOptions, randomFaultTypes, setupOf } from './options.ts'
import type { SimulateClusterOptions } from './options.ts'
import { running } from './os/process.ts'
import { scenarioHost } from './os/speeds.ts'
import { abortedIn, playSeed } from './play-seed.ts'
import type { Pass, SeedTask } from './play-seed.ts'
import type { Setup } from './run.ts'
import { playInThreads } from './seed-threads.ts'
import type { World } from './world.ts'

// Libraries save functions such as `setTimeout` when they are imported. So those functions are replaced right now, as
// this module is imported, before the test imports any such library.
interceptSavedFunctions()

/** The totals of all seeds of a `simulateCluster` call. */
export interface SimulationSummary {
  /** The number of seeds that ran. */
  readonly seeds: number
  /** The simulated time in milliseconds. */
  readonly simulatedTime: number
  /** The number of faults, random and scripted. */
  readonly faults: number
}

/**
 * Runs `scenario` for each seed, against real Synod members on simulated networks, disks and clocks. The scenario
 * starts when the cluster has a leader, and random faults occur from then until it calls `world.heal`. Minutes with
 * faults alternate with minutes without.
 *
 * Inside the scenario, timers, clocks and random numbers follow the simulation. Code outside it is not affected.
 *
 * If `scenario` is the URL of a module that exports the function as its default, the seeds run on all cores.
 *
 * Rejects at the first seed that fails. The error has a timeline and the options that replay the run, and its `cause`
 * is the original error. Some seeds run more than once, so the scenario must create all of its state itself.
 */
export async function simulateCluster(
  options: SimulateClusterOptions,
  scenario: URL | ((world: World) => Promise<unknown>),
): Promise<SimulationSummary> {
  if (typeof scenario !== 'function' && !(scenario instanceof URL))
    throw new TypeError("simulateCluster(options, scenario) needs a function, or a module's URL object")

  const isInsideSimulatedProcess = running.getStore() !== undefined
  if (isInsideSimulatedProcess) throw new TypeError('simulateCluster cannot be called inside a scenario')
  checkSimulateOptions(options)

  const { signal, seed: firstSeed = 1 } = options
  const tasks = tasksOf(options)

  try {
    if (signal?.aborted === true) throw abortedIn(firstSeed, signal)

    // Both ways yield a result (a `Pass`) for each seed that passes, and throw at the first that fails.
    const passes =
      scenario instanceof URL
        ? playInThreads(options, scenario, tasks)
        : playInThisThread(setupOf(options, scenario), tasks)
    return await summarize(passes, options)
  } catch (error) {
    // A test runner aborts the signal when the test times out, and then ignores its result. So print the error too.
    if (signal?.aborted === true && isError(error)) process.emitWarning(error.message)
    throw error
  }
}

const defaultSeeds = 20
/** One in this many seeds is run twice, to check that the scenario is deterministic. */
const seedsPerRepeat = 50

/** The seeds to run. A replay, which has `onlyFaults`, is always a single seed. */
function* tasksOf({ seed, seeds, onlyFaults, determinism }: SimulateClusterOptions): Generator<SeedTask> {
  const firstSeed = seed ?? 1
  const requestedCount = seeds ?? (seed === undefined ? defaultSeeds : 1)
  const count = onlyFaults === undefined ? requestedCount : 1
  const checksDeterminism = count > 1 && determinism !== 'off'

  for (let i = 0; i < count; i++)
    yield { seed: firstSeed + i, onlyFaults, isRepeated: checksDeterminism && i % seedsPerRepeat === 0 }
}

async function* playInThisThread(setup: Setup, tasks: Iterable<SeedTask>): AsyncGenerator<Pass> {
  // These load code on first use, which takes real time. That must not happen in the middle of a simulated run.
  await loadReplicate()
  await prepareFetch()

  // Put the timers, clocks and sockets of Node.js under the control of the simulation.
  const undoInterception = intercept()
  try {
    checkTimersAreReplaced()
    for (const task of tasks) yield await playSeed(setup, task)
  } finally {
    undoInterception()
  }
}

/**
 * `intercept` replaces functions on the modules of Node.js, and named imports such as this file's `sleep` normally
 * follow that change. But Jest gives each test file copies of the named exports, so they would remain the real timers.
 * Comparing the named import with the module's current function detects that.
 */
function checkTimersAreReplaced(): void {
  if (sleep === timerPromises.setTimeout) return

  throw new Error(
    'simulateCluster cannot run a function here, because this test runner does not let it replace the timers of ' +
      'Node.js. Under Jest, make the scenario the default export of a module, and pass its URL: ' +
      "simulateCluster(options, new URL('./scenario.mjs', import.meta.url))",
  )
}

/** Adds up the seeds' results, and warns once of each problem that makes the test weaker than it looks. */
async function summarize(passes: AsyncIterable<Pass>, options: SimulateClusterOptions): Promise<SimulationSummary> {
  const summary = { seeds: 0, simulatedTime: 0, faults: 0 }
  let hasWarnedOfDifference = false
  let sideEffectWarning: string | undefined

  for await (const { duration, faults, sideEffects, difference } of passes) {
    sideEffectWarning ??= warningAbout(sideEffects)
    summary.seeds++
    summary.simulatedTime += duration
    summary.faults += faults

    // A `difference` means that the seed ran twice, with different events: the scenario is not deterministic.
    if (difference !== undefined && !hasWarnedOfDifference) {
      if (options.determinism === 'fail') throw new Error(difference)
      process.emitWarning(`simulateCluster: ${difference}`)
      hasWarnedOfDifference = true
    }
  }

  if (sideEffectWarning !== undefined) process.emitWarning(sideEffectWarning)

  const expectsFaults = randomFaultTypes(options).length > 0 && summary.seeds > 1
  if (expectsFaults && summary.faults === 0) {
    process.emitWarning(
      'simulateCluster: every scenario finished or healed the world before its first fault. ' +
        'Let it run longer, or set `faults: []`.',
    )
  }
  return summary
}

/**
 * The warning for the first process that has changed real files or run a real program, if any. Such a process is not
 * tested under faults. The scenario itself is exempt, because it may well write a report.
 */
function warningAbout(sideEffects: Pass['sideEffects']): string | undefined {
  const first = [...sideEffects].find(([host]) => host !== scenarioHost)
  if (first === undefined) return undefined

  const [host, call] = first
  return (
    `simulateCluster: process "${host}" called ${call}, which is not simulated. No fault hits it, and its effects ` +
    'outlast the seed. Replace it with a fake that the scenario creates.'
  )
}
