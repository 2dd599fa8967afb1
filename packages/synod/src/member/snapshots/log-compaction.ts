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
import type { MemberCore } from '../member-core.ts'
import { snapshotName } from './snapshot-files.ts'
import type { SnapshotStore } from './snapshot-store.ts'
import type { SnapshotTaker } from './snapshot-taker.ts'

type Core = Pick<MemberCore, 'ports' | 'options' | 'state' | 'engine' | 'machine' | 'effects' | 'applyTime'>

export type CompactedJournal = Pick<Journal<never>, 'position' | 'segments' | 'cut'>

/** Every member keeps this fraction of `keepBytes`, because the next leader needs it for slightly lagging peers. */
const recentShare = 1 / 16

/**
 * Bounds the size of log and journal: decides when to take a snapshot, and what to delete once it is durable.
 *
 * `Snapshots` calls `takeSnapshotIfDue` in each tick. When `SnapshotTaker` has written the file, `snapshotTaken` lets
 * the engine compact its log. Once the journal has recorded that, older snapshot files and journal segments are
 * deleted. In a Byzantine cluster, the engine chooses the positions instead, and calls for each snapshot through
 * `takeSnapshot`.
 */
export class LogCompaction {
  private readonly core: Core
  private readonly journal: CompactedJournal
  private readonly store: SnapshotStore
  private readonly taker: SnapshotTaker
  /** Position of the journal when the last snapshot began. */
  private snapshotPosition = 0
  /** When the last snapshot began, and how long the member had spent on applying entries by then. */
  private began = { at: 0, applyTime: 0 }
  /** How long the last snapshot took. */
  private duration: Milliseconds = 0
  /** The fraction of the limits at which the next snapshot is due. */
  private limitShare = 1
  /** The index of the snapshot for which older files were deleted last. */
  private cleared: Index = 0
  private readonly waiting = new WaitingSnapshots()

  constructor(core: Core, journal: CompactedJournal, store: SnapshotStore, taker: SnapshotTaker) {
    this.core = core
    this.journal = journal
    this.store = store
    this.taker = taker
  }

  /** Called when a snapshot begins. It covers the whole journal so far. */
  snapshotBegan(): void {
    const { options, state, ports, applyTime } = this.core
    this.snapshotPosition = this.journal.position
    this.began = { at: ports.clock.now(), applyTime: applyTime.total }
    this.limitShare = shareOf(ports.checksum(encodeUtf8(`${options.self} ${state.applied}`)))
  }

  /** Begins a snapshot if the entries, the journal bytes or the replay time since the last one have reached a limit. */
  takeSnapshotIfDue(): void {
    const { engine, state } = this.core
    // The members must take identical snapshots, so the engine chooses when.
    if (isByzantineEngine(engine)) {
      this.deleteIfSuperseded()
      return
    }
    if (this.taker.busy) {
      this.taker.journalGrew(this.journal.position - this.snapshotPosition)
      return
    }
    // The state machine's own files are ahead of the replay, so it does not hold the state at this index.
    if (this.store.storedIndex > state.applied) return

    const lastSnapshotIndex = engine.status.snapshot?.index ?? 0
    const entries = state.applied - lastSnapshotIndex
    // The log still has entries that future code may be unable to apply.
    const predatesMigration = (this.core.machine.obsoleteThrough ?? 0) > lastSnapshotIndex
    // With a share of 0, any new entry makes a snapshot due.
    const share = entries > 0 && (predatesMigration || this.isReplayLong()) ? 0 : this.limitShare
    if (!this.taker.due(entries, this.journal.position - this.snapshotPosition, share)) return

    this.take(engine.snapshotAt(state.applied))
  }

  /** A large state is saved less often, so that its member does not spend most of its time on snapshots. */
  private isReplayLong(): boolean {
    const { applyTime, options } = this.core
    const limit = Math.max(options.snapshots.replayTime ?? Infinity, 2 * this.duration)
    return applyTime.total - this.began.applyTime >= this.limitShare * limit
  }

  /** Takes the snapshot that the engine has requested. If one is already in progress, the request is skipped. */
  takeSnapshot(snapshot: SnapshotId): void {
    const { engine, options, ports } = this.core
    if (this.taker.busy) return

    // These are the snapshots on disk that the peers have not confirmed yet. See `WaitingSnapshots`.
    const unconfirmed = this.store.files.between(engine.status.snapshot?.index ?? 0, snapshot.index)
    // A hash serves as a random number that differs between members.
    const chance = ports.checksum(encodeUtf8(`${options.self} ${snapshot.index}`))
    const action = this.taker.lackedSpace ? 'replace' : this.waiting.next(unconfirmed.length, chance)
    if (action === 'skip') return

    if (action === 'replace') {
      for (const old of unconfirmed) {
        if (isByzantineEngine(engine)) engine.abandonSnapshot(old.index)
        this.store.remove(snapshotName(old))
      }
    }
    this.take(snapshot)
  }

  /** Takes a snapshot of everything that is applied, whether or not one is due. */
  takeSnapshotNow(): void {
    const { engine, state } = this.core
    assert(!this.taker.busy, 'one snapshot is taken at a time')
    this.take(engine.snapshotAt(state.applied))
  }

