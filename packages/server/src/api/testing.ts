/**
 * Tests your own code against a real Synod cluster, under faults, in deterministic simulated time.
 *
 * ```ts
 * await simulateCluster({ members: 3, seeds: 200 }, async (world) => {
 *   const workers = ['a', 'b'].map((name) => world.process(name, () => runWorker(world.connect())))
 *   await setTimeout(60_000)   // a simulated minute of random faults
 *   await world.heal()
 *   await Promise.all(workers)
 * })
 * ```
 *
 * @module
 */
export type { SimulateClusterOptions } from '../simulation/options.ts'
export { simulateCluster, type SimulationSummary } from '../simulation/simulate-cluster.ts'
export type { World } from '../simulation/world.ts'
