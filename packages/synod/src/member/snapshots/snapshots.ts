import {
  DiskError,
  isByzantineEngine,
  isError,
  type Milliseconds,
  type NodeId,
  type SnapshotId,
} from '../../core/index.ts'
import type { Leadership } from '../leadership/leadership.ts'
import type { MemberCore } from '../base/member-core.ts'
import type { ForkCheck } from '../forks/fork-check.ts'
import { LogCompaction, type CompactedJournal } from './log-compaction.ts'
import { SnapshotFetcher } from './snapshot-fetcher.ts'
import { SnapshotServer } from './snapshot-server.ts'
import { SnapshotStore } from './snapshot-store.ts'
import { SnapshotTaker } from './snapshot-taker.ts'

/** An engine's message that waits until the snapshot that it offers is durable here. */
interface Offer<Message> {
  readonly snapshot: SnapshotId
  readonly message: Message
  readonly from: NodeId
}

/** Maximum number of offers that are held. A leader repeats its offer, and the last one for each snapshot is enough. */
const offersMax = 4
/**
 * Some state machines, such as SQLite's, keep their state in files of their own (`machine.stored`). Such a machine
 * collects the applied entries for this long, and then saves them in one transaction. After a crash, the entries that
 * were not saved are replayed from the journal.
 */
const saveAfter: Milliseconds = 50
const loadRetryAfter: Milliseconds = 1000

/**
 * Connects the parts that handle a member's snapshots. `compaction` decides when a snapshot is due, `taker` writes it,
 * and `store` keeps track of the files. `server` sends a file to a lagging peer, whose `fetcher` receives it.
 *
 * Engines never handle the files. To offer a snapshot, the leader's engine sends a message with only the snapshot's ID.
 * The receiving member holds that message back, fetches the file, and only then passes the message to its own engine.
 * That engine then calls for the snapshot to be installed.
 */
export class Snapshots<Message> {
  readonly store: SnapshotStore
  readonly taker: SnapshotTaker
  readonly server: SnapshotServer
  readonly fetcher: SnapshotFetcher
  readonly compaction: LogCompaction
  private readonly core: MemberCore<unknown, Message>
  private offers: Offer<Message>[] = []
  /** Whether `saveAfter` has passed, so that a state machine with its own files should save them. */
  private isSaveDue = false
  /** Repeats a load that failed for lack of file descriptors or space. */
  private retryLoad: (() => void) | undefined

  constructor(
    core: MemberCore<unknown, Message>,
    journal: CompactedJournal,
    leadership: Pick<Leadership, 'snapshotSaved' | 'snapshotFailed'>,
    forks: Pick<ForkCheck, 'save'>,
  ) {
    this.core = core
    this.store = new SnapshotStore(core)
    this.taker = new SnapshotTaker(core, this.store, {
      publishing: (done) => forks.save(done),
      // The next two events may call the engine.
      taken: (snapshot) => {
        leadership.snapshotSaved()
        this.compaction.snapshotTaken(snapshot)
        core.afterEngineCall()
      },
      postponed: () => {
        leadership.snapshotFailed()
        core.afterEngineCall()
      },
    })
    this.server = new SnapshotServer(core, this.store, this.taker)
    this.fetcher = new SnapshotFetcher(core, this.store, (snapshot) => this.fetched(snapshot))
    this.compaction = new LogCompaction(core, journal, this.store, this.taker)

    core.timers.on('save', () => {
      this.isSaveDue = true
    })
    core.timers.on('install', () => this.retryLoad?.())
  }

  // Saving the state

  /**
   * Saves the state or starts a snapshot, if either is due. It is called at the end of each tick of the event loop. A
   * member with a backlog of entries to apply also calls it between two entries.
   */
  advance(): void {
    const { state, status, timers } = this.core
    if (this.isSaveDue) this.saveStored()
    else if (this.hasUnsavedEntries) timers.ensure('save', saveAfter)

    // The stage `idle` means that no entry is being applied, which a snapshot requires. If the engine's snapshot is
    // ahead of the applied index, it has come from a peer and is about to replace the state, so none is taken.
    if (state.runsEngine && state.stage.type === 'idle' && state.applied >= (status.snapshot?.index ?? 0))
      this.compaction.takeSnapshotIfDue()
  }

