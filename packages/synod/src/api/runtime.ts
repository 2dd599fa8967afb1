/**
 * Runs a protocol on Node.js, with a real clock, disk and network.
 *
 * @module
 */
export type { MemberTls } from '../runtime/member-tls.ts'
export type { RunParticipantOptions } from '../runtime/participant-options.ts'
export { runParticipant, type RunningParticipant } from '../runtime/run-participant.ts'
export { Ed25519Signatures } from '../runtime/signatures.ts'
export { StartFailed } from '../runtime/start-failed.ts'
