// In an earlier release, a `Member` had a field `trust`. It listed everything that the member does differently if its
// peers can lie (Byzantine faults) and not just crash. The member now reads `engine.faultModel` instead, and never uses
// `trust`. This file rebuilds the field from the fault model, so that programs that read it keep working.

import { isByzantineEngine, type Index, type NodeId, type SnapshotId } from '../../../core/index.ts'
import type { MemberCore } from '../../../member/base/member-core.ts'
import { believes } from '../../../member/membership/witnesses.ts'
import { messageTypes, type PeerMessage } from '../../../member/base/peer-messages.ts'
import { StateDigest } from '../../../member/snapshots/state-digest.ts'
import type { Distrust } from './engine.ts'

/** The type of `member.trust`, which lists the consequences of the engine's fault model. */
export interface TrustPolicy {
  /** Whether commands and reads go to the leader. If not, the engine accepts them at every member. */
  readonly forwardsToLeader: boolean
  /** If set, a member changes only its own metadata in the membership, and does so through this function. */
  readonly publishContact: Distrust['publish'] | undefined
  /** Whether the member handles this type of message from a peer. */
  acceptsMessage(type: PeerMessage<never>['type']): boolean
  /** Whether a node that this member does not know may connect. */
  readonly admitsStrangers: boolean
  /** Whether a leader ignores a learner (a non-voting member) until the membership names the learner's disk. */
  readonly ignoresLearnersWithoutDisk: boolean
  /** Whether enough peers have made a report about this member, such as its removal, to believe it. */
  believes(reporters: ReadonlySet<NodeId>): boolean
  /** Whether the engine discards its whole log after the disk has lost records. */
  readonly rebuildsAfterLoss: boolean
  /** Whether the engine relies on a snapshot only after enough peers have written the same one. */
  readonly agreesOnSnapshots: boolean
  /** Whether a snapshot that a peer offers may be fetched. */
  expectsSnapshot(snapshot: SnapshotId): boolean
  /** Tells the engine that a snapshot was deleted before the members had agreed on it. */
  abandonSnapshot(index: Index): void
  /** Whether the time and disk space that one peer can occupy with a snapshot transfer are limited. */
  readonly limitsTransfers: boolean
  /** If set, creates the hash of the whole state by which a snapshot is identified. */
  readonly stateDigest?: () => StateDigest
}

export function trustPolicyOf({ engine, digests }: Pick<MemberCore, 'engine' | 'digests'>): TrustPolicy {
  const { isByzantine } = engine.faultModel
  const byzantineEngine = isByzantineEngine(engine) ? engine : undefined

  return {
    forwardsToLeader: !isByzantine,
    publishContact: byzantineEngine?.publishContact.bind(byzantineEngine),
    // If peers can lie, a member accepts only the engine's own messages (`protocol`) and those that need no trust.
    acceptsMessage: (type) => !isByzantine || type === 'protocol' || !messageTypes[type].needsTrust,
    admitsStrangers: !isByzantine,
    ignoresLearnersWithoutDisk: !isByzantine,
    believes: (reporters) => believes(engine, reporters),
    rebuildsAfterLoss: isByzantine,
    agreesOnSnapshots: isByzantine,
    expectsSnapshot: (snapshot) => byzantineEngine?.expectsSnapshot(snapshot) ?? true,
    abandonSnapshot: (index) => byzantineEngine?.abandonSnapshot(index),
    limitsTransfers: isByzantine,
    ...(digests !== undefined && { stateDigest: () => new StateDigest(digests) }),
  }
}
