import {
  assert,
  encodeUtf8,
  isByzantineEngine,
  membersOf,
  type Index,
  type Milliseconds,
  type SnapshotId,
} from '../../core/index.ts'
import type { Journal } from '../../journal/index.ts'
import type { MemberCore } from '../base/member-core.ts'
import { snapshotName } from './snapshot-files.ts'
import type { SnapshotStore } from './snapshot-store.ts'
import type { SnapshotTaker } from './snapshot-taker.ts'

type Core = Pick<
  MemberCore,
  'ports' | 'options' | 'state' | 'engine' | 'machine' | 'effects' | 'applyTime' | 'scheduleFlush'
>

export type CompactedJournal = Pick<Journal<never>, 'position' | 'segments' | 'cut'>

/**
 * The option `keepBytes` limits how much of the log before a snapshot is kept for lagging peers. This fraction of the
 * limit is kept even if no peer lags now, because the member may later become the leader of peers that do.
 */
const alwaysKeptFraction = 1 / 16

/**
 * Keeps the log from growing without end, both in memory and in the journal on disk. One cycle has these steps:
 *
 * 1. `takeSnapshotIfDue` is called in each tick, and starts a snapshot once enough has happened since the last one.
 * 2. When the file is written, `snapshotTaken` lets the engine discard the entries that the snapshot covers.
 * 3. When the journal has durably recorded that, older snapshot files and journal segments are deleted.
 *
 * In a Byzantine cluster, all members must take identical snapshots, so the cycle differs in two ways. The engine
 * chooses when to take a snapshot, and calls `takeSnapshot`. And the new file is _unconfirmed_ until enough peers have
 * written the same one. Only then does the engine _adopt_ the snapshot, and only then does step 3 run.
 */
export class LogCompaction {
  private readonly core: Core
  private readonly journal: CompactedJournal
  /** Keeps the snapshot files, and knows which of them peers are fetching. */
  private readonly store: SnapshotStore
  /** Writes one snapshot at a time, and compares the log's growth with the configured limits. */
  private readonly taker: SnapshotTaker
  /** The journal's position, in bytes, when the last snapshot began. */
  private journalPositionAtSnapshot = 0
  /** When the last snapshot began, and how long the member had spent on applying entries by then. */
  private began = { at: 0, applyTime: 0 }
  /** How long the last snapshot took. */
  private lastDuration: Milliseconds = 0
  /**
   * The next snapshot is due at this fraction of the configured limits, so that members do not all take one at once.
   */
  private dueFraction = 1
  /** The index of the snapshot for which older files were deleted last. */
  private lastCleanupIndex: Index = 0
  private readonly unconfirmedLimit = new UnconfirmedLimit()

  constructor(core: Core, journal: CompactedJournal, store: SnapshotStore, taker: SnapshotTaker) {
    this.core = core
    this.journal = journal
    this.store = store
    this.taker = taker
  }

  /** Starts measuring the growth toward the next snapshot. Called when a snapshot begins, and at startup. */
  snapshotBegan(): void {
    const { options, state, ports, applyTime } = this.core
    this.journalPositionAtSnapshot = this.journal.position
    this.began = { at: ports.clock.now(), applyTime: applyTime.total }
    this.dueFraction = staggeredFraction(ports.checksum(encodeUtf8(`${options.self} ${state.applied}`)))
  }

  /** Begins a snapshot if the entries, the journal bytes or the replay time since the last one have reached a limit. */
  takeSnapshotIfDue(): void {
    const { engine, state } = this.core
    // A Byzantine engine asks for its snapshots itself, so only the cleanup is left to do here.
    if (isByzantineEngine(engine)) {
      this.cleanUpAfterAdoption()
      return
    }
    // A snapshot that is in progress writes faster when the journal grows faster.
    if (this.taker.busy) {
      this.taker.journalGrew(this.journal.position - this.journalPositionAtSnapshot)
      return
    }
    // A state machine may have files of its own, such as a SQLite database, which contain the log up to `storedIndex`.
    // After a restart, they may be at 120 while the replay is at 100. A snapshot for index 100 would then be wrong.
    if (this.store.storedIndex > state.applied) return

    this.discardObsoleteEntries()

    const lastSnapshotIndex = engine.status.snapshot?.index ?? 0
    const entries = state.applied - lastSnapshotIndex
    // After a migration of the state machine, future code may be unable to replay the entries up to `obsoleteThrough`.
    // Such entries are _obsolete_, and a snapshot should replace them soon.
    const hasObsoleteEntries = (this.core.machine.obsoleteThrough ?? 0) > lastSnapshotIndex
    const isUrgent = entries > 0 && (hasObsoleteEntries || this.isReplayLong())
    // With the fraction 0, a snapshot is due at once.
    const fraction = isUrgent ? 0 : this.dueFraction
    if (!this.taker.due(entries, this.journal.position - this.journalPositionAtSnapshot, fraction)) return

    this.beginWriting(engine.snapshotAt(state.applied))
  }

