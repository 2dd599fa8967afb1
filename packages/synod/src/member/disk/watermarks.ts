import { noWatermark } from '../../core/index.ts'
import type { Command, DiskError, Hello, Index, Milliseconds, NodeId, Refusal, Watermark } from '../../core/index.ts'
import { manualOf } from '../base/manual.ts'
import type { MemberCore } from '../base/member-core.ts'
import { acceptsRecovery } from '../repair/named-restore.ts'
import { believes } from '../membership/witnesses.ts'
import { epochOf } from '../base/sequences.ts'
import { Directory } from './directory.ts'
import { isBeyond, type Incarnation, type StoredWatermarks } from './watermark-file.ts'

type Core = Pick<
  MemberCore,
  | 'ports'
  | 'options'
  | 'state'
  | 'status'
  | 'engine'
  | 'timers'
  | 'sequences'
  | 'transmit'
  | 'diskFailed'
  | 'halt'
  | 'syncTimes'
>

interface Parts {
  readonly journal: { readonly synced: number; readonly segments: { readonly lastId: number } }
  /** Knows the ID of each peer's disk. */
  readonly knownDisks: { diskOf(id: NodeId): string | undefined }
  /** Called as soon as the directory is known to be an older copy. */
  reverted(): void
}

const reportInterval: Milliseconds = 250
const saveInterval: Milliseconds = 5000
/**
 * Saving the file takes two syncs, which compete with those of the journal. So the pause between regular saves is at
 * least as long as this many syncs, which matters on a slow disk.
 */
const syncsBetweenSaves = 40
/**
 * After a revert, the member must not reuse the epochs (the numbers of its starts) that its peers have seen, so it
 * skips them. The supply of epochs is limited, and a lying peer must not use it up, so at most this many are skipped at
 * once. A larger gap takes several starts.
 */
const skippedEpochsMax = 1024

/** Stands for the reported position of a peer that has not been sent a watermark since its handshake. */
const nothingReported = 0

/**
 * Detects a data directory that was _reverted_ to an older copy, as when a virtual machine is restored from a snapshot.
 * Such a directory is consistent in itself, but the member has forgotten votes and acknowledgements.
 *
 * Each member regularly tells its peers how far it has synced its journal. That position is its _watermark_. Here is
 * how it exposes a revert of member a:
 *
 * 1. A copy of a's directory is made, with the journal at position 500.
 * 2. Member a writes on, and sends position 900 to member b (`report`). Member b remembers it (`received`).
 * 3. Member a is restarted on the copy.
 * 4. In its handshake, b repeats position 900 (`lastSeen`). Member a has only 500, so it refuses the connection
 *    (`greeted`), records the revert in its file, and halts (`recordRevertAndHalt`).
 * 5. At its next start, a treats the end of its journal as lost, and gets the missing entries from its peers.
 *
 * The member also saves its own and its peers' watermarks in a file. At the next start, its own saved watermark shows
 * whether the journal has lost its newest segments. No client write waits for any of this.
 *
 * A watermark belongs to one incarnation. That is identified by its epoch, which counts the starts, and by a random
 * number, because an older copy repeats epochs.
 */
export class Watermarks {
  /** The earlier incarnations, as this incarnation found them at its start. */
  readonly history: StoredWatermarks
  /** What this incarnation has last written to the file. Undefined until its first save is complete. */
  saved: StoredWatermarks | undefined

  private readonly core: Core
  private readonly parts: Parts
  private readonly lastIndexAtStart: Index
  private readonly directory: Directory
  private readonly incarnation: Omit<Incarnation, 'position'>
  /** The latest watermark that each peer has reported about itself. */
  private readonly peerWatermarks: Map<NodeId, Watermark>
  /** The peers whose handshake has passed the check, each with the position that this member last reported to it. */
  private readonly reportedPositions = new Map<NodeId, number>()
  /** The peers that have seen writes of this member that the directory lacks, each with the epoch of those writes. */
  private readonly witnesses = new Map<NodeId, number>()
  /**
   * The epochs up to this one are _settled_: they are never used again, and an unknown incarnation from one of them is
   * no sign of a revert. That matters after a revert, when the peers still name the forgotten incarnation.
   */
  private settledEpoch: number
  private isReverted = false
  /** The number of the journal's newest segment file, as of the last sync. */
  private lastSegmentId = 0
  private isSaving = false
  /** Whether the last save failed. Of a series of failures, only the first is logged. */
  private hasLastSaveFailed = false
  /** The callbacks that wait for the next write of the file. */
  private saveCallbacks: (() => void)[] = []

