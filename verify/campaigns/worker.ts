import { parentPort, workerData } from 'node:worker_threads'
import type { SimulateSeed, System, SystemTask } from './systems.ts'

// The program of each worker thread of `npm run campaign`. It runs the parent thread's seeds, one at a time.
//
// `beats` is a counter in shared memory, which this thread keeps incrementing. If simulated code gets stuck in a loop,
// the counter stops, and the parent knows that the thread hangs.
const { system, beats } = workerData as { readonly system: System; readonly beats: Int32Array }
const beat = (): void => void Atomics.add(beats, 0, 1)
const simulateSeed = await load()

// The parent watches this thread from its first beat.
beat()

parentPort?.on('message', (task: SystemTask) => {
  // A rejection is left unhandled on purpose. It ends the thread, and the parent reports that with the seed.
  // The empty list says that no buffers are transferred with the message.
  void simulateSeed(task).then((run) => parentPort?.postMessage(run, []))
})

async function load(): Promise<SimulateSeed> {
  if (system === 'server') {
    const { prepareServerSeeds } = await import('./server-seeds.ts')
    return prepareServerSeeds(beat)
  }

  const seeds = await import('./replicate-seeds.ts')
  const simulators = {
    replicate: seeds.simulateReplicateSeed,
    joining: seeds.simulateJoiningSeed,
    libsql: seeds.simulateLibsqlSeed,
    pages: seeds.simulatePagesSeed,
  }
  return async (task) => simulators[system](task, beat)
}
