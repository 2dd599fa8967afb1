/**
 * One member of a cluster. It connects a protocol, a journal and a state machine, and orders their effects. All I/O
 * goes through ports that the caller provides.
 */
export type { MembershipChanged, ChangeAnswer } from './membership/membership-changes.ts'
export { LevelSupport } from './membership/cluster-level.ts'
export { consentIn, mayReplaceContact, signerIn, writeConsent, writeContactWithKey } from './membership/consent.ts'
export {
  addressIn,
  contactLengthMax,
  diskIn,
  extensionIn,
  isContact,
  mergeContact,
  readContact,
  withExtension,
  writeContact,
} from './membership/contact.ts'
export { configuredUrlsOf } from './membership/known-addresses.ts'
export { isAddition } from './membership/change-validation.ts'
export type { ChangeRefusal } from './membership/membership-changes-codec.ts'
export type { Address, Contact } from './membership/contact.ts'
export { Directory, DirectoryUnusable } from './disk/directory.ts'
export type { Identity, Peers } from './disk/directory.ts'
export type { EngineEnvironment } from './base/effects.ts'
export { conditions, isHealthy, spareVoters } from './health/condition.ts'
export type { ClusterHealth, Condition, MemberHealth } from './health/condition.ts'
export type { CommitRecorded } from './disk/durable-commits.ts'
export { Member } from './member.ts'
export { defaultMemberOptions, memberTimeouts } from './base/options.ts'
export type { MemberOptions } from './base/options.ts'
export type { BatchTimings, MemberHooks, MemberParts, ReadTimings } from './base/member-parts.ts'
export type { Replica } from './replica.ts'
export { StateDigest } from './snapshots/state-digest.ts'
export { MemberCounters } from './base/member-counters.ts'
export type { MemberDescription } from './membership/self-description.ts'
export { readPeerMessage, type PeerMessage } from './base/peer-messages.ts'
export type { MemberCore } from './base/member-core.ts'
export type { RequestTracker } from './requests/requests.ts'
export { NothingToSalvage, salvageMember, scanJournal, type Salvaged } from './disk/salvage.ts'
export { chooseSurvivor, parseSurvivor, survivorOf } from './disk/survivors.ts'
export type { Candidate, Survivor, SurvivorChoice } from './disk/survivors.ts'
export { readSnapshot, SnapshotWriter } from './snapshots/snapshot-file.ts'
export { snapshotName } from './snapshots/snapshot-files.ts'
export { formatRestored, restoredSnapshot, writeRestored, type RestoredMember } from './snapshots/restore.ts'
export { defaultOperationBytes } from './requests/proposals.ts'
