/**
 * Runs a protocol on Node.js, with a real clock, disk and network.
 *
 * @module
 */
export type { AddressOptions } from '../runtime/member-addresses.ts'
export type { MemberTls, TlsFiles } from '../runtime/member-tls.ts'
export { runParticipant } from '../runtime/run-participant.ts'
export type { RunningParticipant } from '../runtime/run-participant.ts'
export { Ed25519Signatures, Ed25519Verifier, nativeDigest } from '../runtime/signatures.ts'
export { StartFailed, type StartFailedDetail } from '../runtime/start-failed.ts'

// These are not deprecated. They come from `legacy` because they make `respond` optional, which environments built for
// an earlier release lack.
export type { MachineEnvironment, RunParticipantOptions } from './legacy/adapters/run-participant.ts'

// Deprecated names that earlier releases exported.
export * from './legacy/runtime.ts'
