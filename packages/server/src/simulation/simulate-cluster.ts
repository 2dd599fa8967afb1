import timerPromises, { setTimeout as sleep } from 'node:timers/promises'
import { isError } from 'synod/internal/core'
import { loadReplicate } from 'synod/internal/replicate'
import { prepareFetch } from './node/fetch.ts'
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

// This runs on import, before the test loads libraries that save functions such as `setTimeout`.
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
 * starts when the cluster has a leader, and random faults occur from then until it calls `world.heal`. Every
 * second minute is free of them.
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
  if (running.getStore() !== undefined) throw new TypeError('simulateCluster cannot be called inside a scenario')
  checkSimulateOptions(options)

  const { signal, seed = 1 } = options
  const tasks = tasksOf(options)

  try {
    if (signal?.aborted === true) throw abortedIn(seed, signal)

    const passes =
      scenario instanceof URL ? playInThreads(options, scenario, tasks) : playHere(setupOf(options, scenario), tasks)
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

function* tasksOf({ seed, seeds, onlyFaults, determinism }: SimulateClusterOptions): Generator<SeedTask> {
  const requested = seeds ?? (seed === undefined ? defaultSeeds : 1)
  const count = onlyFaults === undefined ? requested : 1
  const repeats = count > 1 && determinism !== 'off'

  for (let i = 0; i < count; i++)
    yield { seed: (seed ?? 1) + i, onlyFaults, isRepeated: repeats && i % seedsPerRepeat === 0 }
}

/** Runs the seeds one after another in this thread. */
async function* playHere(setup: Setup, tasks: Iterable<SeedTask>): AsyncGenerator<Pass> {
  await loadReplicate()
  await prepareFetch()

  const restore = intercept()
  try {
    checkNamedImports()
    for (const task of tasks) yield await playSeed(setup, task)
  } finally {
    restore()
  }
}

/**
 * Throws unless the named import `sleep` has followed the replacement of the timers. Jest gives each test file copies
 * of the named exports of Node.js, which would remain the real timers.
 */
function checkNamedImports(): void {
  if (sleep === timerPromises.setTimeout) return

  throw new Error(
    'simulateCluster cannot run a function here, because this test runner does not let it replace the timers of ' +
      'Node.js. Under Jest, make the scenario the default export of a module, and pass its URL: ' +
      "simulateCluster(options, new URL('./scenario.mjs', import.meta.url))",
  )
}

async function summarize(passes: AsyncIterable<Pass>, options: SimulateClusterOptions): Promise<SimulationSummary> {
  const summary = { seeds: 0, simulatedTime: 0, faults: 0 }
  let hasWarned = false
  let sideEffectWarning: string | undefined

  for await (const { duration, faults, sideEffects, difference } of passes) {
    sideEffectWarning ??= warningAbout(sideEffects)
    summary.seeds++
    summary.simulatedTime += duration
    summary.faults += faults

    if (difference === undefined || hasWarned) continue
    if (options.determinism === 'fail') throw new Error(difference)
    process.emitWarning(`simulateCluster: ${difference}`)
    hasWarned = true
  }

  if (sideEffectWarning !== undefined) process.emitWarning(sideEffectWarning)
  if (summary.faults === 0 && randomFaultTypes(options).length > 0 && summary.seeds > 1) {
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
