import { isError, present, type Index, type Term } from '../../core/index.ts'
import { handlersOf, type EndedEntry } from '../../machine/index.ts'
import { withResolvers } from '../../platform/with-resolvers.ts'
import type { Alarm } from '../base/alarm.ts'
import { recordedKeep } from './keep.ts'
import { LeaseKeeper } from './lease-keeper.ts'
import { survey, type Cut, type LineageWriter } from './lineage-writer.ts'
import { currentLineage, isLeasedByOther, leaveIfShared, openLineage, submit } from './lineages.ts'
import { defaultLimits, type ArchiveParts, type ArchiveSettings } from './parts.ts'
import { Places } from './places.ts'
import { RecentEntries } from './recent-entries.ts'
import type { Point } from './restore/points.ts'
import { deleteExpired } from './retention.ts'
import { uploadSnapshot } from './snapshot-upload.ts'
import { Task } from './task.ts'
import { checkedTime, within } from './waiting.ts'

/** Changes are collected for this long. That leaves three of the promised five seconds for the upload. */
const roundEveryMs = 2000
/** A round waits this long for a quorum, and then uploads what is committed without it. */
const quorumWaitMs = 500
/** The least time between two snapshots of a small state, and between two passes of retention. */
const pauseMs = { snapshot: 10_000, retention: 600_000 }
/** How long `close` waits for the store while the member runs, and at least once it has stopped. */
const closeWaitMs = { running: 5000, stopped: 1000 }
/** A single member has no successor. It extends that wait by this many seconds at most, while its snapshot advances. */
const extraSecondsMax = 55
/** A snapshot counts as advancing for this long after its last chunk. */
const advancingMs = 2500

export interface ArchiveStatus {
  readonly url: string
  /** Null until the cluster has one. */
  readonly lineage: string | null
  /** For how long the oldest change has been waiting to become restorable, or 0. Null except on the leader. */
  readonly lagSeconds: number | null
  /** Why the last attempt to upload or to delete has failed, or that an upload has stalled. */
  readonly problem: string | null
}

/** A replica is given this function, and does not import the archiver, because that would keep it out of browsers. */
export type BuildArchiver = (parts: Omit<ArchiveParts, keyof ArchiveSettings | 'places'>) => Archiver

export function archiverWith(settings: ArchiveSettings): BuildArchiver {
  return (parts) => {
    const places = new Places({ ...parts, place: settings.place })
    return new Archiver({ limits: defaultLimits, ...settings, ...parts, places })
  }
}

/**
 * Decides when the leader uploads. No command ever waits for it. It has four tasks, which run side by side:
 *
 * - A _round_ uploads the log. It follows a change, so an idle cluster has none.
 * - A snapshot follows a round, if the log needs one.
 * - Retention follows a round, now and then.
 * - The lease is renewed periodically, even if the cluster is idle.
 */
export class Archiver {
  private readonly parts: ArchiveParts
  private readonly entries = new RecentEntries()
  private readonly alarm: Alarm
  private readonly rounds: Task
  private readonly snapshots: Task
  private readonly retention: Task
  private readonly lease: LeaseKeeper
  private readonly damagedSnapshots = new Set<string>()
  private readonly ended = withResolvers<void>()
  /** The term in which this member has last led. Undefined once it has uploaded the entries of that term. */
  private term: Term | undefined
  /** Undefined until a round of that term has listed the lineage. */
  private writer: LineageWriter | undefined
  /** When the oldest change that is not restorable was applied. This and the next fields use the monotonic clock. */
  private behindSince: number | undefined
  private nextRoundAt = -Infinity
  private nextSnapshotAt = -Infinity
  private nextRetentionAt = -Infinity
  private snapshotAdvancedAt = -Infinity
  private reportedKeepMs: number | undefined
  private hasHadLastRound = false
  /** From then on, only `finish` begins a round. */
  private isStopping = false