  private take(snapshot: SnapshotId): void {
    const { state } = this.core
    assert(state.allows.saving, 'a snapshot begins between two entries')
    assert(snapshot.index === state.applied, 'a snapshot holds the state at its index')
    this.snapshotBegan()
    this.taker.take(snapshot)
  }

  /**
   * Called once everything read at startup is durable. After a process crash, some of it may have been only in the page
   * cache. Superseded files must not be deleted earlier, because a power loss could bring back older records that need
   * them.
   *
   * Released segments keep their names until they are reused, so startup has read them as if they were live. A member
   * under repair keeps them, since it may need them at its next start.
   */
  removeSuperseded(snapshot: SnapshotId | undefined): void {
    const { engine } = this.core
    const { compacted, repairing } = engine.status
    if (snapshot !== undefined) this.store.clear(snapshot)
    if (!repairing) this.journal.cut(compacted)
  }

  /**
   * Called when a snapshot is durable. The engine may discard the entries that it covers, except those that slightly
   * lagging followers may still need.
   */
  snapshotTaken(snapshot: SnapshotId): void {
    const { engine, ports } = this.core
    const { snapshot: newest, compacted } = engine.status
    this.duration = ports.clock.now() - this.began.at
    if (newest !== undefined && newest.index >= snapshot.index) return

    // The log is discarded up to this index, including any entries that a migration has made obsolete.
    const discardable = Math.max(this.keptAfter(snapshot), this.core.machine.obsoleteThrough ?? 0)
    // A peer that is fetching a snapshot will need the entries after it.
    const through = Math.min(discardable, snapshot.index, this.store.served.least(ports.clock.now()))
    engine.compact(snapshot, Math.max(through, compacted))

    if (isByzantineEngine(engine)) return this.deleteIfSuperseded()
    // The engine may ignore this snapshot and still rely on the previous one.
    this.deleteSuperseded(engine.status.snapshot ?? snapshot)
  }

  /** Returns the index after which the log is kept. Entries take memory, so few are kept if all peers have them. */
  private keptAfter(snapshot: SnapshotId): Index {
    const { options } = this.core
    const { keepEntries, keepBytes } = options.snapshots
    const oldest = Math.max(
      snapshot.index - keepEntries,
      this.journal.segments.indexWithin(keepBytes, this.journal.position),
    )

    const recent = this.journal.segments.indexBefore(recentShare * keepBytes, this.journal.position)
    return Math.max(oldest, Math.min(recent, this.reachedByAll()))
  }

  /**
   * Returns the index that all peers are known to have. On a follower it is Infinity, so nothing is kept for them: it
   * does not know its peers' progress, and serves them only if it is elected.
   */
  private reachedByAll(): Index {
    const { engine, options } = this.core
    const { status } = engine
    // A lagging member may ask any member for entries, so 0 keeps as many as the limits allow.
    if (isByzantineEngine(engine)) return 0
    if (!status.leading) return Infinity
    const peers = membersOf(status.membership).filter((id) => id !== options.self)
    return Math.min(...peers.map((id) => status.reached?.(id) ?? 0))
  }

  /** In a Byzantine cluster: deletes older files once the engine has adopted a newer snapshot. */
  private deleteIfSuperseded(): void {
    const { snapshot } = this.core.engine.status
    if (snapshot === undefined || snapshot.index <= this.cleared) return

    this.waiting.adopted()
    this.deleteSuperseded(snapshot)
  }

  /** Files are deleted only when the record that supersedes them is durable. */
  deleteSuperseded(snapshot: SnapshotId): void {
    const { engine, effects } = this.core
    const { compacted } = engine.status
    this.cleared = snapshot.index
    effects.onceDurable(() => {
      this.store.clear(snapshot)
      this.journal.cut(compacted)
    })
  }
}

/**
 * All members apply the same commands, but should not take snapshots at the same time: while one is busy, the others
 * should form a fast majority. Each snapshot is therefore due at between 75% and 100% of the limits, chosen by a hash
 * of the member and the index.
 */
function shareOf(hash: number): number {
  return 0.75 + 0.25 * (hash / 2 ** 32)
}

/** Maximum number of snapshots that may wait on disk for confirmation. */
const waitingMax = 3
const skipLimitMin = 2
const skipLimitMax = 16

/**
 * In a Byzantine cluster, the engine relies on a snapshot only once its peers have written the same one, and the file
 * waits until then. A fast member may be several snapshots ahead of a slow peer, and a slow member may write exactly
 * those that its peers skip. A member with too many waiting files therefore skips a random number of snapshots, and
 * then starts over.
 */
class WaitingSnapshots {
  /** Maximum number of snapshots to skip. It doubles each time skipping did not help. */
  private skipLimit = skipLimitMin
  private skipsLeft: number | undefined

  /** Decides what to do when a snapshot is due and `waiting` others are unconfirmed. `chance` is a random integer. */
  next(waiting: number, chance: number): 'take' | 'skip' | 'replace' {
    if (waiting < waitingMax) return 'take'

    this.skipsLeft ??= 1 + (chance % this.skipLimit)

    if (this.skipsLeft > 0) {
      this.skipsLeft--
      return 'skip'
    }

    this.skipsLeft = undefined
    this.skipLimit = Math.min(skipLimitMax, 2 * this.skipLimit)
    return 'replace'
  }

  adopted(): void {
    this.skipsLeft = undefined
    this.skipLimit = Math.max(skipLimitMin, this.skipLimit - 1)
  }
}
