import { membersOf, type MembershipChange, type NodeId, type Refusal } from '../../core/index.ts'
import type { Directory } from '../disk/directory.ts'
import type { Health } from '../health/health.ts'
import { manualOf } from '../base/manual.ts'
import type { MemberCore } from '../base/member-core.ts'
import { AutomaticPromotion } from './automatic-promotion.ts'
import { Consents } from './consents.ts'
import { KnownDisks } from './known-disks.ts'
import { MembershipChanges, type ChangeAnswer } from './membership-changes.ts'
import { PeerSet } from './peer-set.ts'
import { Removal } from './removal.ts'
import { SelfDescription } from './self-description.ts'
import { believes } from './witnesses.ts'

/** What the membership code needs from the rest of the member. */
interface Parts {
  /** The name of the engine that this member runs, such as `raft`. */
  readonly protocol: string
  /** The small files in the data directory. */
  readonly directory: Directory
  readonly health: Health
  /** Requests a membership change, in the same way as a request from an administrator. */
  change(changes: readonly MembershipChange[], answer: ChangeAnswer): void
  /** Called once all other initial members have accepted this disk. */
  accepted(): void
  /** Called when this member learns that it was removed. */
  removed(): void
}

/** Creates and connects the parts of a member that deal with the cluster's membership. */
export class MembershipManager {
  /** Carries requested changes to the leader, and waits for their commit. */
  readonly changes: MembershipChanges
  /** Only in a Byzantine cluster, where a change needs the consent of a quorum. */
  readonly consents: Consents | undefined
  /** Remembers the ID of each peer's disk, and refuses a peer that returns with another one. */
  readonly knownDisks: KnownDisks
  /** Decides to which peers this member keeps connections. */
  readonly peerSet: PeerSet
  /** Decides whether a new member is ready to vote. */
  readonly promotion: AutomaticPromotion
  /** Stops this member if it is removed from the cluster. */
  readonly removal: Removal
  /** Keeps this member's own metadata in the membership up to date. */
  readonly selfDescription: SelfDescription
  private readonly core: MemberCore
  /** For each reason to refuse this member, the peers that have given it. */
  private readonly refusedBy = new Map<Refusal['code'], Set<NodeId>>()

  constructor(core: MemberCore, parts: Parts) {
    const { directory, protocol } = parts
    const { self, cluster, farewell: gracePeriod } = core.options
    this.core = core

    this.knownDisks = new KnownDisks(directory, {
      self,
      cluster,
      protocol,
      peersSetting: manualOf(core.options).peersSetting,
      log: core.ports.log,
      clock: core.ports.clock,
      get ownDisk() {
        return core.state.diskId
      },
      get membership() {
        return core.status.membership
      },
      isMember: (id) => this.peerSet.isMember(id),
      // A stranger is a peer that is not in this member's membership. In a Byzantine cluster, it could be a faulty
      // member under a second ID. There, `trusts` admits only removed peers, and those through which this member joins.
      admitsStranger: (id) => !core.faultModel.isByzantine || this.peerSet.trusts(id),
      confirmed: () => parts.accepted(),
      // This member has accepted a peer's handshake. Callbacks like this one run later, when `peerSet` exists.
      peerWelcomed: (hello) => this.peerSet.peerWelcomed(hello),
      failed: (error) => core.diskFailed(error),
    })

    this.peerSet = new PeerSet(core, this.knownDisks, {
      // The change may have overwritten this member's own metadata.
      membershipChanged: () => this.selfDescription.publishIfNew(),
      selfRemoved: () => {
        const cause = `a membership change committed at index ${core.status.decided}`
        // During the grace period, the removed member still sends its last messages.
        this.removal.begin(`member ${self} was removed from the cluster by ${cause}`, gracePeriod)
      },
    })

    const diskOf = (id: NodeId): string | undefined => (id === self ? core.state.diskId : this.knownDisks.diskOf(id))
    this.changes = new MembershipChanges(core, parts.health, diskOf)
    this.promotion = new AutomaticPromotion(core, parts.health)
    this.removal = new Removal(core, directory, () => parts.removed())
    this.selfDescription = new SelfDescription(core, (changes, answer) => parts.change(changes, answer))
    this.consents = core.faultModel.isByzantine ? new Consents(core, this.changes) : undefined
  }

  /**
   * Called when a peer has refused this member's handshake. If the reason is one that will not go away, this member
   * halts. But it first needs enough trusted peers to give that reason: one normally, and more in a Byzantine cluster.
   */
  refused(by: NodeId, { code, message }: Refusal): void {
    const { core } = this
    const { self, clusterMismatchAdvice, lostDiskAdvice, copyAdvice } = core.options
    if (!this.peerSet.trusts(by)) return

    const reporters = this.refusedBy.get(code) ?? new Set()
    reporters.add(by)
    this.refusedBy.set(code, reporters)
    if (!believes(core.engine, reporters)) return

    if (code === 'removed') {
      const noGracePeriod = 0
      this.removal.begin(`member ${self} was removed from the cluster (reported by member ${by})`, noGracePeriod)
    }

    // If two members run different engines, the one that is new to the cluster is wrong. So only a new member halts. An
    // established member ignores this refusal, which must come from a peer that was just added.
    if (code === 'engine-mismatch' && this.isNew) {
      const advice = "start with an empty directory and the cluster's engine"
      core.halt({ code: 'incompatible', message: `${message}: ${advice}` })
    } else if (code === 'cluster-mismatch' && this.isNew && clusterMismatchAdvice !== undefined) {
      core.halt({ code: 'incompatible', message: `member ${by} refuses member ${self}: ${clusterMismatchAdvice}` })
    } else if (code === 'running-elsewhere') {
      const advice = 'stop one of them and delete its copy; another member needs its own name and an empty directory'
      const staging = copyAdvice === undefined ? '' : `. ${copyAdvice.forStaging}`
      core.halt({ code, message: `${message} (reported by member ${by}): ${advice}${staging}` })
    } else if (code === 'lost-disk') {
      const lost = `member ${self} has lost its disk (member ${by} knows it with a different disk)`
      const alternative = lostDiskAdvice === undefined ? '' : `, or ${lostDiskAdvice}`
      // A member that has taken part in a cluster has data, which may be all that is left of that cluster.
      const warning = this.isNew
        ? alternative
        : '. But if the other members have started again with empty directories, keep this one, and bring theirs back'
      core.halt({ code, message: `${lost}: remove it and add it again${warning}` })
    }
  }

  /** Whether this member has never taken part in the cluster. */
  private get isNew(): boolean {
    return this.core.state.phase === 'joining' || membersOf(this.core.status.membership).length === 0
  }
}