  constructor(parts: ArchiveParts) {
    const { member, state, signals } = parts
    this.parts = parts
    this.alarm = member.alarm(() => this.advance())
    this.rounds = new Task(parts, 'upload the log', roundEveryMs, this.alarm.soon)
    this.snapshots = new Task(parts, 'upload a snapshot', 30_000, this.alarm.soon)
    this.retention = new Task(parts, 'delete expired objects', 0, this.alarm.soon)
    this.lease = new LeaseKeeper(parts, (lineage) => this.leave(lineage))

    // The engine takes a peer's snapshot first, and the machine usually installs it afterward.
    signals.opened.on(() => this.entries.restartAfter(member.applied))
    signals.replaced.on(() => this.stateJumps())
    signals.ticked.on(() => {
      if ((member.status.snapshot?.index ?? 0) > member.applied) this.stateJumps()
    })
    signals.ticked.on(() => this.rounds.reportIfStalled())

    signals.statusChanged.on(this.alarm.soon)
    signals.healthChanged.on(() => {
      const hasOpenLineage = this.writer !== undefined && this.term === member.status.term
      if (hasOpenLineage && this.isLeading && !this.isStopping) this.lease.renewIfDue()
    })
    state.changed.on(() => {
      if (!state.allows.calls) this.snapshots.abort()
      // A state that may be wrong would put wrong checks into a segment.
      if (state.isDoubted) this.resign()
      this.alarm.soon()
    })
  }

  get status(): ArchiveStatus {
    const { store, member } = this.parts
    const lagMs = this.behindSince === undefined ? 0 : Math.max(1, member.now() - this.behindSince)
    return {
      url: store.url,
      lineage: currentLineage(this.parts) ?? null,
      lagSeconds: this.isLeading ? Math.ceil(lagMs) / 1000 : null,
      problem:
        this.rounds.problem ?? this.snapshots.problem ?? this.retention.problem ?? this.lease.task.problem ?? null,
    }
  }

  get failures(): number {
    return this.rounds.failures + this.snapshots.failures + this.retention.failures
  }

  /** Called inside the member, on followers too. */
  entryEnded(entry: EndedEntry): void {
    const { machine, member, limits } = this.parts
    const { commands, stamp } = machine.state
    const now = member.now()
    this.entries.add(entry, entry.wasSaved ? undefined : { commands, stamp }, now)
    this.entries.shrinkTo(this.term === undefined ? limits.followerMemory : limits.leaderMemory)
    if (this.term === undefined || this.entries.lastChange !== entry.index) return

    this.behindSince ??= now
    if (this.rounds.running === undefined) this.alarm.at(this.roundDueAt)
  }

  private stateJumps(): void {
    this.entries.restartAfter(this.parts.member.status.snapshot?.index ?? 0)
    this.snapshots.abort()
  }

  // Scheduling

  /** A state that is not confirmed allows no calls, and no uploads either. */
  private get isLeading(): boolean {
    const { member, state } = this.parts
    return member.status.leading && state.allows.calls
  }

  private get isAlone(): boolean {
    return this.parts.member.status.committedMembership.voters.length === 1
  }

  private get needsRound(): boolean {
    const { writer } = this
    if (writer?.head === undefined) return true

    // A new leader's round may fail although it has no change to upload. Only a round that succeeds ends the lag.
    if (this.rounds.problem !== undefined) return true
    return this.entries.lastChange > writer.head.index || writer.owesAnnouncement
  }

  private get roundDueAt(): number {
    const isSegmentFull = this.entries.bytes >= this.parts.limits.segment
    const isUrgent = isSegmentFull || this.writer?.owesAnnouncement === true
    return Math.max(this.rounds.retryAt, isUrgent ? 0 : this.nextRoundAt)
  }

  private advance(): void {
    const { member } = this.parts
    this.noteLeadership()
    if (this.term === undefined || this.isStopping || this.rounds.running !== undefined) return
    if (!this.isLeading) return this.handOver()

    // A snapshot is attempted only while the store works, which a round has to show after a failure.
    const retriesSnapshot = this.writer?.needsSnapshot === true && this.snapshots.running === undefined
    if (!this.needsRound && !retriesSnapshot) return

    const dueAt = this.needsRound ? this.roundDueAt : Math.max(this.rounds.retryAt, this.snapshots.retryAt)
    if (member.now() < dueAt) this.alarm.at(dueAt)
    else void this.round()
  }

  private noteLeadership(): void {
    const { member } = this.parts
    if (!this.isLeading) {
      this.snapshots.abort()
      this.retention.abort()
      return
    }

    this.hasHadLastRound = false
    if (this.term === member.status.term) return

    // Other leaders may have written meanwhile, so the lineage is listed again.
    this.abortAll()
    this.term = member.status.term
    this.writer = undefined
    this.behindSince ??= member.now()
    this.nextRoundAt = -Infinity
  }

  /** A leader that has lost its quorum may be the only member that knows which entries are committed. */
  private handOver(): void {
    const needsLastRound = !this.hasHadLastRound && this.writer !== undefined && this.needsRound
    this.hasHadLastRound = true
    if (needsLastRound) void this.round()
    else this.resign()
  }

