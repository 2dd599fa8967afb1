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
export type { FaultType } from '../simulation/fault-types.ts'
export type { SpeedOptions } from '../simulation/os/speeds.ts'
export { simulateCluster } from '../simulation/simulate-cluster.ts'
export type { SimulateClusterOptions } from '../simulation/options.ts'
export type { SimulationSummary } from '../simulation/simulate-cluster.ts'
export type { InjectOptions } from '../simulation/world.ts'

// `World` is not deprecated. It comes from `legacy` because it lets an older test double omit the newer `compact`.
export type { World } from './legacy/adapters/world.ts'
