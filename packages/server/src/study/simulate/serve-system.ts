import { parentPort } from 'node:worker_threads'
import type { SimulateSeed, System, SystemTask } from './systems.ts'

/**
 * The main function of a worker thread that simulates a system. It runs the parent thread's seeds, one at a time.
 *
 * `beats` is a counter in shared memory, which this thread keeps incrementing. If simulated code gets stuck in a loop,
 * the counter stops, and the parent knows that the thread hangs.
 */
export async function serveSystem(system: System, beats: Int32Array): Promise<void> {
  const simulateSeed = await load(system, () => Atomics.add(beats, 0, 1))

  parentPort?.on('message', (task: SystemTask) => {
    // A rejection is left unhandled on purpose. It ends the thread, and the parent reports that with the seed.
    // The empty list says that no buffers are transferred with the message.
    void simulateSeed(task).then((run) => parentPort?.postMessage(run, []))
  })
}

async function load(system: System, beat: () => void): Promise<SimulateSeed> {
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
