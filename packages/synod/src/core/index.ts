/**
 * The interfaces that every protocol of Synod implements, and the helpers that all modules share.
 *
 * @module
 */
export { assert, AssertionFailed, present } from './assert.ts'
export { Forked } from './forked.ts'
export { crc32 } from './checksum.ts'
export { joinBytes } from './bytes.ts'
export {
  decodeUtf8,
  encodeUtf8,
  formatVersions,
  Incompatible,
  isSameBytes,
  Malformed,
  Reader,
  Writer,
} from './codec.ts'
export { readList, readOptional, writeList, writeOptional } from './codec-parts.ts'
export { readLogEntry, readPlacedMembers, readPlacedMemberships, readSnapshotId } from './codec-parts.ts'
export { writeLogEntry, writePlacedMembers, writePlacedMemberships, writeSnapshotId } from './codec-parts.ts'
export type { Codec, Urgency, VersionRange } from './codec.ts'
export type {
  AnswersReads,
  ByzantineEngine,
  ChangeRefused,
  ChangesMembership,
  Clocked,
  Command,
  Dated,
  Decides,
  Environment,
  FaultModel,
  Index,
  InstallsSnapshots,
  TakesSnapshots,
  Leads,
  LinkDelays,
  LogEngine,
  Membership,
  MembershipChange,
  Milliseconds,
  Mines,
  NodeId,
  Protocol,
  ReadId,
  RecoveryStage,
  Reorganizes,
  SlowSyncs,
  LogEnd,
  SalvagedLog,
  SnapshotId,
  EngineStatus,
  Term,
  TimerName,
} from './contract.ts'
export { isByzantineEngine, isNodeId } from './contract.ts'
export { isLaterPosition, type LogPosition } from './log-position.ts'
export { interruptible } from './interruptible.ts'
export { recognizeInAllCopies, sharedWeakMap } from './copies.ts'
export { overlay } from './overlay.ts'
export { byzantineFaults, crashFaults } from './fault-model.ts'
export { exp, ln, lnErfc } from './portable-math.ts'
export { Rejected, SynodError, Unknown } from './errors.ts'
export type { Failure, RejectedDetail } from './errors.ts'
export { DiskError } from './ports.ts'
export type {
  Channel,
  Checksum,
  Clock,
  Disk,
  DiskErrorCode,
  Halt,
  Hello,
  Watermark,
  Host,
  Introduction,
  Links,
  Logger,
  Ports,
  Refusal,
  Increments,
  SnapshotSink,
  SnapshotSource,
  StateMachine,
  StoredState,
} from './ports.ts'
export { doublingBounds, Histogram } from './histogram.ts'
export { beginFrame, openFrame, sealFrame } from './frame.ts'
export type { Invariant, Watch } from './invariant.ts'
export {
  isJoint,
  isSameMembership,
  membersOf,
  readMembership,
  membershipProblem,
  simpleMembership,
  writeMembership,
} from './membership.ts'
export { handshakeFailure, tlsFailure, tlsReason } from './tls-failure.ts'
export { applyMembershipSteps, type MembershipStep } from './membership-steps.ts'
export { planChanges, refused, refuseWithoutQuorum } from './reconfiguration.ts'
export { subprotocolEnvironment, Subprotocol, subprotocolTimer } from './subprotocol.ts'
export type { SubprotocolEnvironment } from './subprotocol.ts'
export { committedIndex, majority, voteResult } from './quorum.ts'
export type { Electorate, VoteResult } from './quorum.ts'
export { printable } from './printable.ts'
export { isDirectInstance, isError, isInstance, isPlainObject, isPrototypeOf, messageOf } from './realms.ts'
export { choose, random, seeded } from './random.ts'
export type { RandomState } from './random.ts'
export type { Signature, Signs } from './signatures.ts'
export { digestFrom, readWords, sha256, sha256Compress, sha256Start, sha256Words } from './sha256.ts'
export type { Digest, Digests } from './sha256.ts'
export {
  checkElectionTimeouts,
  earlyRetries,
  electionDelay,
  electionSyncs,
  transferSyncs,
  firstElectionDelay,
} from './election-delay.ts'
export { notPromise, violationOf } from './user-code.ts'
export { checkOptions, checkSpelling, checkValue } from './options.ts'
export { aBoolean, aFunction, anArray, anObject, anyValue, aString, oneOf } from './options.ts'
export { anIntegerFrom, aNonNegativeNumber, aNumber, aPositiveNumber } from './options.ts'
export type { Advice, Rule, Rules } from './options.ts'
export { readSwitch, withSwitches } from './switches.ts'
export { hasGivenUp, type Caller } from './caller.ts'
export { Queue } from './queue.ts'
export { Slab } from './slab.ts'
export { finish, sortedInSteps, type RunSteps, type Steps } from './steps.ts'
export type { LogSpan, LogSummary } from './log-summary.ts'
export { readLogSummary, writeLogSummary } from './log-summary-codec.ts'
export { noWatermark, readWatermark, writeWatermark } from './watermark.ts'
export type { ApplyControl, Blocker } from './ports.ts'
export {
  commitBeforeRoundTrip,
  isDistant,
  isInTransit,
  longestRoundTrip,
  rememberCommit,
  significantRoundTrip,
} from './link-delays.ts'
export { generationOf, isRecoveryTerm, recoveryTermAfter, unanimousResult } from './recovery.ts'
export { isRestoreName, readConsent, restoreNameRule } from './restore-names.ts'
export type { OptionValues, SharedRules, Wait } from './shared-rules.ts'
