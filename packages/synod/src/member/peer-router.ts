import type { Codec, NodeId } from '../core/index.ts'
import type { DiskManager } from './disk/disk-manager.ts'
import type { Watermarks } from './disk/watermarks.ts'
import type { Health } from './health/health.ts'
import type { Leadership } from './leadership/leadership.ts'
import type { LearnerCheck } from './learner-check.ts'
import type { MemberCore } from './member-core.ts'
import type { MembershipManager } from './membership/membership-manager.ts'
import type { PeerMessage } from './peer-messages.ts'
import type { Proposals } from './proposals.ts'
import type { Reads } from './reads.ts'
import type { Recovery } from './recovery.ts'
import type { Snapshots } from './snapshots/snapshots.ts'

type Core<Message> = Pick<MemberCore<unknown, Message>, 'engine' | 'status' | 'syncTimes' | 'hooks'>

/** The parts that handle messages from peers. */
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
  readonly recovery: Recovery | undefined
  /** Returns undefined until the directory has been read. */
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
    const { proposals, reads, health, leadership, snapshots, membership } = this.parts
    switch (message.type) {
      case 'protocol':
        if (membership.peerSet.acceptsMessagesFrom(from)) this.admit(from, message.message)
        return
      case 'signOfLife':
        return this.core.engine.receiveSignOfLife?.(from, message.term, message.round)

      case 'forward':
        // A leader that is about to leave ignores forwarded commands. The origin repeats them, or proposes them again
        // under the next leader.
        if (!leadership.isLeaving) proposals.handleForward(from, message, health.hasSpace)
        return
      case 'taken':
        return proposals.handleTaken(from, message)
      case 'refused':
        return proposals.handleRefusal(from, message)

      case 'read':
      case 'confirmingRead':
        return reads.handleRequest(from, message)
      case 'readable':
        return reads.handleAnswer(from, message.id, message.index)
      case 'unreadable':
        return reads.unreadable(message.id)

      case 'fetch':
        leadership.snapshotRequested()
        return snapshots.server.serve(from, message)
      case 'chunk':
        return snapshots.fetcher.handleChunk(from, message)
      case 'gone':
        return snapshots.fetcher.handleGone(from, message)

      case 'change':
        return membership.changes.handleRequest(from, message)
      case 'changing':
        return membership.changes.handleAppended(from, message)
      case 'unchanged':
        return membership.changes.handleRefusal(from, message)

      case 'watermark':
        return this.parts.watermarks()?.received(from, message.watermark)
      case 'logReport':
        this.parts.learnerCheck.handleReport(from, message)
        return this.parts.recovery?.handleReport(from, message)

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
        // Only `MemberWithLeases` handles these.
        return
    }
  }

  /**
   * Passes a protocol message to the engine. A message with entries (`bulk`) is dropped if they cannot be stored. One
   * that offers a snapshot goes to `snapshots`, which delivers it once that snapshot is here.
   */
  admit(from: NodeId, message: Message): void {
    const { core } = this
    const { codec, disk, snapshots, learnerCheck } = this.parts
    if (codec.urgency(message) === 'bulk' && !disk.admitsEntries(from)) return

    const { term, decided } = core.status
    const snapshot = codec.attachment(message)
    if (snapshot === undefined) core.engine.receive(message, from)
    else snapshots.handleOffer(from, message, snapshot)

    // A new term may be that of a recovery election.
    if (core.status.term !== term) learnerCheck.check(term, decided)
  }
}
