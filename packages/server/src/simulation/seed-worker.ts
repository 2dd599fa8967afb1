import { inspect } from 'node:util'
import { parentPort, workerData } from 'node:worker_threads'
import { isError } from 'synod/internal/core'
import { loadReplicate } from 'synod/internal/replicate'
import { prepareFetch } from './node/fetch.ts'
import { intercept, interceptSavedFunctions } from './node/interception.ts'
import { setupOf } from './options.ts'
import { playSeed } from './play-seed.ts'
import type { SeedTask } from './play-seed.ts'
import type { Setup } from './run.ts'
import type { SeedReply, SeedWorkerData } from './seed-threads.ts'

// The program of a thread of `playInThreads`. It imports the scenario's module, and then runs one seed for each
// message. It increments `beats`, a counter that the parent watches, every second. If a callback of the scenario never
// returns, the counter stops, and the parent terminates the thread.

const { options, module, beats } = workerData as SeedWorkerData & { readonly beats: Int32Array }
setInterval(() => Atomics.add(beats, 0, 1), 1000)

async function load(): Promise<Setup> {
  interceptSavedFunctions()

  const { default: scenario } = (await import(module).catch((cause: unknown) => {
    const remedy = 'Node.js must be able to import it without the test runner'
    throw new Error(`simulateCluster could not load ${module}: ${String(cause)}. ${remedy}.`, { cause })
  })) as { readonly default?: Setup['scenario'] }
  if (typeof scenario !== 'function')
    throw new TypeError(`simulateCluster: ${module} must export the scenario's function as its default`)

  await loadReplicate()
  await prepareFetch()
  intercept()
  return setupOf(options, scenario)
}

/** Replaces the error's cause with a copy or a text, because a scenario may throw what cannot be sent to the parent. */
function transferable(error: Error): Error {
  const { cause } = error
  if (isError(cause)) error.cause = Object.assign(new Error(cause.message), { stack: cause.stack })
  else if (cause !== undefined) error.cause = inspect(cause)
  return error
}

let setup: Promise<Setup> | undefined

async function serve(task: SeedTask): Promise<void> {
  setup ??= load()
  const reply: SeedReply = await setup.then(async (loaded) => playSeed(loaded, task)).catch(transferable)

  // A thread's output is lost if it is terminated before its parent has received it.
  for (const stream of [process.stdout, process.stderr]) await new Promise((resolve) => stream.write('', resolve))
  parentPort?.postMessage(reply, [])
}

parentPort?.on('message', (task: SeedTask) => void serve(task))
