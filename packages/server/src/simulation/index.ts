// For the benchmarks, which need other member settings than `simulateCluster` has.
export { clientUrlOf, installed, memberConfigs } from './member-program.ts'
export { intercept } from './node/interception.ts'
export { runSeed } from './run.ts'
export type { Setup } from './run.ts'
export type { SimulatedWorld } from './simulated-world.ts'
