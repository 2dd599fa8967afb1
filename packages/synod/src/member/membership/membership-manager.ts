import { membersOf, type MembershipChange, type NodeId, type Refusal } from '../../core/index.ts'
import type { Directory } from '../disk/directory.ts'
import type { Health } from '../health/health.ts'
import type { MemberCore } from '../member-core.ts'
import { AutomaticPromotion } from './automatic-promotion.ts'
import { Consents } from './consents.ts'
import { KnownDisks } from './known-disks.ts'
import { MembershipChanges, type ChangeAnswer } from './membership-changes.ts'
import { PeerSet } from './peer-set.ts'
import { Removal } from './removal.ts'
import { SelfDescription } from './self-description.ts'
import { believes } from './witnesses.ts'

interface Parts {
  readonly protocol: string
  readonly directory: Directory
  readonly health: Health
  /** Requests a change as an administrator would. */
  change(changes: readonly MembershipChange[], answer: ChangeAnswer): void
  /** Called once all other initial members have accepted this disk. */
  accepted(): void
  /** Called when this member learns that it was removed. */
  removed(): void
}

/**
 * Groups the parts that handle membership: the changes that this member requests, its peers and their disk IDs, its own
 * metadata, and its removal.
 */
export class MembershipManager {
  readonly changes: MembershipChanges
  /** Set in a Byzantine cluster. */
  readonly consents: Consents | undefined
  readonly knownDisks: KnownDisks
  readonly peerSet: PeerSet
  readonly promotion: AutomaticPromotion
  readonly removal: Removal
  readonly selfDescription: SelfDescription
  private readonly core: MemberCore
  /** For each reason to refuse this member, the peers that have given it. */
  private readonly refusedBy = new Map<Refusal['code'], Set<NodeId>>()

  constructor(core: MemberCore, parts: Parts) {
    const { directory, protocol } = parts
    const { self, cluster, farewell } = core.options
    this.core = core

    this.knownDisks = new KnownDisks(directory, {
      self,
      cluster,
      protocol,
      log: core.ports.log,
      clock: core.ports.clock,
      get membership() {
        return core.status.membership
      },
      isMember: (id) => this.peerSet.isMember(id),
      // A faulty replica could connect as a stranger, under a second ID.
      admitsStranger: (id) => !core.faultModel.isByzantine || this.peerSet.trusts(id),
      confirmed: () => parts.accepted(),
      peerWelcomed: (hello) => this.peerSet.peerWelcomed(hello),
      failed: (error) => core.diskFailed(error),
    })

    this.peerSet = new PeerSet(core, this.knownDisks, {
      membershipChanged: () => this.selfDescription.publishIfNew(),
      selfRemoved: () => {
        const cause = `a membership change committed at index ${core.status.decided}`
        // `farewell` is the grace period in which a removed member still sends messages.
        this.removal.begin(`member ${self} was removed from the cluster by ${cause}`, farewell)
      },
    })

    const diskOf = (id: NodeId): string | undefined => (id === self ? core.state.diskId : this.knownDisks.diskOf(id))
    this.changes = new MembershipChanges(core, parts.health, diskOf)
    this.promotion = new AutomaticPromotion(core, parts.health)
    this.removal = new Removal(core, directory, () => parts.removed())
    this.selfDescription = new SelfDescription(core, (changes, answer) => parts.change(changes, answer))
    this.consents = core.faultModel.isByzantine ? new Consents(core, this.changes) : undefined
  }

  /** A peer has refused this member's handshake. If the reason is credible and permanent, the member halts. */
  refused(by: NodeId, { code, message }: Refusal): void {
    const { core } = this
    const { self } = core.options
    if (!this.peerSet.trusts(by)) return

    const reporters = this.refusedBy.get(code) ?? new Set()
    reporters.add(by)
    this.refusedBy.set(code, reporters)
    if (!believes(core.engine, reporters)) return

    if (code === 'removed') {
      const noGracePeriod = 0
      this.removal.begin(`member ${self} was removed from the cluster (reported by member ${by})`, noGracePeriod)
    }

    // Only a member that has never participated can have the wrong engine. If an established member is refused, the
    // peer that refused it was just added with the wrong engine.
    if (code === 'engine-mismatch' && this.isNew) {
      const advice = "start with an empty directory and the cluster's engine"
      core.halt({ code: 'incompatible', message: `${message}: ${advice}` })
    } else if (code === 'running-elsewhere') {
      const advice = 'stop one of them and delete its copy; to create another member, use `synod member add`'
      core.halt({ code, message: `${message} (reported by member ${by}): ${advice}` })
    } else if (code === 'lost-disk') {
      const lost = `member ${self} has lost its disk (member ${by} knows it with a different disk)`
      core.halt({ code, message: `${lost}: remove it and add it again` })
    }
  }

  /** Whether this member has never taken part in the cluster. */
  private get isNew(): boolean {
    return this.core.state.phase === 'joining' || membersOf(this.core.status.membership).length === 0
  }
}
