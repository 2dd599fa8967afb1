/**
 * Runs synchronous algorithms, which assume bounded message delay, by implementing their rounds with timers.
 *
 * @module
 */
export { lockStepCodec } from './codec.ts'
export { signedValueCodec } from './signed-value-codec.ts'
export { interactiveConsistency, lockStepInvariants } from './invariants.ts'
export type { FinalProperty, Finished } from './invariants.ts'
export { LockStep } from './lock-step.ts'
export type { LockStepEnvironment } from './lock-step.ts'
export type { Joined, LockStepMessage } from './messages.ts'
export { countersigned, isSound } from './signed-value.ts'
export type { Scope, SignatureOf, SignedValue, SigningEnvironment } from './signed-value.ts'
export type { LockStepState } from './state.ts'
export type { Incoming, Outgoing, Synchronous, Value } from './synchronous.ts'
export type { Timing } from './timing.ts'
