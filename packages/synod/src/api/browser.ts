/**
 * The part of `synod` that runs on every platform: the interfaces that protocols implement, and the error classes.
 *
 * @module
 */
export { assert, AssertionFailed, present } from '../core/assert.ts'
export { decodeUtf8, encodeUtf8, Malformed, Reader, Writer, type Codec } from '../core/codec.ts'
export type { Clocked, Command, Environment, Membership, NodeId, Protocol, TimerName } from '../core/contract.ts'
export { Rejected, SynodError, Unknown, type Failure, type RejectedDetail, type UnknownDetail } from '../core/errors.ts'
export type { Invariant } from '../core/invariant.ts'
export { simpleMembership } from '../core/membership.ts'
export { DiskError, type DiskErrorCode, type Halt, type Logger, type StateMachine } from '../core/ports.ts'
export { majority } from '../core/quorum.ts'
export { choose, seeded, type RandomState } from '../core/random.ts'
export type { Signs } from '../core/signatures.ts'
export { subprotocolEnvironment, subprotocolTimer, type SubprotocolEnvironment } from '../core/subprotocol.ts'
