import { noWatermark } from '../../core/index.ts'
import type { Command, Hello, Index, Milliseconds, NodeId, Refusal, Watermark } from '../../core/index.ts'
import type { MemberCore } from '../member-core.ts'
import { believes } from '../membership/witnesses.ts'
import { epochOf } from '../sequences.ts'
import { Directory } from './directory.ts'
import { isBeyond, type Run, type StoredWatermarks } from './watermark-file.ts'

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
  readonly knownDisks: { diskOf(id: NodeId): string | undefined }
  /** Called as soon as the directory is known to be an older copy. */
  reverted(): void
}

const reportInterval: Milliseconds = 250
const saveInterval: Milliseconds = 5000
/** A save takes two syncs. On a slow disk, it must not take a large share of the time from the journal. */
const syncsBetweenSaves = 40
/** Epochs are limited, and a Byzantine peer must not use them up. A larger gap takes several starts. */
const skippedEpochsMax = 1024

/**
 * Detects a data directory that has gone back in time, as after a virtual machine was reverted. Such a directory is
 * consistent in itself, but has forgotten votes and acknowledgements.
 *
 * Each member regularly tells its peers how far it has synced its journal. A peer repeats the latest of these
 * watermarks in its handshake, so the member checks it before it accepts any message from that peer. A reverted member
 * records that fact and halts. Its next start treats the end of the journal as lost, which the engine repairs.
 *
 * The member's own watermark is saved too, and reveals a journal that has lost its newest files. No write waits for any
 * of this.
 *
 * A run is the life of one process. It is identified by its epoch, which counts the startups, and by a random number,
 * because an older copy repeats epochs.
 */
export class Watermarks {
  /** What this run found at its start. */
  readonly history: StoredWatermarks
  /** The contents of the file, once this run has written it. */
  saved: StoredWatermarks | undefined

  private readonly core: Core
  private readonly parts: Parts
  /** The end of the log at startup. */
  private readonly restoredIndex: Index
  private readonly directory: Directory
  private readonly run: Omit<Run, 'position'>
  private readonly peers: Map<NodeId, Watermark>
  /** The peers whose handshake has passed the check, with the position that was last reported to each. */
  private readonly reportedPositions = new Map<NodeId, number>()
  /** The peers whose watermark is beyond this directory, with its epoch. */
  private readonly witnesses = new Map<NodeId, number>()
  /** See `StoredWatermarks.settledEpoch`. */
  private settledEpoch: number
  private isReverted = false
  /** The journal's last segment as of the last sync. A new segment is saved at once. */
  private segment = 0
  private isSaving = false
  /** Whether the last save failed, so that only the first failure is logged. */
  private isFailing = false
  /** The callbacks of the saves that wait for the one in progress. */
  private waiting: (() => void)[] = []

  constructor(core: Core, parts: Parts, history: StoredWatermarks, epoch: number) {
    const { ports, timers } = core
    this.core = core
    this.parts = parts
    this.restoredIndex = core.status.lastIndex
    this.directory = new Directory(ports.disk, ports.checksum)
    this.history = history
    this.run = { epoch, run: Math.floor(ports.random() * 2 ** 32) }
    this.peers = new Map(history.peers)
    this.settledEpoch = history.settledEpoch

    timers.on('report-watermark', () => this.report())
    timers.on('save-watermarks', () => this.save())
  }

  /** The contents that the file would have if it were saved now. */
  private get current(): StoredWatermarks {
    const { history, isReverted, settledEpoch, core } = this
    const runs = [...history.runs, { ...this.run, position: this.parts.journal.synced }]
    // Removed peers are dropped, but the known disks are not restored until the directory is open.
    const isOpening = core.state.phase === 'opening'
    const peers = new Map([...this.peers].filter(([id, watermark]) => isOpening || this.isKnownDisk(id, watermark)))
    return { ...history, isReverted, settledEpoch, runs, peers }
  }

  // This member's watermark

  /**
   * Saves where the previous run ended, before this one writes to the journal. After a crash, its records would
   * otherwise count as those of the previous run. A history that starts over is saved later, because the old file is
   * the evidence of the loss until the journal has recorded it.
   */
  closePreviousRun(done: () => void): void {
    if (this.history.runs.length === 0) {
      done()
      return
    }

    this.segment = this.parts.journal.segments.lastId
    this.save(done)
  }

  /** Called after each sync of the journal. */
  journalSynced(): void {
    const { journal } = this.parts
    if (journal.segments.lastId === this.segment) this.saveLater()
    else this.save()
    this.segment = journal.segments.lastId

    const isReportScheduled = this.core.timers.deadline('report-watermark') !== undefined
    if (!isReportScheduled) this.report()
  }

  /**
   * Sends the current watermark to the peers that do not have it. That waits until this run is saved, because it would
   * otherwise look like a revert after a crash.
   */
  report(): void {
    if (this.saved === undefined) return

    const { core } = this
    const watermark = { diskId: this.history.diskId, ...this.run, position: this.parts.journal.synced }
    for (const [id, position] of this.reportedPositions) {
      if (position === watermark.position) continue

      if (core.transmit(id, { type: 'watermark', watermark })) this.reportedPositions.set(id, watermark.position)
      if (position > 0) core.timers.ensure('report-watermark', reportInterval)
    }
  }

