import { Malformed, present, type Logger } from '../../core/index.ts'
import type { ChangeInputs, PageWrites } from '../../machine/index.ts'
import type { SqlContext, StatementsInProgress } from '../sql/contract.ts'
import { initialSessionState, type SqlSession } from '../sql/session.ts'
import { damaged, orFail } from '../../sqlite/node-sqlite.ts'
import type { CounterValues } from './engine/counters.ts'
import type { DatabaseFile } from './file/database-file.ts'
import type { WriteTicket } from './frames/frame-writer.ts'
import type { Frames } from './frames/frames.ts'
import { PageChange, type ChangeHost } from './page-change.ts'
import { PageDraft } from './page-draft.ts'
import { DataVersions } from './sql/data-versions.ts'
import { isSchemaError, schemaAdvice } from './sql/failures.ts'
import type { LocalEngine } from './sql/local-engine.ts'
import type { PathCounts } from './sql/paths.ts'
import type { QueryState } from './sql/query-state.ts'
import { Reader } from './sql/reader.ts'
import { SlowTexts } from './sql/slow-texts.ts'
import type { Writer } from './sql/writer.ts'
import { Writers, type Place } from './sql/writers.ts'
import type { AppliedPages } from './state/applied-pages.ts'
import type { DiskReserve } from './state/disk-reserve.ts'
import { IncomingRun } from './state/incoming-run.ts'
import { PendingCommits, type PendingCommit } from './state/pending-commits.ts'
import type { StagedParts } from './state/staged-parts.ts'
import type { Threads } from './threads/threads.ts'

interface PageDatabaseParts {
  readonly file: DatabaseFile
  readonly engine: LocalEngine
  readonly applied: AppliedPages
  readonly staged: StagedParts
  readonly threads: Threads
  readonly paths: PathCounts
  readonly isRealTime: boolean
  /** Undefined in a simulation, which must not depend on the real disk. */
  readonly reserve: DiskReserve | undefined
  /** Called when a pending commit was kept or undone, or a transaction has ended without one. */
  readonly settled: () => void
  /** Called with the error of work in the background. */
  readonly failed: (error: unknown) => void
  readonly log: Logger | undefined
}

/** A discarded draft that cannot be undone yet, because its statement has not stopped, and may still write frames. */
interface Abandoned {
  readonly draft: PageDraft
  /** Whether the next log entry waits for it. */
  blocksLog: boolean
}

/** Runs this member's transactions, applies those of the others, and knows which state a query must see. */
export class PageDatabase implements ChangeHost {
  readonly frames: Frames
  readonly engine: LocalEngine
  readonly pending: PendingCommits
  /** That of the member's thread. */
  readonly reader: Reader
  readonly writers: Writers
  readonly paths: PathCounts
  readonly slowTexts: SlowTexts = new SlowTexts()
  readonly isRealTime: boolean
  abandoned: Abandoned | undefined
  private readonly parts: PageDatabaseParts
  private readonly dataVersions = new DataVersions()
  private draft: PageDraft | undefined
  /** Another member's large transaction that is being written to frames, and the parts that it has yet to get. */
  private large: { readonly run: IncomingRun; readonly parts: Iterator<Uint8Array, undefined> } | undefined
  /** These identify the schema of the applied state, and that after the pending commits. No ID is used for two. */
  private appliedSchemaId = 0
  private newestSchemaId = 0
  private lastSchemaId = 0
  /** The schema ID after each pending commit that has changed it. */
  private readonly schemaIds = new WeakMap<PageChange, number>()
  /** The last schema that `reportUnreadableSchema` has looked at. */
  private reportedSchemaId: number | undefined

  constructor(parts: PageDatabaseParts) {
    const { engine, applied, threads } = parts
    this.parts = parts
    this.frames = applied.frames
    this.engine = engine
    this.paths = parts.paths
    this.isRealTime = parts.isRealTime
    this.pending = new PendingCommits(applied)
    this.reader = new Reader(engine)
    this.writers = new Writers(applied.frames, engine, threads)
  }

  get isOpen(): boolean {
    return this.parts.file.isOpen
  }

