/**
 * Tests a state machine for `replicate` in simulated clusters.
 *
 * @module
 */
export { simulateReplicas, type SimulateReplicasOptions } from '../testing/replicas/simulate-replicas.ts'
export type { SimulatedReplicas } from '../testing/replicas/simulated-replicas.ts'