  private resign(): void {
    this.abortAll()
    this.term = undefined
    this.writer = undefined
    this.behindSince = undefined
    for (const task of [...this.tasks, this.lease.task]) task.reset()
  }

  /** Another cluster has the lease. The next round finds that too, and begins a new lineage. */
  private leave(lineage: string): void {
    if (this.writer?.lineage !== lineage) return

    this.abortAll()
    this.writer = undefined
    this.behindSince ??= this.parts.member.now()
    this.alarm.soon()
  }

  /** The tasks that change the lineage's history. */
  private get tasks(): readonly Task[] {
    return [this.rounds, this.snapshots, this.retention]
  }

  private abortAll(): void {
    for (const task of this.tasks) task.abort()
  }

  // Rounds

  /** Waits for the round in progress, or runs one. */
  private async round(): Promise<void> {
    return this.rounds.start(async (signal) => {
      this.nextRoundAt = this.parts.member.now() + roundEveryMs
      try {
        await this.uploadLog(signal)
      } catch (error) {
        // The store may be full.
        if (!signal.aborted) await this.startRetentionIfDue()
        throw error
      }
      this.startSnapshotIfDue()
      void this.startRetentionIfDue()
    })
  }

  private async uploadLog(signal: AbortSignal): Promise<void> {
    const writer = await this.openWriter(signal)
    if (writer === undefined) return

    if (!writer.canContinue && this.isLeading) await this.skipLog(writer, signal)
    const cut = await this.cut()
    signal.throwIfAborted()

    // The member may have learned of a recovery meanwhile, whose entries belong to another lineage.
    if (writer.lineage !== currentLineage(this.parts)) return
    await writer.append(cut, signal)
    await writer.announce(signal)

    if (writer !== this.writer || !writer.isRestorable || !writer.canContinue) return
    const pending = [...this.entries.after(writer.head?.index ?? 0)]
    this.behindSince = pending.find(({ isChange }) => isChange)?.appliedAt
  }

  /** Returns undefined if this member no longer leads, and the cluster has no lineage. */
  private async openWriter(signal: AbortSignal): Promise<LineageWriter | undefined> {
    const { parts, entries } = this
    const lineage = currentLineage(parts)
    if (this.isLeading) {
      checkArchivable(parts)
      // A position needs a link, and so an entry. A member that has just started may have none.
      if (entries.linkAt(parts.member.applied) === undefined)
        await submit(parts, { type: 'compare', resetsSum: false, isUrgent: false })
    } else if (lineage === undefined) {
      return undefined
    }

    const current = this.writer
    if (current !== undefined && current.lineage === lineage) {
      // Only a leader can begin a lineage. If a last round forks this one, a restore notices that.
      const hasLeft = this.isLeading && (await leaveIfShared(parts, entries, current, signal))
      if (!hasLeft) return current

      this.snapshots.abort()
      this.retention.abort()
    }

    const writer = await openLineage(parts, entries, signal)
    signal.throwIfAborted()
    this.writer = writer
    if (this.isLeading && !this.isStopping) this.lease.begin(writer.lineage)
    return writer
  }

  /** Continues from the newest entry. The log after it is uploaded at once, without waiting for its snapshot. */
  private async skipLog(writer: LineageWriter, signal: AbortSignal): Promise<void> {
    const time = await checkedTime(this.parts, signal)
    if (writer.lineage !== currentLineage(this.parts)) return

    const index = this.parts.member.applied
    const link = present(this.entries.linkAt(index), 'a leader that uploads has applied an entry')
    await writer.skipTo({ index, time, link }, signal)
  }

  /** A linearizable read shows that nothing else was committed before it, which tells how far the archive reaches. */
  private async cut(): Promise<Cut> {
    const { member, clock } = this.parts
    const before = this.isLeading ? clock.estimate() : undefined
    const reading = before === undefined ? undefined : member.read(() => undefined)
    const read = reading && (await within(this.parts, quorumWaitMs, reading))

    const isCurrent = read !== undefined && !isError(read)
    return { index: member.applied, completeAt: isCurrent ? (before ?? 0) : 0, now: clock.checkedNow() ?? Infinity }
  }

  // Snapshots and retention

  /** With a short `keep`, the usual pauses would make the archive hold much more than that. */
  private nextTimeFor(activity: keyof typeof pauseMs): number {
    return this.parts.member.now() + Math.min(pauseMs[activity], this.parts.keepMs / 4)
  }