  /** Whether a statement of a transaction is running on a thread. */
  get isRunning(): boolean {
    return this.draft?.current?.isRunning === true || this.abandoned !== undefined
  }

  get latestWrite(): StatementsInProgress['write'] {
    const change = this.draft?.current
    return { sql: change?.latestSql, context: change?.latestContext }
  }

  /** Whether another member's large transaction is being written to frames. */
  get isPreparing(): boolean {
    return this.large !== undefined
  }

  get isInDraft(): boolean {
    return this.draft?.isEntered === true
  }

  // The state for queries

  /** Inside the draft, a query sees the pending commits. Otherwise it sees the applied state. */
  visibleState(context?: SqlContext): QueryState {
    const { frames, isInDraft } = this
    if (!this.isOpen) throw new Error('the database is closed, because its member has stopped')

    // The client's next transaction may have run while the query was waiting.
    const { settings } = context?.session.stateBefore(context.next?.transaction ?? {}) ?? initialSessionState

    return {
      reading: frames.readingOf(isInDraft ? frames.newest : frames.applied),
      schemaId: isInDraft ? this.newestSchemaId : this.appliedSchemaId,
      settings,
      counters: context === undefined ? initialSessionState : this.countersOf(context),
    }
  }

  /** Counts the transactions that `visibleState` has. */
  get visibleChanges(): number {
    return this.parts.applied.changes + (this.isInDraft ? this.pending.length : 0)
  }

  /** Whether the client's connection may show a transaction that a query must not see. */
  isAhead(session: SqlSession): boolean {
    const draft = this.abandoned?.draft ?? this.draft
    return !this.isInDraft && draft?.firstChangeOf(session) !== undefined
  }

  /** Returns the client's counters without those of the transactions that the query does not see. */
  private countersOf({ session, next }: SqlContext): CounterValues {
    const draft = this.abandoned?.draft ?? this.draft
    const pending = this.isInDraft ? undefined : draft?.firstChangeOf(session)?.contexts.get(session)
    const unseen = session.firstUndone ?? pending

    // Nor may it see its client's later transactions that the draft lacks, because they were rolled back or undone.
    const later = next?.transaction
    const isLaterFirst = (later?.position ?? Infinity) < (unseen?.position ?? Infinity)
    return session.stateBefore((isLaterFirst ? later : unseen) ?? {})
  }

  dataVersionOf(session: SqlSession, seesPending: boolean): bigint {
    const pendingCommits = seesPending ? (this.draft?.commitsOfOthers(session) ?? 0) : 0
    return this.dataVersions.of(session, this.parts.applied.changes + pendingCommits)
  }

  /** Warns if another member has written a definition that this member's SQLite cannot read. */
  reportUnreadableSchema(): void {
    if (this.reportedSchemaId === this.appliedSchemaId) return
    this.reportedSchemaId = this.appliedSchemaId

    try {
      this.reader.at(this.visibleState()).db.exec('SELECT 1 FROM sqlite_master LIMIT 1')
    } catch (error) {
      if (!isSchemaError(error)) throw error

      const problem = 'this member goes on replicating the database, but its statements fail'
      this.parts.log?.error(`${problem}, because it cannot read the schema. ${schemaAdvice}`, { error })
    }
  }

  // This member's transactions

  openDraft(): PageDraft {
    this.draft = new PageDraft({
      keep: (change) => this.keep(change),
      undoPending: () => this.undoPending(),
      abandon: (draft, running) => void this.undoAfter(draft, running),
    })
    return this.draft
  }

  beginChange(inputs: ChangeInputs): PageChange {
    const draft = present(this.draft, 'a change belongs to a draft')
    draft.current = new PageChange(this, inputs)
    return draft.current
  }

  writerFor(context: SqlContext, place: Place, ticket: WriteTicket): Writer {
    context.session.rewind(context)
    return this.writers.writerAt(place, context, ticket, this.newestSchemaId)
  }