  /**
   * Discards the obsolete entries that the last snapshot covers already. They are still in the log if a peer needed them
   * when that snapshot was taken, or if they were not known to be obsolete then.
   */
  private discardObsoleteEntries(): void {
    const { engine, machine, ports } = this.core
    const { snapshot, compacted, repairing } = engine.status
    const obsoleteThrough = machine.obsoleteThrough ?? 0
    if (obsoleteThrough <= compacted || snapshot === undefined || repairing) return

    const oldestBeingFetched = this.store.served.least(ports.clock.now())
    if (obsoleteThrough > Math.min(snapshot.index, oldestBeingFetched)) return

    engine.compact(snapshot, obsoleteThrough)
    this.deleteSuperseded(snapshot)
    this.core.scheduleFlush()
  }

  /**
   * Whether a restart would take too long to replay the entries since the last snapshot, judging by the time that it
   * took to apply them. The limit is at least twice the duration of the last snapshot, so that a member with a large
   * state does not spend most of its time on snapshots.
   */
  private isReplayLong(): boolean {
    const { applyTime, options } = this.core
    const limit = Math.max(options.snapshots.replayTime ?? Infinity, 2 * this.lastDuration)
    return applyTime.total - this.began.applyTime >= this.dueFraction * limit
  }

  /**
   * Takes the snapshot that a Byzantine engine has requested, unless one is in progress or too many are unconfirmed.
   */
  takeSnapshot(snapshot: SnapshotId): void {
    const { engine, options, ports } = this.core
    if (this.taker.busy) return

    // The files that are newer than the adopted snapshot are still unconfirmed.
    const unconfirmed = this.store.files.between(engine.status.snapshot?.index ?? 0, snapshot.index)
    // A hash serves as a random number that differs between members.
    const chance = ports.checksum(encodeUtf8(`${options.self} ${snapshot.index}`))
    // If the last snapshot failed for lack of space, the unconfirmed files must make room for this one.
    const action = this.taker.lackedSpace ? 'replace' : this.unconfirmedLimit.next(unconfirmed.length, chance)
    if (action === 'skip') return

    if (action === 'replace') {
      for (const old of unconfirmed) {
        if (isByzantineEngine(engine)) engine.abandonSnapshot(old.index)
        this.store.remove(snapshotName(old))
      }
    }
    this.beginWriting(snapshot)
  }

  /** Takes a snapshot of everything that is applied, whether or not one is due. */
  takeSnapshotNow(): void {
    const { engine, state } = this.core
    assert(!this.taker.busy, 'one snapshot is taken at a time')
    this.beginWriting(engine.snapshotAt(state.applied))
  }

  private beginWriting(snapshot: SnapshotId): void {
    const { state } = this.core
    assert(state.allows.saving, 'a snapshot begins between two entries')
    assert(snapshot.index === state.applied, 'a snapshot holds the state at its index')
    this.snapshotBegan()
    this.taker.take(snapshot)
  }

  /**
   * The cleanup at startup: deletes the snapshot files and journal segments that were left over from before the
   * restart.
   *
   * It is called only once everything that was read at startup is durable. After a process crash, some of that may have
   * been only in the page cache, and a power loss could bring back older records that still need the old files.
   */
  removeSuperseded(snapshot: SnapshotId | undefined): void {
    const { engine } = this.core
    const { compacted, repairing } = engine.status
    if (snapshot !== undefined) this.store.clear(snapshot)

    // `cut` releases the segments that are no longer needed. It has to be repeated after a restart: a released segment
    // stays on disk until its file is reused, so the startup has taken it for a live one. A member that is repairing
    // lost data releases nothing, because its next start may still need the segment.
    if (!repairing) this.journal.cut(compacted)
  }

  /**
   * Called when a snapshot is durable. The engine may discard the entries that it covers, except those that slightly
   * lagging followers may still need.
   */
  snapshotTaken(snapshot: SnapshotId): void {
    const { engine, ports } = this.core
    const { snapshot: newest, compacted } = engine.status
    this.lastDuration = ports.clock.now() - this.began.at
    if (newest !== undefined && newest.index >= snapshot.index) return

    // Discard the entries that are not kept for lagging peers. Obsolete entries are discarded in any case.
    const discardable = Math.max(this.keptAfter(snapshot), this.core.machine.obsoleteThrough ?? 0)
    // But a peer that is fetching an older snapshot will need all entries after that snapshot.
    const oldestBeingFetched = this.store.served.least(ports.clock.now())
    const through = Math.min(discardable, snapshot.index, oldestBeingFetched)
    // The log has been discarded up to `compacted` already.
    engine.compact(snapshot, Math.max(through, compacted))

    if (isByzantineEngine(engine)) return this.cleanUpAfterAdoption()
    // The engine may ignore this snapshot and still rely on the previous one.
    this.deleteSuperseded(engine.status.snapshot ?? snapshot)
  }