  constructor(core: Core, parts: Parts, history: StoredWatermarks, epoch: number) {
    const { ports, timers } = core
    this.core = core
    this.parts = parts
    this.lastIndexAtStart = core.status.lastIndex
    // The member's shared `Directory` makes writes wait while the disk is full. This separate one fails them at once,
    // so that the callers of `save` are not held up. `retrySaveLater` then schedules another attempt.
    this.directory = new Directory(ports.disk, ports.checksum)
    this.history = history
    this.incarnation = { epoch, run: Math.floor(ports.random() * 2 ** 32) }
    this.peerWatermarks = new Map(history.peers)
    this.settledEpoch = history.settledEpoch

    timers.on('report-watermark', () => this.report())
    timers.on('save-watermarks', () => this.save())
  }

  /** The contents that the file would have if it were saved now. */
  get current(): StoredWatermarks {
    const { history, isReverted, settledEpoch, core } = this
    const runs = [...history.runs, { ...this.incarnation, position: this.parts.journal.synced }]

    // Leave out peers whose disks are no longer known, because they were removed. While the directory is still being
    // opened, no disk is known yet, so all peers are kept.
    const isOpening = core.state.phase === 'opening'
    const peers = new Map(
      [...this.peerWatermarks].filter(([id, watermark]) => isOpening || this.isKnownDisk(id, watermark)),
    )
    return { ...history, isReverted, settledEpoch, runs, peers }
  }

  // This member's watermark

  /**
   * Saves where the previous incarnation ended. This must happen before the new incarnation writes to the journal.
   * Otherwise, after a crash, the new records would be counted as part of the previous incarnation.
   */
  closePreviousIncarnation(done: () => void): void {
    // Without earlier incarnations, there is nothing to save. That is the case in a new directory, and also if the
    // journal has lost its end. In the second case, the old file must not be overwritten yet: it is the evidence of the
    // loss, until the journal has recorded that loss itself.
    if (this.history.runs.length === 0) {
      done()
      return
    }

    this.lastSegmentId = this.parts.journal.segments.lastId
    this.save(done)
  }

  /** Called after each sync of the journal. Has the new position saved and reported, both at a limited rate. */
  journalSynced(): void {
    const { journal } = this.parts
    // A new segment is saved at once, so that the loss of that file would be noticed.
    if (journal.segments.lastId === this.lastSegmentId) this.saveLater()
    else this.save()
    this.lastSegmentId = journal.segments.lastId

    const isReportScheduled = this.core.timers.deadline('report-watermark') !== undefined
    if (!isReportScheduled) this.report()
  }

  /** Sends the current watermark to the peers that do not have it yet. */
  report(): void {
    // The file must name this incarnation first. Otherwise, after a crash, a peer would know an incarnation that the
    // directory does not, and that would look like a revert.
    if (this.saved === undefined) return

    const { core } = this
    const watermark = { diskId: this.history.diskId, ...this.incarnation, position: this.parts.journal.synced }
    for (const [id, lastReported] of this.reportedPositions) {
      if (lastReported === watermark.position) continue

      if (core.transmit(id, { type: 'watermark', watermark })) this.reportedPositions.set(id, watermark.position)
      // Limit the rate of reports: while this timer runs, `journalSynced` sends none. The first report after a
      // handshake does not count toward that limit.
      if (lastReported > nothingReported) core.timers.ensure('report-watermark', reportInterval)
    }
  }

  /**
   * Checks an otherwise acceptable handshake. Returns a refusal if its `lastSeen` shows writes which this directory
   * lacks.
   */
  greeted({ from, lastSeen }: Hello): Refusal | undefined {
    const { options, engine } = this.core
    // The peer gets no reports unless this new handshake passes the check below.
    this.reportedPositions.delete(from)

    // The peer keeps no watermarks, so there is nothing to check. Accept it.
    if (lastSeen === undefined) return undefined

    // The usual case: the peer has never shown a revert in this incarnation, and has seen no writes beyond what the
    // directory has. Accept it. A peer that has once shown a revert (a witness) stays refused for the rest of this
    // incarnation.
    if (!this.witnesses.has(from) && !isBeyond(lastSeen, this.current)) {
      this.reportedPositions.set(from, nothingReported)
      this.report()
      return undefined
    }

    // The connection is refused in any case. But in a Byzantine cluster, a peer may lie, so the member believes that it
    // was reverted only once enough witnesses agree.
    const evidence = `member ${from} has seen later writes of this member`
    this.witnesses.set(from, lastSeen.epoch)
    if (believes(engine, this.witnesses.keys()))
      this.recordRevertAndHalt(Math.max(...this.witnesses.values()), evidence)

    return { code: 'busy', message: `member ${options.self} runs on an older copy of its data directory: ${evidence}` }
  }

