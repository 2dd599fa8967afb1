/**
 * Simulated clusters for testing a protocol, an engine or a member. To test a state machine for `replicate`, import
 * `synod/simulate-replicas`.
 *
 * @module
 */
export { keepApart, roundsWithConfirmation } from '../lab/ben-or/common-coin-schedulers.ts'
export { expectedRounds, roundsAgainstTheWorst } from '../lab/ben-or/worst-scheduler.ts'
export type { KeptApart } from '../lab/ben-or/common-coin-schedulers.ts'
export type { EngineNode } from '../lab/log-engine/suite/engine-member.ts'
export type { Claim, LogEngineSuiteOptions } from '../lab/log-engine/suite/log-engine-suite.ts'
export { doubleSpendSucceeds, type DoubleSpendAttack } from '../lab/proof-of-work/double-spend-race.ts'
export type { ManualEnvironment } from '../testing/manual-environment.ts'
export { ManualWorld, type Decided, type ManualWorldOptions, type UnderWay } from '../testing/manual-world.ts'
export type { MemberWorldOptions } from '../testing/member-world.ts'
export type { RaftWorldOptions } from '../testing/raft-world.ts'

// These are not deprecated. They come from `legacy` because they also support programs that were written for earlier
// releases: they accept the engines of those releases, and their members still have the old property names.
export { logEngineClaims, type LogEngineParts } from './legacy/adapters/log-engine-suite.ts'
export { MemberWorld, RaftWorld, type EngineParts } from './legacy/adapters/worlds.ts'

// Deprecated names that earlier releases exported.
export * from './legacy/testing.ts'
