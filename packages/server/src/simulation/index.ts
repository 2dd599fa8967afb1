// The internals of the cluster simulation that the benchmarks use. They need member settings that the public
// `simulateCluster` does not offer, so they call `intercept` and `runSeed` themselves.
export { clientUrlOf, memberConfigs } from './member-configs.ts'
export { installed } from './member-log.ts'
export { intercept } from './node/interception.ts'
export { runSeed } from './run.ts'
export type { Setup } from './run.ts'
export type { SimulatedWorld } from './simulated-world.ts'