  /**
   * Returns the index after which the log is kept for lagging peers. A lower index keeps more.
   *
   * The result follows the slowest peer, between two bounds. Suppose that the snapshot is at 50,000, the options allow
   * no entries before 40,000 (`oldestAllowed`), and those after 49,000 are always kept (`recent`):
   *
   * | slowest peer | result |                                    |
   * |--------------|--------|------------------------------------|
   * | 49,900       | 49,000 |                                    |
   * | 45,000       | 45,000 |                                    |
   * | 30,000       | 40,000 | that peer has to fetch a snapshot  |
   */
  private keptAfter(snapshot: SnapshotId): Index {
    const { options } = this.core
    const { keepEntries, keepBytes } = options.snapshots
    const oldestAllowed = Math.max(
      snapshot.index - keepEntries,
      this.journal.segments.indexWithin(keepBytes, this.journal.position),
    )

    const recent = this.journal.segments.indexBefore(alwaysKeptFraction * keepBytes, this.journal.position)
    return Math.max(oldestAllowed, Math.min(recent, this.reachedByAll()))
  }

  /** Returns the index up to which no peer needs entries from this member. */
  private reachedByAll(): Index {
    const { engine, options } = this.core
    const { status } = engine
    // In a Byzantine cluster, a lagging member may ask any member for any entry.
    if (isByzantineEngine(engine)) return 0
    // A follower sends no entries, and does not know how far its peers are.
    if (!status.leading) return Infinity

    const peers = membersOf(status.membership).filter((id) => id !== options.self)
    return Math.min(...peers.map((id) => status.reached?.(id) ?? 0))
  }

  /** In a Byzantine cluster: deletes older files once the engine has adopted a newer snapshot. */
  private cleanUpAfterAdoption(): void {
    const { snapshot } = this.core.engine.status
    if (snapshot === undefined || snapshot.index <= this.lastCleanupIndex) return

    this.unconfirmedLimit.adopted()
    this.deleteSuperseded(snapshot)
  }

  /**
   * Step 3 of the cycle: deletes the files and journal segments that `snapshot` replaces, once the journal's record of
   * the snapshot is durable.
   */
  deleteSuperseded(snapshot: SnapshotId): void {
    const { engine, effects } = this.core
    const { compacted } = engine.status
    this.lastCleanupIndex = snapshot.index
    effects.onceDurable(() => {
      this.store.clear(snapshot)
      this.journal.cut(compacted)
    })
  }
}

/**
 * Turns a 32-bit hash into a fraction between 0.75 and 1, at which the next snapshot is due.
 *
 * All members apply the same batches, so they would all reach the limits at the same moment. But while one member is
 * busy with a snapshot, the others should form a fast majority. So each hashes its own ID, and gets another fraction.
 */
function staggeredFraction(hash: number): number {
  return 0.75 + 0.25 * (hash / 2 ** 32)
}

/** Maximum number of snapshots that may wait on disk for confirmation. */
const unconfirmedMax = 3
const skipLimitMin = 2
const skipLimitMax = 16

/**
 * Limits the number of unconfirmed snapshot files in a Byzantine cluster.
 *
 * A snapshot is confirmed once enough peers have written the same one. A fast member may be several snapshots ahead of
 * a slow peer, so it cannot simply delete its unconfirmed files. When it has too many, it skips some snapshots, to let
 * the peer catch up. If still none is confirmed, it replaces all of them with a new one. The number of skips is random,
 * or else a slow member might forever write exactly those snapshots that its peers skip.
 */
class UnconfirmedLimit {
  /** Maximum number of snapshots to skip. It doubles each time skipping did not help. */
  private skipLimit = skipLimitMin
  /** How many more snapshots to skip. It is undefined unless the member is skipping. */
  private skipsLeft: number | undefined

  /** Decides what to do when a snapshot is due and others are still `unconfirmed`. `chance` is a random integer. */
  next(unconfirmed: number, chance: number): 'take' | 'skip' | 'replace' {
    if (unconfirmed < unconfirmedMax) return 'take'

    this.skipsLeft ??= 1 + (chance % this.skipLimit)

    if (this.skipsLeft > 0) {
      this.skipsLeft--
      return 'skip'
    }

    this.skipsLeft = undefined
    this.skipLimit = Math.min(skipLimitMax, 2 * this.skipLimit)
    return 'replace'
  }

  /** Called when a snapshot was confirmed, and the engine has adopted it. */
  adopted(): void {
    this.skipsLeft = undefined
    this.skipLimit = Math.max(skipLimitMin, this.skipLimit - 1)
  }
}
