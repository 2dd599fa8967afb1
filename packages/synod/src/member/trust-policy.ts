import {
  isByzantineEngine,
  isJoint,
  type Digests,
  type ByzantineEngine,
  type Index,
  type LogEngine,
  type NodeId,
  type SnapshotId,
} from '../core/index.ts'
import { StateDigest } from './snapshots/state-digest.ts'

type Engine = ByzantineEngine<unknown, unknown, unknown>

/** Everything that a member does differently depending on whether its peers can only crash, or can be Byzantine. */
export interface TrustPolicy {
  /** Whether commands and reads go to the leader. If not, the engine accepts them at every member. */
  readonly forwardsToLeader: boolean
  /** If set, a member changes only its own metadata in the membership, and does so through this function. */
  readonly publishContact: Engine['publishContact'] | undefined
  /** Whether a node that this member does not know may connect. A faulty replica could do so under a second id. */
  readonly admitsStrangers: boolean
  /**
   * Whether a leader ignores a learner until the membership names its disk (see `PeerSet`). A Byzantine engine cannot:
   * its learners publish their disks only after they have caught up.
   */
  readonly ignoresLearnersWithoutDisk: boolean
  /** Whether to believe a report about this member, such as its removal, that these peers have made. */
  believes(reporters: ReadonlySet<NodeId>): boolean
  /** Whether the engine discards its whole log after a loss of records, and needs new decisions to finish the repair. */
  readonly rebuildsAfterLoss: boolean
  /**
   * Whether all members take their snapshots at the log positions that the engine names, and the engine relies on one
   * only after enough peers have written the same.
   */
  readonly agreesOnSnapshots: boolean
  /** Whether an offered snapshot may be fetched. A Byzantine engine must first hear of it from several peers. */
  expectsSnapshot(snapshot: SnapshotId): boolean
  /** Tells the engine that a snapshot on which the members have not agreed yet is deleted. */
  abandonSnapshot(index: Index): void
  /** Whether the time and disk space that one peer can occupy with a snapshot transfer are limited. */
  readonly limitsTransfers: boolean
  /** If set, a snapshot is identified by the digest of the whole state, so it is never incremental. */
  readonly stateDigest?: () => StateDigest
}

/** The policy for an engine whose members can only crash. */
export const crashFaults: TrustPolicy = {
  forwardsToLeader: true,
  publishContact: undefined,
  admitsStrangers: true,
  ignoresLearnersWithoutDisk: true,
  believes: () => true,
  rebuildsAfterLoss: false,
  agreesOnSnapshots: false,
  expectsSnapshot: () => true,
  abandonSnapshot: () => undefined,
  limitsTransfers: false,
}

function byzantineFaults(engine: Engine): TrustPolicy {
  return {
    forwardsToLeader: false,
    publishContact: (contact, sequence) => engine.publishContact(contact, sequence),
    admitsStrangers: false,
    ignoresLearnersWithoutDisk: false,
    believes: (reporters) => [...reporters].filter((id) => isWitness(engine, id)).length >= engine.witnesses,
    rebuildsAfterLoss: true,
    agreesOnSnapshots: true,
    expectsSnapshot: (snapshot) => engine.expectsSnapshot(snapshot),
    abandonSnapshot: (index) => engine.abandonSnapshot(index),
    limitsTransfers: true,
  }
}

/** The bound on faulty replicas holds for the current voters only. A joining member hears only from its seed peers. */
function isWitness({ status: { membership } }: Engine, id: NodeId): boolean {
  const voters = isJoint(membership) ? membership.outgoing : membership.voters
  return voters.length === 0 || voters.includes(id)
}

export function trustPolicyOf(engine: LogEngine<unknown, unknown, unknown>, digests?: Digests): TrustPolicy {
  const policy = isByzantineEngine(engine) ? byzantineFaults(engine) : crashFaults
  return digests === undefined ? policy : { ...policy, stateDigest: () => new StateDigest(digests) }
}
