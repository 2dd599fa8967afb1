/** Runs a member on Node.js, with a real clock, files and sockets. */
export { dataDirectories, type DataDirectory } from './disk/data-directory.ts'
export { type DirectoryLock, lockDirectory, lockOwner } from './disk/directory-lock.ts'
export { hasExclusiveFlock } from './disk/file-locks.ts'
export { findForeignData, type ForeignData } from './disk/foreign-data.ts'
export { GuardedHost } from './guarded-host.ts'
export { guardedLogger } from './guarded-logger.ts'
export { type LaunchedMember, launchMember, type ProcessParts, type SigningKeys } from './launch-member.ts'
export { askSeeds, type Discovery, type JoinFailure, resolveIdentity } from './resolve-identity.ts'
export { createDirectory, NodeDisk } from './disk/node-disk.ts'
export { ReadOnlyDisk } from './disk/read-only-disk.ts'
export type { MemberTls } from './member-addresses.ts'
export { type DiskCounters, durationBounds } from './disk/metered-disk.ts'
export { nativeChecksum } from './node-ports.ts'
export {
  type MachineEnvironment,
  runParticipant,
  type RunningParticipant,
  type RunParticipantOptions,
} from './run-participant.ts'
export { HaltedAtStart, type RunningMember } from './start-member.ts'
export { lastCommonName, secureContextOf } from '../platform/index.ts'
export { type Resolvers, startInterval, startTimeout, withResolvers } from '../platform/index.ts'
export { addedKeyProblem } from './added-member-keys.ts'
export { Ed25519Signatures, Ed25519Verifier, nativeDigest } from './signatures.ts'
export { StartFailed } from './start-failed.ts'
export { storedIdentity } from './resolve-identity.ts'
export { syncDirectory } from './disk/sync-directory.ts'
export type { PeerTls } from './transport/authentication.ts'
export { alternativeNames, memberNamesIn, memberUri, namesHost } from './transport/certificate-names.ts'
export { askForIntroduction } from './transport/introduction.ts'
export { type PeerTraffic } from './transport/traffic.ts'
export type { AddressBook } from './transport/peer.ts'
export { Transport } from './transport/transport.ts'
