import { Forked, type Codec, type NodeId } from '../core/index.ts'
import type { DiskManager } from './disk/disk-manager.ts'
import type { Watermarks } from './disk/watermarks.ts'
import type { ForkCheck } from './forks/fork-check.ts'
import type { Health } from './health/health.ts'
import type { Leadership } from './leadership/leadership.ts'
import type { LearnerCheck } from './repair/learner-check.ts'
import type { MemberCore } from './base/member-core.ts'
import type { MembershipManager } from './membership/membership-manager.ts'
import type { PeerMessage } from './base/peer-messages.ts'
import type { Proposals } from './requests/proposals.ts'
import type { Reads } from './requests/reads.ts'
import type { Recovery } from './repair/recovery.ts'
import type { Snapshots } from './snapshots/snapshots.ts'

type Core<Message> = Pick<MemberCore<unknown, Message>, 'engine' | 'status' | 'syncTimes' | 'hooks'>

/** The parts of the member that handle messages from peers. */
interface Parts<Message> {
  readonly codec: Pick<Codec<Message, never>, 'urgency' | 'attachment'>
  readonly proposals: Pick<Proposals<never>, 'handleForward' | 'handleTaken' | 'handleRefusal'>
  readonly reads: Pick<Reads<never>, 'handleRequest' | 'handleAnswer' | 'unreadable'>
  readonly health: Health
  readonly leadership: Pick<Leadership, 'isLeaving' | 'snapshotRequested'>
  readonly disk: Pick<DiskManager<never>, 'admitsEntries'>
  readonly snapshots: Snapshots<Message>
  readonly membership: MembershipManager
  readonly learnerCheck: LearnerCheck
  readonly forks: ForkCheck
  /** Exists only if the cluster may recover after a majority has lost data. */
  readonly recovery: Recovery | undefined
  /** Returns undefined until the data directory has been read. */
  watermarks(): Watermarks | undefined
}

/** Passes each message from a peer to the part of the member that handles it. */
export class PeerRouter<Message> {
  private readonly core: Core<Message>
  private readonly parts: Parts<Message>

  constructor(core: Core<Message>, parts: Parts<Message>) {
    this.core = core
    this.parts = parts
  }

  dispatch(from: NodeId, message: PeerMessage<Message>): void {
    const { proposals, reads, health, leadership, snapshots, membership, forks } = this.parts
    if (this.parts.learnerCheck.holdsBack(from, message)) return

    switch (message.type) {
      // Messages for the consensus engine
      case 'protocol':
        if (membership.peerSet.acceptsMessagesFrom(from)) this.admit(from, message.message)
        return
      case 'signOfLife':
        return this.core.engine.receiveSignOfLife?.(from, message.term, message.round)

      // Writes that a follower forwards to the leader, and the leader's responses
      case 'forward':
        // A leader that is about to step down ignores a forwarded write. The follower will send the write again, to
        // this leader or to the next.
        if (!leadership.isLeaving) proposals.handleForward(from, message, health.hasSpace)
        return
      case 'taken':
        return proposals.handleTaken(from, message)
      case 'refused':
        return proposals.handleRefusal(from, message)

      // Requests for the log index at which reads may be served, and the leader's responses
      case 'read':
      case 'confirmingRead':
        return reads.handleRequest(from, message)
      case 'readable':
        return reads.handleAnswer(from, message.id, message.index)
      case 'unreadable':
        return reads.unreadable(message.id)

      // Snapshot transfers
      case 'fetch':
        // Commits may have to wait for this transfer, so the leader must not blame itself for the delay.
        leadership.snapshotRequested()
        // The peer will not see the entries that the snapshot covers, so it needs their summary.
        if (message.offset === 0) forks.tell(from)
        return snapshots.server.serve(from, message)
      case 'chunk':
        return snapshots.fetcher.handleChunk(from, message)
      case 'gone':
        return snapshots.fetcher.handleGone(from, message)

      // Membership changes that a follower forwards to the leader, and the leader's responses
      case 'change':
        return membership.changes.handleRequest(from, message)
      case 'changing':
        return membership.changes.handleAppended(from, message)
      case 'unchanged':
        return membership.changes.handleRefusal(from, message)

      // Reports that help to detect lost data, and to recover from the loss
      case 'watermark':
        return this.parts.watermarks()?.received(from, message.watermark)
      case 'logSummary':
        return forks.handleSummary(from, message.summary)
      case 'logReport':
        if (forks.compareReport(from, message)) return
        this.parts.learnerCheck.handleReport(from, message)
        return this.parts.recovery?.handleReport(from, message)
      case 'historyQuery':
        return this.parts.learnerCheck.handleQuery(from, message, forks.summary)
      case 'historyEntry':
        return this.parts.learnerCheck.handleEntry(message)
      case 'logEnd':
        return this.parts.recovery?.handleLogEnd(from, message)
      case 'restoreReport':
        return this.parts.recovery?.restore?.handleReport(from, message)

      // Reports about the peers' disks and health
      case 'full':
        return health.peers.reportedFull(from)
      case 'healthQuery':
        return health.handleQuery(from, message.survey)
      case 'healthReport':
        return health.handleReport(from, message.report)
      case 'syncTime':
        return this.core.syncTimes.reported(from, message)

      case 'hosted':
        // A message between the host programs, which the member only carries.
        return this.core.hooks.received?.(from, message.bytes)

      case 'leaseQuery':
      case 'leaseTime':
      case 'leaseRenewal':
      case 'leaseRenewed':
        // These belong to the key-value store. Its subclass of `Member` handles them before they get here.
        return
    }
  }

  /**
   * Passes a message to the consensus engine, with two exceptions. A message with log entries is dropped if the disk
   * cannot take them. And a message that offers a snapshot is held back until that snapshot has been fetched.
   */
  admit(from: NodeId, message: Message): void {
    const { core } = this
    const { codec, disk, snapshots, learnerCheck } = this.parts
    // The codec gives the urgency `bulk` to the messages that carry log entries.
    const hasEntries = codec.urgency(message) === 'bulk'
    if (hasEntries && !disk.admitsEntries(from)) return

    const { term: termBefore, decided: decidedBefore } = core.status
    const offeredSnapshot = codec.attachment(message)
    let fork: Forked | undefined
    try {
      if (offeredSnapshot === undefined) core.engine.receive(message, from)
      else snapshots.handleOffer(from, message, offeredSnapshot)
    } catch (error) {
      if (!(error instanceof Forked)) throw error
      fork = error
    }

    // After most voters have lost data, the cluster may recover by discarding entries. A learner notices that from a
    // jump in the term, and must halt if it may have applied those entries.
    if (core.status.term !== termBefore) learnerCheck.check(termBefore, decidedBefore)
    if (fork === undefined) return

    learnerCheck.haltIfInDoubt()
    this.parts.forks.haltForConflict(from, fork)
  }
}
