/**
 * Practical Byzantine Fault Tolerance: replicas agree on the order of commands despite Byzantine faults.
 *
 * @module
 */
export { Audit } from './audit.ts'
export type { Contradiction } from './audit.ts'
export { pbftCodec } from './codec.ts'
export { durablePart, fold, lose } from './durable.ts'
export { pbftInvariants, viewsStayTogether } from './invariants.ts'
export type { PbftNode } from './invariants.ts'
export type {
  Checkpoint,
  Commit,
  Content,
  Durable,
  Message,
  NewView,
  Prepare,
  PreparedCertificate,
  PrePrepare,
  Proposal,
  Request,
  SingleMessage,
  View,
  ViewChange,
  Vouch,
} from './messages.ts'
export { inheritanceOf } from './new-view.ts'
export { defaultPbftOptions } from './options.ts'
export type { PbftOptions } from './options.ts'
export type { PbftEnvironment } from './pbft-context.ts'
export { Pbft } from './pbft.ts'
export { faultsOf, primaryOf, quorumOf } from './quorums.ts'
export type { Group } from './quorums.ts'
export { committedOf } from './reads.ts'
export { restoredHead } from './restored.ts'
export { decidedOf, initialState } from './state.ts'
export type { PbftState } from './state.ts'
export { digestOf, nullRequest } from './statements.ts'