  checkDiskSpace({ pages, pageCount, pageCountBefore }: PendingCommit, onlyDeletes: boolean): void {
    const { applied, storedThrough } = this.frames
    const unstoredPages = Math.min(applied.lastFrame - storedThrough, applied.pageCount)
    const grows = pageCount > pageCountBefore && !onlyDeletes

    this.parts.reserve?.check({ changedPages: pages.length, unstoredPages, grows })
  }

  /** Called when the current change is finished, and becomes a run. */
  commitChange(): void {
    const change = this.draft?.current
    if (change?.commit?.changesSchema !== true) return

    this.newestSchemaId = ++this.lastSchemaId
    this.schemaIds.set(change, this.newestSchemaId)
  }

  rollBackChange(): void {
    this.draft?.rollBackCurrent()
    this.parts.settled()
  }

  private keep(change: PageChange | undefined): void {
    this.parts.staged.current = undefined

    if (change?.commit !== undefined) {
      this.pending.keepOldest()
      if (change.onlySession !== undefined) this.dataVersions.noteOwnCommit(change.onlySession)
      this.appliedSchemaId = this.schemaIds.get(change) ?? this.appliedSchemaId
    }
    this.parts.settled()
  }

  private undoPending(): void {
    // A later draft may end while an abandoned statement is still running. The commits are not that draft's.
    if (this.pending.length > 0 && this.abandoned === undefined) {
      this.pending.undo(this.pending.length)

      // Whatever a connection has cached may come from the undone commits, such as the options of a full-text table.
      this.newestSchemaId = ++this.lastSchemaId
      this.appliedSchemaId = this.newestSchemaId
    }
    this.parts.settled()
  }

  /** Closes the connections of the clients that are closed. */
  closeUnusedWriters(): void {
    if (this.abandoned === undefined) this.writers.closeUnused((writer) => this.draft?.uses(writer) === true)
  }

  // A statement that is no longer wanted

  private async undoAfter(draft: PageDraft, running: Promise<unknown>): Promise<void> {
    this.abandoned = { draft, blocksLog: false }
    await Promise.allSettled([running])

    try {
      if (this.isOpen) this.undoAbandoned()
    } catch (error) {
      this.parts.failed(error)
    }
  }

  /** The statement must have ended, unless no further transaction follows. */
  undoAbandoned(): void {
    const { abandoned } = this
    this.abandoned = undefined
    abandoned?.draft.undo()
  }

  /** Called before a run is applied that the draft does not have. Returns whether that must wait for a statement. */
  awaitsStatement(): boolean {
    this.discardDraft()

    const { abandoned } = this
    if (abandoned !== undefined) abandoned.blocksLog = true
    return abandoned !== undefined
  }

  // The other members' transactions

  /** Writes the next part of the staged transaction to frames. Returns false if there is none left. */
  prepareStaged(): boolean {
    const { applied, staged } = this.parts
    this.discardDraft()

    return onLoggedPages(() => {
      this.large ??= { run: new IncomingRun(applied), parts: staged.read() }

      const part = this.large.parts.next().value
      if (part !== undefined) this.large.run.add(part)
      return part !== undefined
    })
  }

  /** Applies a run that the draft does not have. `pages` is undefined if it has changed nothing. */
  apply(pages: PageWrites | undefined): void {
    this.discardDraft()

    const changesSchema = pages !== undefined && onLoggedPages(() => this.runOf(pages).commit().changesSchema)
    if (changesSchema) this.appliedSchemaId = ++this.lastSchemaId

    this.newestSchemaId = this.appliedSchemaId
    this.large = undefined
    this.parts.staged.current = undefined
    this.parts.settled()
  }

  private runOf({ parts, bytes }: PageWrites): IncomingRun {
    if (parts > 0) return present(this.large, 'the run is prepared').run

    const run = new IncomingRun(this.parts.applied)
    run.add(bytes)
    return run
  }

  discardDraft(): void {
    this.draft?.discard()
    this.draft = undefined
  }
}

/** The log is checksummed, so pages that cannot be applied mean that this member's files are damaged. */
function onLoggedPages<Result>(work: () => Result): Result {
  return orFail(() => {
    try {
      return work()
    } catch (error) {
      throw error instanceof Malformed ? damaged(error.message, error) : error
    }
  })
}
