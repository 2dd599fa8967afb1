import { inspect } from 'node:util'
import { parentPort, workerData } from 'node:worker_threads'
import { isError } from 'synod/internal/core'
import { loadReplicate } from 'synod/internal/replicate'
import { prepareFetch } from './node/network/fetch.ts'
import { intercept, interceptSavedFunctions } from './node/interception.ts'
import { setupOf } from './options.ts'
import { playSeed } from './play-seed.ts'
import type { SeedTask } from './play-seed.ts'
import type { Setup } from './run.ts'
import type { SeedReply, SeedWorkerData } from './seed-threads.ts'

// The program of a worker thread that runs seeds for `simulateCluster`. Each message from the parent is one seed, and
// gets one reply.

const { options, module, beats } = workerData as SeedWorkerData & { readonly beats: Int32Array }

// `beats` is a counter in shared memory, which the parent watches. If a callback of the scenario never returns, this
// timer no longer runs, the counter stops, and the parent terminates the thread. The first beat comes at once,
// because importing the scenario may hang too.
Atomics.add(beats, 0, 1)
setInterval(() => Atomics.add(beats, 0, 1), 1000)

/** Imports the scenario, and puts this thread's timers, clocks and sockets under the control of the simulation. */
async function loadScenario(): Promise<Setup> {
  // Libraries save functions such as `setTimeout` when they are imported, so replace those before the import.
  interceptSavedFunctions()

  const { default: scenario } = (await import(module).catch((cause: unknown) => {
    const remedy = 'Node.js must be able to import it without the test runner'
    throw new Error(`simulateCluster could not load ${module}: ${String(cause)}. ${remedy}.`, { cause })
  })) as { readonly default?: Setup['scenario'] }
  if (typeof scenario !== 'function')
    throw new TypeError(`simulateCluster: ${module} must export the scenario's function as its default`)

  // These load code on first use, which takes real time. That must not happen in the middle of a simulated run.
  await loadReplicate()
  await prepareFetch()
  intercept()
  return setupOf(options, scenario)
}

/** Replaces the error's cause with a copy or a text, because a scenario may throw what cannot be sent to the parent. */
function makeTransferable(error: Error): Error {
  const { cause } = error
  if (isError(cause)) error.cause = Object.assign(new Error(cause.message), { stack: cause.stack })
  else if (cause !== undefined) error.cause = inspect(cause)
  return error
}

/** The scenario is loaded with the first seed, so that a failure to load it becomes that seed's reply. */
let loading: Promise<Setup> | undefined

async function runAndReply(task: SeedTask): Promise<void> {
  loading ??= loadScenario()
  const reply: SeedReply = await loading.then(async (setup) => playSeed(setup, task)).catch(makeTransferable)

  // After the reply, the parent may terminate this thread, and output that it has not received yet would be lost. The
  // callback of an empty write shows that all earlier output has arrived.
  for (const stream of [process.stdout, process.stderr]) await new Promise((resolve) => stream.write('', resolve))
  parentPort?.postMessage(reply, [])
}

parentPort?.on('message', (task: SeedTask) => void runAndReply(task))