  /**
   * Called for each decided batch. If a new entry has a batch from this member, with a sequence number that this
   * directory has never used, it comes from a forgotten incarnation. That reveals a revert even if the peers keep no
   * watermarks.
   */
  decided(index: Index, { origin, sequence }: Command): void {
    const { options, sequences } = this.core
    if (origin !== options.self || index <= this.lastIndexAtStart || !sequences.isForeign(sequence)) return

    this.recordRevertAndHalt(epochOf(sequence), `log entry ${index} comes from a later run of this member`)
  }

  /**
   * Records in the file that the directory is an older copy of one that reached `epoch`. Then halts the member. Its
   * next start is under repair.
   */
  private recordRevertAndHalt(epoch: number, evidence: string): void {
    if (this.isReverted || this.core.state.isHalted) return

    const message =
      `the data directory is an older copy, as after a virtual machine or a volume was reverted: ${evidence}. ` +
      this.revertAdvice()

    this.isReverted = true
    this.parts.reverted()
    // If this incarnation has epoch 5, and a forgotten one had epoch 8, the next start must use 9. Settling 8 ensures
    // that.
    this.settledEpoch = Math.min(epoch, this.incarnation.epoch + skippedEpochsMax)

    this.save(() => this.core.halt({ code: 'reverted', message }))
  }

  private revertAdvice(): string {
    const { engine } = this.core
    const restart = 'Start the member again'
    if (acceptsRecovery(this.core)) return `${restart}, and keep all voters running`

    const repair = `${restart}. Its peers can repair it only if a quorum of them is intact`
    // Not every engine can recover after a majority was reverted.
    if (engine.setRecovery === undefined) return repair

    const { restoreSetting } = manualOf(this.core.options)
    return (
      `${repair}. If most volumes were restored, start every voter with ${restoreSetting} ` +
      'and a new NAME, which loses the writes since the newest copy'
    )
  }

  // The peers' watermarks

  /** Returns the peer's latest watermark, which this member repeats in its handshake with that peer. */
  lastSeen(peer: NodeId): Watermark {
    return this.peerWatermarks.get(peer) ?? noWatermark
  }

  /** Remembers a peer's watermark if it is later than the known one. */
  received(from: NodeId, watermark: Watermark): void {
    if (!this.isKnownDisk(from, watermark)) return

    const known = this.lastSeen(from)
    const isNewIncarnation = watermark.diskId !== known.diskId || watermark.epoch > known.epoch
    const hasAdvanced = watermark.run === known.run && watermark.position > known.position
    if (!isNewIncarnation && !hasAdvanced) return

    this.peerWatermarks.set(from, watermark)
    // A new incarnation is saved soon. Mere progress can wait for the next regular save.
    this.saveLater(isNewIncarnation ? reportInterval : saveInterval)
  }

  /**
   * The peer has probably stopped, so its last watermark is worth saving soon. It gets no more reports until its next
   * handshake, because it may come back with a release that does not know them.
   */
  disconnected(peer: NodeId): void {
    if (this.reportedPositions.delete(peer)) this.saveLater(reportInterval)
  }

  private isKnownDisk(id: NodeId, { diskId }: Watermark): boolean {
    return diskId === this.parts.knownDisks.diskOf(id)
  }

  // The file

  /** Schedules a save, unless an earlier one is scheduled. */
  private saveLater(delay: Milliseconds = saveInterval): void {
    const { timers, syncTimes } = this.core
    timers.ensureWithin('save-watermarks', Math.max(delay, syncsBetweenSaves * syncTimes.own.usual))
  }

  /**
   * Writes the file. Calls `done` once the file is durable, or once the write has failed for lack of space or file
   * descriptors. The default for `done` sends a report, because `report` sends nothing until an incarnation's first
   * save.
   */
  save(done: () => void = () => this.report()): void {
    this.saveCallbacks.push(done)
    if (!this.isSaving) this.write()
  }

  private write(): void {
    // This write serves the callbacks that wait now. Those that arrive while it runs are collected for the next one.
    const { core, current, saveCallbacks } = this
    this.saveCallbacks = []
    this.isSaving = true
    core.timers.clear('save-watermarks')

    this.directory.writeWatermarks(current, (error) => {
      this.isSaving = false

      // A shortage of space or file descriptors may pass. Any other error halts the member.
      if (error !== undefined && error.lacks === undefined) {
        core.diskFailed(error)
        return
      }

      if (error === undefined) this.saved = current
      else this.retrySaveLater(error)
      this.hasLastSaveFailed = error !== undefined

      // Start the next write if one was requested meanwhile. Then call the callbacks of the write that has just ended.
      if (this.saveCallbacks.length > 0) this.write()
      for (const done of saveCallbacks) done()
    })
  }

  private retrySaveLater(error: DiskError): void {
    const { log } = this.core.ports
    if (!this.hasLastSaveFailed) log.warn(`cannot save the watermarks (no ${error.lacks} available): will retry`)
    this.saveLater()
  }
}
