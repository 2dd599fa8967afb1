import { membersOf, present, voteResult } from '../../core/index.ts'
import type { Index, LogSummary, NodeId, SnapshotId, Term } from '../../core/index.ts'
import type { Output } from '../base/effects.ts'
import { manualOf } from '../base/manual.ts'
import type { MemberCore } from '../base/member-core.ts'
import type { LogReport } from '../base/peer-messages.ts'
import { Directory, type Owner } from '../disk/directory.ts'
import { readContact } from '../membership/contact.ts'
import { DecidedLog, firstDifference, shareTermAfterDifference, termThrough, wholeLogOf } from './decided-log.ts'
import { writeVerdict } from './verdict.ts'

type Core = Pick<
  MemberCore,
  'ports' | 'options' | 'state' | 'engine' | 'status' | 'faultModel' | 'links' | 'transmit' | 'halt' | 'diskFailed'
>

/**
 * Keeps two histories apart after a _fork_: most voters were restored from older copies, and have decided other entries
 * in place of those that they lost. Members compare summaries of what they have decided. Two that differ exchange no
 * other messages, and one that differs from a quorum halts for good. README.md has the rules.
 */
export class ForkCheck {
  private readonly core: Core
  private readonly log: DecidedLog
  /** Unlike the member's shared `Directory`, this one does not wait for space, so it never holds up a snapshot. */
  private readonly directory: Directory
  /** The summaries of the connected peers whose logs reach beyond what this member has decided. */
  private readonly peersAhead = new Map<NodeId, LogSummary>()
  /** The connected peers whose handshake had no summary. */
  private readonly peersWithoutSummary = new Set<NodeId>()
  /** The last summary that came in a message. A peer sends one with each snapshot. */
  private received: LogSummary | undefined
  private isSaving = false
  /** The callbacks that wait for the next write of the summary. */
  private saveCallbacks: (() => void)[] = []

  constructor(core: Core) {
    this.core = core
    this.log = new DecidedLog(core.ports.checksum)
    this.directory = new Directory(core.ports.disk, core.ports.checksum)
  }

  /** A Byzantine peer could invent a difference. Without watermarks, a member compares nothing, like one of 0.5.0. */
  private get isEnabled(): boolean {
    return this.core.options.watermarks === true && !this.core.faultModel.isByzantine
  }

  private get owner(): Owner {
    const { options, state } = this.core
    return { cluster: options.cluster, diskId: present(state.diskId, 'the directory has been read') }
  }

  // This member's summary

  /** Undefined until the engine has started, and has reported again what the journal says is decided. */
  get summary(): LogSummary | undefined {
    if (!this.isEnabled || !this.core.state.runsEngine) return undefined

    const { engine, status } = this.core
    const { spans, decided: lastInSpans } = this.wholeLog
    const lastIndex = engine.undecidedEntries === undefined ? status.lastIndex : lastInSpans
    return { spans, decided: this.log.decided, lastIndex }
  }

  /** The decided entries, and with Raft also the undecided ones. */
  private get wholeLog(): DecidedLog {
    const { engine, state } = this.core
    return this.log.continuedWith(state.runsEngine ? (engine.undecidedEntries?.() ?? []) : [])
  }

  /** Called at startup, with the snapshot that was loaded and the summary that was saved for it. */
  opened(snapshot: SnapshotId | undefined, saved: LogSummary | undefined): void {
    if (snapshot !== undefined) this.log.startAfter(snapshot, saved)
  }

  /** Called with the engine's outputs, before any of them is applied or written. It may halt the member. */
  checkOutputs(outputs: readonly Output[]): void {
    const decidedBefore = this.log.decided
    let firstNewSpan = Infinity
    for (const output of outputs) {
      if (output.type === 'install') this.installed(output.snapshot)
      else if (output.type === 'decided' && this.log.add(output.term, output.command))
        firstNewSpan = Math.min(firstNewSpan, output.index)
    }
    if (this.peersAhead.size === 0) return

    for (const [peer, theirs] of this.peersAhead) {
      // The peer may have an undecided entry of its own there, which it must not take for this one.
      const isUndecidedThere = this.log.decided > theirs.decided && firstNewSpan <= theirs.lastIndex
      if (isUndecidedThere) this.tell(peer)
      if (this.log.decided >= theirs.lastIndex) this.peersAhead.delete(peer)

      if (!this.differ(this.log, theirs, decidedBefore)) continue

      // If the leader differs, its commit index has just been applied to entries of another history.
      if (peer === this.core.status.leader) return this.haltForConflict(peer)
      this.separateFrom(peer)
    }
  }

  private installed(snapshot: SnapshotId): void {
    if (snapshot.index <= this.log.decided) return

    this.log.startAfter(snapshot, this.received)
    this.save(() => {})
  }

  /** Saves the summary, so that it outlasts the entries that a snapshot replaces. */
  save(done: () => void): void {
    this.saveCallbacks.push(done)
    if (!this.isSaving) this.write()
  }

  private write(): void {
    const { summary, core } = this
    const callbacks = this.saveCallbacks.splice(0)
    if (summary === undefined) {
      for (const done of callbacks) done()
      return
    }

    this.isSaving = true
    this.directory.writeLogSummary(this.owner, summary, (error) => {
      this.isSaving = false
      if (error !== undefined && error.lacks === undefined) return core.diskFailed(error)

      // The snapshot matters more, because it frees space. The next one saves the summary again.
      if (error !== undefined) core.ports.log.warn(`cannot save the log summary (no ${error.lacks} available)`)

      if (this.saveCallbacks.length > 0) this.write()
      for (const done of callbacks) done()
    })
  }