  private startSnapshotIfDue(): void {
    const { writer, entries, parts } = this
    const now = parts.member.now()
    if (writer === undefined || !this.isLeading || this.isStopping) return
    if (this.snapshots.running !== undefined || now < this.snapshots.retryAt) return
    if (!writer.needsSnapshot && !(writer.hasOutgrownSnapshot && now >= this.nextSnapshotAt)) return

    this.nextSnapshotAt = this.nextTimeFor('snapshot')
    void this.snapshots.start(async (signal) => {
      const storeLogThrough = async (index: Index): Promise<void> => this.storeLogThrough(writer, index, signal)
      const advanced = (): void => {
        this.snapshotAdvancedAt = parts.member.now()
      }
      const request = { lineage: writer.lineage, entries, storeLogThrough, advanced, signal }
      const { snapshot, header } = await uploadSnapshot(parts, request)
      writer.snapshotStored(snapshot, header.libraries ?? [])
    })
  }

  /** Resolves once a new snapshot makes the newest state restorable without any earlier object. Only a leader can. */
  async takeSnapshot(): Promise<Point & { readonly lineage: string }> {
    this.noteLeadership()
    const writer = await this.catchUp()

    writer.markBroken()
    this.behindSince ??= this.parts.member.now()
    while (!writer.isRestorable) {
      this.snapshots.retryAt = -Infinity
      if ((await this.catchUp()) !== writer) throw new Error('the leader or the lineage has changed: try again')

      await this.snapshots.running
      if (this.snapshots.problem !== undefined) throw new Error(`the archive ${this.snapshots.problem}`)
    }

    return { lineage: writer.lineage, ...writer.newestPoint }
  }

  /** Runs a round, and returns its writer. Throws if it has failed. */
  private async catchUp(): Promise<LineageWriter> {
    const mayUpload = (): boolean => this.isLeading && !this.isStopping
    if (mayUpload()) await this.round()

    if (this.rounds.problem !== undefined) throw new Error(`the archive ${this.rounds.problem}`)
    if (!mayUpload() || this.writer === undefined) throw new Error('this member is not the leader: try again')
    return this.writer
  }

  private async storeLogThrough(writer: LineageWriter, index: Index, signal: AbortSignal): Promise<void> {
    const isStored = (): boolean => (writer.head?.index ?? 0) >= index

    // The round in progress may have made its cut before the snapshot.
    if (!isStored()) await this.rounds.running
    if (!isStored() && !signal.aborted) await this.round()

    signal.throwIfAborted()
    if (!isStored() || writer !== this.writer) throw new Error('the log before it is not uploaded yet')
  }

  private async startRetentionIfDue(): Promise<void> {
    const { writer, parts } = this
    if (writer === undefined || !this.isLeading || this.isStopping) return
    if (this.retention.running !== undefined || parts.member.now() < this.nextRetentionAt) return

    this.nextRetentionAt = this.nextTimeFor('retention')
    await this.retention.start(async (signal) => {
      const { store } = parts
      const { lineage } = writer
      if (await isLeasedByOther(parts, lineage, signal)) return this.leave(lineage)

      const keepMs = await this.effectiveKeep(lineage, signal)
      const now = await checkedTime(parts, signal)
      await deleteExpired({
        store,
        lineage,
        keepMs,
        now,
        isAlone: this.isAlone,
        damaged: this.damagedSnapshots,
        signal,
      })
      await this.checkRestorable(writer, signal)
    })
  }

  private async effectiveKeep(lineage: string, signal: AbortSignal): Promise<number> {
    const { store, keepMs, log } = this.parts
    const recordedMs = await recordedKeep(store, lineage, { signal })
    if (recordedMs <= Math.ceil(keepMs)) return keepMs

    if (recordedMs !== this.reportedKeepMs)
      log.warn(
        '`archive.keep` is shorter than before, so the archive still keeps its history for the longer time. To delete ' +
          `the older history, run \`synod replicate archive keep ${store.url} ${keepMs / 1000}s\``,
        { lineage, keepSeconds: recordedMs / 1000 },
      )
    this.reportedKeepMs = recordedMs
    return recordedMs
  }

