/**
 * Simulated clusters and attacks, for experiments with a protocol. To test a state machine for `replicate`, import
 * `synod/simulate-replicas`.
 *
 * @module
 */
export { keepApart, roundsWithConfirmation, type KeptApart } from '../lab/ben-or/common-coin-schedulers.ts'
export { expectedRounds, roundsAgainstTheWorst } from '../lab/ben-or/worst-scheduler.ts'
export { doubleSpendSucceeds, type DoubleSpendAttack } from '../lab/proof-of-work/double-spend-race.ts'
export type { ManualEnvironment } from '../testing/manual-environment.ts'
export { ManualWorld, type ManualWorldOptions, type UnderWay } from '../testing/manual-world.ts'
export { RaftWorld, type RaftWorldOptions } from '../testing/raft-world.ts'