  /** Sends this member's summary to a peer. */
  tell(peer: NodeId): void {
    const { summary } = this
    if (summary !== undefined) this.core.transmit(peer, { type: 'logSummary', summary })
  }

  // The peers' summaries

  /** Called for each acceptable handshake. The peer may have another directory now, so it is judged anew. */
  greeted(peer: NodeId, theirs: LogSummary | undefined): void {
    this.disconnected(peer)

    const isDifferent = theirs !== undefined && this.compare(peer, theirs)
    if (!isDifferent) this.core.links.forked.delete(peer)

    if (theirs === undefined) this.peersWithoutSummary.add(peer)
    this.connected(peer)
  }

  /**
   * A handshake has room for a summary only if the sender's settings name a peer URL. If the peer's had none, then this
   * member's may have lacked it too, so it follows in a message. Release 0.5.0 skips that message.
   */
  connected(peer: NodeId): void {
    if (this.peersWithoutSummary.has(peer) && this.log.decided > 0) this.tell(peer)
  }

  disconnected(peer: NodeId): void {
    this.peersWithoutSummary.delete(peer)
    this.peersAhead.delete(peer)
  }

  handleSummary(peer: NodeId, theirs: LogSummary): void {
    if (!this.compare(peer, theirs)) this.received = theirs
  }

  /** Separates this member from the peer, and returns true, if their histories differ. */
  private compare(peer: NodeId, theirs: LogSummary): boolean {
    if (!this.isEnabled) return false

    if (this.differ(this.wholeLog, theirs)) {
      this.separateFrom(peer)
      return true
    }

    if (theirs.lastIndex > this.log.decided) this.peersAhead.set(peer, theirs)
    return false
  }

  /**
   * Undecided entries may differ, and are then replaced. But if two entries have the same index and term, Raft takes
   * them and all earlier ones to be equal, so they must really be.
   */
  private differ(own: DecidedLog, theirs: LogSummary, after?: Index): boolean {
    if (firstDifference(this.log, theirs, after) !== undefined) return true
    return this.core.engine.undecidedEntries !== undefined && shareTermAfterDifference(own, wholeLogOf(theirs))
  }

  /**
   * A peer that accepts a recovery reports the term of its last decided entry. That is all that release 0.5.0 tells
   * about its history, and all that can be compared with one of its snapshots. Returns true if the histories differ.
   */
  compareReport(peer: NodeId, { decided, decidedTerm }: LogReport): boolean {
    if (!this.isEnabled) return false

    const { status } = this.core
    const termAt = (index: Index): Term | undefined =>
      index === status.snapshot?.index ? status.snapshot.term : termThrough(this.log, index)

    const ownTerm = termAt(Math.min(decided, this.log.decided))
    if (ownTerm === undefined) return false

    // Terms never decrease along one log, so a peer that has decided more cannot have a lower one.
    const differs = decided > this.log.decided ? decidedTerm < ownTerm : decidedTerm !== ownTerm
    if (differs) this.separateFrom(peer)
    return differs
  }

  // After a difference

  private separateFrom(peer: NodeId): void {
    const { links, ports, status, state } = this.core
    this.peersAhead.delete(peer)
    if (links.forked.has(peer) || state.isHalted) return

    links.forked.add(peer)
    this.tell(peer)

    const others = [...links.forked]
    const votes = Object.fromEntries(others.map((id) => [id, true]))
    const { membership } = status
    const isOutvoted = membership.voters.length > 0 && voteResult(membership, votes) === 'won'
    if (isOutvoted) this.haltForGood(others)
    else ports.log.error(this.describe([peer]))
  }

  /** Tells an operator which members have another history. Undefined if none does. */
  get difference(): string | undefined {
    const { links, status } = this.core
    // A member that was removed is of no more concern.
    const members = [...links.forked].filter((id) => membersOf(status.membership).includes(id))
    return members.length === 0 ? undefined : this.describe(members)
  }

  private describe(peers: readonly NodeId[]): string {
    return (
      `${this.namesOf(peers)} has committed other entries than this member, and is ignored. Keep its directory, which ` +
      `may have writes that this member lacks, and choose one history (${manualOf(this.core.options).forks})`
    )
  }

  /** Stops this member, because its engine has met entries of the peer's history. */
  haltForConflict(peer: NodeId, cause?: unknown): void {
    // A leader that compares summaries was elected by a quorum that agrees with it. Any other peer may itself be the
    // one that differs from the rest, so the next start decides.
    const comparesSummaries = this.isEnabled && !this.peersWithoutSummary.has(peer)
    if (comparesSummaries && peer === this.core.status.leader) this.haltForGood([peer], cause)
    else this.core.halt({ code: 'forked', message: this.haltMessage([peer]), cause })
  }

  /** Stops this member, and keeps it from starting again. */
  private haltForGood(peers: readonly NodeId[], cause?: unknown): void {
    const { ports } = this.core
    const message = this.haltMessage(peers)
    const error = writeVerdict(ports.disk, this.owner, message)
    if (error !== undefined) ports.log.error(`cannot record the fork, so do not restart this member: ${error.message}`)

    this.core.halt({ code: 'forked', message, cause })
  }

  private haltMessage(peers: readonly NodeId[]): string {
    return (
      `this member has committed other entries than ${this.namesOf(peers)}, as happens if most members were restored ` +
      'from older copies and went on without the rest. Keep its directory, which may have writes that they lack, and ' +
      `choose one history (${manualOf(this.core.options).forks}). If no volume was restored, report this as a bug`
    )
  }

  private namesOf(peers: readonly NodeId[]): string {
    const { contacts } = this.core.status.membership
    return peers.map((id) => `member ${readContact(contacts[id]).name || id}`).join(' and ')
  }
}
