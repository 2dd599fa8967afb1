/**
 * Ben-Or's randomized binary consensus. It makes no timing assumptions, and terminates with probability 1.
 *
 * @module
 */
export { BenOr, roundsKeptAhead } from './ben-or.ts'
export type { BenOrEnvironment } from './ben-or.ts'
export { benOrCodec } from './codec.ts'
export { isIrrelevant } from './irrelevant-messages.ts'
export { benOrInvariants } from './invariants.ts'
export type { Bit, ByNode, Choice, Decided, Durable, Exchange, Message, Vote } from './messages.ts'
export { commonCoin, defaultBenOrOptions, thresholdsOf } from './options.ts'
export type { BenOrOptions } from './options.ts'
export { initialState } from './state.ts'
export type { BenOrState } from './state.ts'
