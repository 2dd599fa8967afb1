/**
 * The part of `synod` that runs on every platform: the interfaces that protocols implement, and the error classes.
 *
 * @module
 */
export { assert, AssertionFailed, present } from '../core/assert.ts'
export { decodeUtf8, encodeUtf8, Malformed, Reader, Writer, type Codec, type Urgency } from '../core/codec.ts'
export type {
  AnswersReads,
  ByzantineEngine,
  ChangeRefused,
  ChangesMembership,
  Clocked,
  Command,
  Dated,
  Decides,
  EngineStatus,
  Environment,
  FaultModel,
  Index,
  InstallsSnapshots,
  Leads,
  LinkDelays,
  Membership,
  MembershipChange,
  Milliseconds,
  Mines,
  NodeId,
  Protocol,
  ReadId,
  Reorganizes,
  LogEnd,
  SalvagedLog,
  SnapshotId,
  TakesSnapshots,
  Term,
  TimerName,
} from '../core/contract.ts'
export { Rejected, SynodError, Unknown, type Failure, type RejectedDetail, type UnknownDetail } from '../core/errors.ts'
export type { Invariant, Watch } from '../core/invariant.ts'
export { simpleMembership } from '../core/membership.ts'
export { DiskError } from '../core/ports.ts'
export type {
  Channel,
  Checksum,
  Clock,
  Disk,
  DiskErrorCode,
  Halt,
  Hello,
  Host,
  Increments,
  Introduction,
  Links,
  Logger,
  Ports,
  Refusal,
  SnapshotSink,
  SnapshotSource,
  StateMachine,
  Watermark,
} from '../core/ports.ts'
export { majority } from '../core/quorum.ts'
export { choose, seeded, type RandomState } from '../core/random.ts'
export type { Digest, Digests } from '../core/sha256.ts'
export type { Signature, Signs } from '../core/signatures.ts'
export { Subprotocol, subprotocolEnvironment, subprotocolTimer } from '../core/subprotocol.ts'
export type { SubprotocolEnvironment } from '../core/subprotocol.ts'
export { byzantineFaults, crashFaults } from '../core/fault-model.ts'

// This type is not deprecated. It comes from `legacy` because it also accepts engines that were written for an earlier
// release.
export type { LogEngine } from './legacy/adapters/engine.ts'

// Deprecated names that earlier releases exported.
export * from './legacy/browser.ts'