  /** If the state machine keeps its own files (`machine.stored`), makes it save the applied entries to them. */
  saveStored(): void {
    const { state, machine, hooks } = this.core
    // The state cannot be saved in the middle of an entry, or while a snapshot replaces it. The application may also
    // defer saving while it is unsure of its state, so that a restart would compute that state again from the log.
    if (!state.runsEngine || !state.allows.saving || hooks.defersSaving?.() === true) return

    this.isSaveDue = false
    if (this.hasUnsavedEntries) machine.stored?.save(state.applied)
  }

  /** Whether the state machine keeps its own files, and has applied entries that they lack. */
  private get hasUnsavedEntries(): boolean {
    const { state, machine } = this.core
    const storedIndex = machine.stored?.index
    return storedIndex !== undefined && state.applied > storedIndex
  }

  // Replacing the state

  /** Passes a message that offers a snapshot to the engine. If the snapshot is needed, it is fetched first. */
  handleOffer(from: NodeId, message: Message, snapshot: SnapshotId): void {
    const { engine, state } = this.core
    // The file is not needed if it is already here, or if this member has applied everything that it covers. In a
    // Byzantine cluster, a faulty peer may also have made the snapshot up, so only one that the engine expects is
    // fetched.
    const needsNoFetch =
      this.store.has(snapshot) ||
      snapshot.index <= state.applied ||
      (isByzantineEngine(engine) && !engine.expectsSnapshot(snapshot))
    if (needsNoFetch) {
      engine.receive(message, from)
      return
    }

    this.offers = this.offers.filter((offer) => offer.snapshot.index !== snapshot.index)
    this.offers.push({ snapshot, message, from })
    // If there are too many, drop the second oldest. The oldest offer is for the snapshot that is being fetched, and
    // the engine needs that message to make use of the file.
    if (this.offers.length > offersMax) this.offers.splice(1, 1)

    this.fetcher.fetch(from, snapshot)
  }

  /** The snapshot is durable here, so the engine may receive the message that offered it. */
  fetched({ index, term }: SnapshotId): void {
    const offer = this.offers.find(({ snapshot }) => snapshot.index === index && snapshot.term === term)
    this.offers = this.offers.filter(({ snapshot }) => snapshot.index > index)
    if (offer !== undefined && this.core.state.runsEngine) this.core.engine.receive(offer.message, offer.from)
    this.core.afterEngineCall()
  }

  /** Replaces the state machine's state with a snapshot, at the engine's request. If that fails, the member halts. */
  install(snapshot: SnapshotId, done: () => void): void {
    this.taker.cancel()
    this.compaction.deleteSuperseded(snapshot)
    this.load(snapshot, done)
  }

  private load(snapshot: SnapshotId, done: () => void): void {
    const { core } = this
    this.store.load(snapshot, (outcome) => {
      if (!isError(outcome)) return done()

      if (outcome instanceof DiskError && outcome.lacks !== undefined) {
        const fields = { error: outcome.message }
        core.ports.log.warn(`cannot read a snapshot (no ${outcome.lacks} available): will retry`, fields)
        this.retryLoad = () => this.load(snapshot, done)
        core.timers.set('install', loadRetryAfter)
        return
      }

      // If the disk cannot read this particular file, the snapshot counts as corrupt, and the next start fetches
      // another one. Any other disk error is a failure of the disk itself.
      const code = outcome instanceof DiskError && outcome.code !== 'unreadable' ? 'disk' : 'corrupt'
      const message = `the snapshot at index ${snapshot.index} cannot be read: ${outcome.message}`
      core.halt({ code, message, cause: outcome })
    })
  }
}
