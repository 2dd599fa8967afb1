import { isByzantineEngine, type Index, type NodeId, type SnapshotId } from '../../../core/index.ts'
import type { MemberCore } from '../../../member/member-core.ts'
import { believes } from '../../../member/membership/witnesses.ts'
import { messageTypes, type PeerMessage } from '../../../member/peer-messages.ts'
import { StateDigest } from '../../../member/snapshots/state-digest.ts'
import type { Distrust } from './engine.ts'

// Supplies the deprecated field `trust` of a `Member`, for programs that were written for an earlier release. Every
// value derives from the engine's fault model.

/** The type of `member.trust`, which lists the consequences of the engine's fault model. */
export interface TrustPolicy {
  readonly forwardsToLeader: boolean
  readonly publishContact: Distrust['publish'] | undefined
  acceptsMessage(type: PeerMessage<never>['type']): boolean
  readonly admitsStrangers: boolean
  readonly ignoresLearnersWithoutDisk: boolean
  believes(reporters: ReadonlySet<NodeId>): boolean
  readonly rebuildsAfterLoss: boolean
  readonly agreesOnSnapshots: boolean
  expectsSnapshot(snapshot: SnapshotId): boolean
  abandonSnapshot(index: Index): void
  readonly limitsTransfers: boolean
  readonly stateDigest?: () => StateDigest
}

export function trustPolicyOf({ engine, digests }: Pick<MemberCore, 'engine' | 'digests'>): TrustPolicy {
  const { isByzantine } = engine.faultModel
  const byzantine = isByzantineEngine(engine) ? engine : undefined
  return {
    forwardsToLeader: !isByzantine,
    publishContact: byzantine?.publishContact.bind(byzantine),
    acceptsMessage: (type) => !isByzantine || type === 'protocol' || !messageTypes[type].needsTrust,
    admitsStrangers: !isByzantine,
    ignoresLearnersWithoutDisk: !isByzantine,
    believes: (reporters) => believes(engine, reporters),
    rebuildsAfterLoss: isByzantine,
    agreesOnSnapshots: isByzantine,
    expectsSnapshot: (snapshot) => byzantine?.expectsSnapshot(snapshot) ?? true,
    abandonSnapshot: (index) => byzantine?.abandonSnapshot(index),
    limitsTransfers: isByzantine,
    ...(digests !== undefined && { stateDigest: () => new StateDigest(digests) }),
  }
}
