/**
 * Consensus with unreliable failure detectors: using ◊S for n > 2f, and using S for any f < n.
 *
 * @module
 */
export { ChandraToueg } from './chandra-toueg.ts'
export type { ChandraTouegEnvironment } from './chandra-toueg.ts'
export { chandraTouegCodec, strongCodec } from './codec.ts'
export { isIrrelevant } from './irrelevant-messages.ts'
export { chandraTouegInvariants } from './invariants.ts'
export type { Durable, Message, Round, StrongMessage, Values } from './messages.ts'
export type { ChandraTouegOptions, DetectorMaker } from './options.ts'
export type { ChandraTouegState, StrongState } from './state.ts'
export { StrongConsensus } from './strong.ts'
export type { StrongEnvironment } from './strong.ts'
