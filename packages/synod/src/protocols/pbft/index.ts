/**
 * Practical Byzantine Fault Tolerance: replicas agree on one order of commands although some of them lie.
 *
 * ```ts
 * const pbft = new Pbft(env, ['a', 'b', 'c', 'd'], defaultPbftOptions)   // env: the effects, which include signatures
 * pbft.start()
 * pbft.propose(command)                            // env.decide(sequence, view, command) follows on all replicas
 * pbft.receive(message, from)                      // … and pbft.timeout(name), as they happen
 * ```
 *
 * The README beside this file follows the paper section by section, and lists the differences between this code and the
 * paper.
 *
 * @module
 */
export { Audit } from './audit.ts'
export type { Auditor, Contradiction } from './audit.ts'
export { pbftCodec } from './codec.ts'
export { durablePart, fold, lose } from './durable.ts'
export { pbftInvariants, viewsStayTogether } from './invariants.ts'
export type { PbftNode } from './invariants.ts'
export type {
  Bundle,
  Checkpoint,
  Commit,
  CommitCertificate,
  Content,
  Durable,
  Entries,
  Entry,
  ExecutedState,
  Fetch,
  FetchRequest,
  Message,
  NewView,
  Prepare,
  PreparedCertificate,
  PrePrepare,
  Proposal,
  Request,
  Sequence,
  Signed,
  SingleMessage,
  Snapshot,
  StableCheckpoint,
  Stabilized,
  Status,
  View,
  ViewChange,
  Voting,
  Vouch,
} from './messages.ts'
export { inheritanceOf } from './new-view.ts'
export type { Inheritance } from './new-view.ts'
export { defaultPbftOptions } from './options.ts'
export type { PbftOptions } from './options.ts'
export type { PbftEnvironment } from './pbft-context.ts'
export { Pbft } from './pbft.ts'
export { faultsOf, primaryOf, quorumOf, weakQuorumOf } from './quorums.ts'
export type { Group } from './quorums.ts'
export { restoredHead } from './restored.ts'
export { decidedOf, initialState } from './state.ts'
export type { Awaited, Folding, LoggedEntry, OwnSnapshot, PbftState, Slot, Waiting } from './state.ts'
export { digestOf, nullRequest } from './statements.ts'