  /** Notices if someone has deleted or damaged objects. Without a new snapshot, all further uploads would be useless. */
  private async checkRestorable(writer: LineageWriter, signal: AbortSignal): Promise<void> {
    const { store, log } = this.parts
    const { head, isRestorable, lineage } = writer
    if (head === undefined || !isRestorable) return

    const { restorable, newestSnapshot } = await survey(store, lineage, signal)
    const isSnapshotDamaged = this.damagedSnapshots.has(newestSnapshot?.key ?? '')
    if (!isSnapshotDamaged && (restorable?.index ?? 0) >= head.index) return

    log.error('objects of the archive are missing or damaged: it continues from a new snapshot', { lineage })
    writer.markBroken()
    this.behindSince ??= this.parts.member.now()
  }

  // Closing

  /** Whether `flush` has anything to do. */
  get hasWork(): boolean {
    return this.isLeading && (this.isBehind || this.tasks.some(({ running }) => running !== undefined))
  }

  private get isBehind(): boolean {
    return this.needsRound || this.writer?.needsSnapshot === true
  }

  /** Uploads everything now. It gives up at the first failure, or after a few seconds. */
  async flush(): Promise<void> {
    const { failures } = this
    let isOver = false

    const work = async (): Promise<void> => {
      this.noteLeadership()
      this.snapshots.retryAt = -Infinity
      while (!isOver && this.hasWork && this.failures === failures) {
        if (this.isBehind) await this.round()
        await Promise.all(this.tasks.map(async ({ running }) => running))
      }
    }
    const working = work()
    await this.waitAtClose(closeWaitMs.running, working)
    for (let seconds = 0; seconds < extraSecondsMax && this.isWorthWaiting; seconds++)
      await this.waitAtClose(1000, working)

    isOver = true
    this.abortAll()
  }

  /** Without this, a large database that only short scripts open would never get its snapshot. */
  private get isWorthWaiting(): boolean {
    const isAdvancing = this.parts.member.now() - this.snapshotAdvancedAt < advancingMs
    return this.isAlone && this.snapshots.running !== undefined && isAdvancing
  }

  /**
   * Stops the member with `stop`, and uploads what it has committed. A snapshot needs the running member, so it comes
   * first. That delays the handover of leadership, so a cluster waits only for a snapshot that it cannot do without.
   */
  async closeAround(stop: () => Promise<void>): Promise<void> {
    const deadline = this.parts.member.now() + closeWaitMs.running
    this.noteLeadership()
    if (this.isAlone || this.writer?.needsSnapshot !== false) await this.flush()

    this.isStopping = true
    this.snapshots.abort()
    this.retention.abort()
    await this.waitAtClose(closeWaitMs.stopped, this.snapshots.running)

    try {
      await stop()
    } finally {
      await this.finish(deadline)
      await this.releaseLease()
    }
  }

  /** Uploads even the bookkeeping, because a restarted member continues only from an archive that has all of it. */
  private async finish(deadline: number): Promise<void> {
    const { member } = this.parts
    if (this.term === undefined) return

    let isOver = false
    const work = async (): Promise<void> => {
      await this.rounds.running
      if (!isOver) await this.round()
    }
    await this.waitAtClose(Math.max(deadline - member.now(), closeWaitMs.stopped), work())
    isOver = true
    this.abortAll()
    this.warnIfBehind()
  }

  private async releaseLease(): Promise<void> {
    const timeout = new AbortController()
    await this.waitAtClose(closeWaitMs.stopped, this.lease.release(timeout.signal))
    timeout.abort()
  }

  /** Called when this member is about to go away. */
  warnIfBehind(): void {
    const { log, store } = this.parts
    if (this.writer?.isRestorable !== true || this.entries.lastChange > (this.writer.head?.index ?? 0))
      log.warn('this member has stopped before the archive had its last changes: the next leader uploads them', {
        url: store.url,
        problem: this.status.problem ?? 'the upload took too long',
      })
  }

  private async waitAtClose(limitMs: number, work: Promise<void> | undefined): Promise<void> {
    const release = this.parts.holdProcess?.()
    try {
      await within(this.parts, limitMs, Promise.race([work, this.ended.promise]))
    } finally {
      release?.()
    }
  }

  /** Called when the member has stopped for good. */
  end(): void {
    this.resign()
    this.lease.task.abort()
    this.ended.resolve()
  }
}

/** Throws if a restore could not replay this cluster's log. */
function checkArchivable({ machine: { state } }: ArchiveParts): void {
  const hasCommands = handlersOf(state.code.machine) !== undefined
  if (state.version === 0 || (hasCommands && state.execution !== 'leader'))
    throw new Error('commands do not run on the leader yet: finish the deployment, and finalize the Synod upgrade')
}