  /**
   * Checks an otherwise acceptable handshake. Returns a refusal if the peer has seen writes of this member that this
   * directory lacks. A peer of a release without watermarks sends none (`lastSeen`), and is sent none.
   */
  greeted({ from, lastSeen }: Hello): Refusal | undefined {
    const { options, engine } = this.core
    this.reportedPositions.delete(from)
    if (lastSeen === undefined) return undefined

    if (!this.witnesses.has(from) && !isBeyond(lastSeen, this.current)) {
      // Position 0 stands for "nothing reported yet".
      this.reportedPositions.set(from, 0)
      this.report()
      return undefined
    }

    // In a Byzantine cluster, one peer's word is not enough. Its connection is refused either way.
    const evidence = `member ${from} has seen later writes of this member`
    this.witnesses.set(from, lastSeen.epoch)
    if (believes(engine, this.witnesses.keys())) this.revert(Math.max(...this.witnesses.values()), evidence)

    return { code: 'busy', message: `member ${options.self} runs on an older copy of its data directory: ${evidence}` }
  }

  /**
   * Called for each decided command. This member's own commands reveal a revert that no peer has noticed, as when they
   * run an earlier release.
   */
  decided(index: Index, { origin, sequence }: Command): void {
    const { options, sequences } = this.core
    if (origin !== options.self || index <= this.restoredIndex || !sequences.isForeign(sequence)) return

    this.revert(epochOf(sequence), `log entry ${index} comes from a later run of this member`)
  }

  /** Records that the directory is an older copy of one that reached `epoch`, and then halts the member. */
  private revert(epoch: number, evidence: string): void {
    if (this.isReverted || this.core.state.isHalted) return

    this.isReverted = true
    this.parts.reverted()
    this.settledEpoch = Math.min(epoch, this.run.epoch + skippedEpochsMax)

    const message =
      `the data directory is an older copy, as after a virtual machine or a volume was reverted: ${evidence}. ` +
      this.revertAdvice()
    this.save(() => this.core.halt({ code: 'reverted', message }))
  }

  private revertAdvice(): string {
    const { engine, options } = this.core
    const restart = 'Start the member again'
    if (options.acceptRevertedMajority === true) return `${restart}, and keep all voters running`

    const repair = `${restart}. Its peers can repair it only if a quorum of them is intact`
    if (engine.setRecovery === undefined) return repair
    return (
      `${repair}. If most volumes were restored, start every voter with --accept-reverted-majority ` +
      '(acceptRevertedMajority in replicate()), which loses the writes since the newest copy'
    )
  }

  // The peers' watermarks

  /** Returns the peer's latest watermark, which this member repeats in its handshake with that peer. */
  lastSeen(peer: NodeId): Watermark {
    return this.peers.get(peer) ?? noWatermark
  }

  /** Remembers a peer's watermark if it is later than the known one. */
  received(from: NodeId, watermark: Watermark): void {
    if (!this.isKnownDisk(from, watermark)) return

    const known = this.lastSeen(from)
    const isNewRun = watermark.diskId !== known.diskId || watermark.epoch > known.epoch
    const hasAdvanced = watermark.run === known.run && watermark.position > known.position
    if (!isNewRun && !hasAdvanced) return

    this.peers.set(from, watermark)
    this.saveLater(isNewRun ? reportInterval : saveInterval)
  }

  /** The peer has probably stopped, so its watermark is final. It may come back as an earlier release. */
  disconnected(peer: NodeId): void {
    if (this.reportedPositions.delete(peer)) this.saveLater(reportInterval)
  }

  private isKnownDisk(id: NodeId, { diskId }: Watermark): boolean {
    return diskId === this.parts.knownDisks.diskOf(id)
  }

  // The file

  private saveLater(delay: Milliseconds = saveInterval): void {
    const { timers, syncTimes } = this.core
    timers.ensureWithin('save-watermarks', Math.max(delay, syncsBetweenSaves * syncTimes.own.usual))
  }

  /** Calls `done` once the file is durable, or could not be written for lack of space or file descriptors. */
  save(done: () => void = () => this.report()): void {
    this.waiting.push(done)
    if (!this.isSaving) this.write()
  }

  private write(): void {
    const { core, current, waiting } = this
    this.waiting = []
    this.isSaving = true
    core.timers.clear('save-watermarks')

    this.directory.writeWatermarks(current, (error) => {
      this.isSaving = false
      if (error === undefined) {
        this.saved = current
      } else if (error.lacks === undefined) {
        core.diskFailed(error)
        return
      } else {
        if (!this.isFailing) core.ports.log.warn(`cannot save the watermarks (no ${error.lacks} available): will retry`)
        this.saveLater()
      }
      this.isFailing = error !== undefined

      if (this.waiting.length > 0) this.write()
      for (const done of waiting) done()
    })
  }
}
