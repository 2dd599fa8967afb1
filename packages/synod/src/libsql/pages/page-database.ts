import { Malformed, present, type Logger } from '../../core/index.ts'
import type { ChangeInputs, PageWrites } from '../../machine/index.ts'
import { NeedsTransaction, type SqlContext } from '../sql/contract.ts'
import { initialSessionState, type SqlSession } from '../sql/session.ts'
import { damaged, failureOf, isCorruption, orFail } from '../../sqlite/node-sqlite.ts'
import type { DatabaseFile } from './file/database-file.ts'
import { newImage } from './file/page.ts'
import type { IndexHeader } from './file/wal-index.ts'
import { PageChange, type ChangeHost } from './page-change.ts'
import { PageDraft } from './page-draft.ts'
import type { CounterValues } from './sql/counters.ts'
import { DataVersions } from './sql/data-versions.ts'
import { diskFullError, isLackOfSpace, isSchemaError, schemaAdvice } from './sql/failures.ts'
import type { PathCounts } from './sql/paths.ts'
import { Plans } from './sql/plans.ts'
import { Readers } from './sql/readers.ts'
import type { SqlConnection } from './sql/sql-connection.ts'
import type { Statement } from './sql/statement.ts'
import type { Writer } from './sql/writer.ts'
import { Writers } from './sql/writers.ts'
import type { AppliedPages } from './state/applied-pages.ts'
import type { DiskReserve } from './state/disk-reserve.ts'
import { LargeTransaction } from './state/large-transaction.ts'
import { PendingCommits, type PendingCommit } from './state/pending-commits.ts'
import type { StagedParts } from './state/staged-parts.ts'
import type { SqlThread } from './threads/sql-thread.ts'
import type { Threads } from './threads/threads.ts'

interface PageDatabaseParts {
  readonly file: DatabaseFile
  readonly applied: AppliedPages
  readonly staged: StagedParts
  readonly threads: Threads
  readonly paths: PathCounts
  readonly isRealTime: boolean
  /** Undefined in a simulation, which must not depend on the real disk. */
  readonly reserve: DiskReserve | undefined
  /** Called when a pending commit was kept or undone, or a transaction has ended without one. */
  readonly settled: () => void
  readonly statementEnded: () => void
  /** Called with the error of work in the background. */
  readonly failed: (error: unknown) => void
  readonly log: Logger | undefined
}

/** A discarded draft that cannot be undone yet, because its statement is still running, and has SQLite's write lock. */
interface Abandoned {
  readonly draft: PageDraft
  readonly since: number
  /** Whether the next log entry waits for it. */
  blocksLog: boolean
}

/** Runs this member's transactions, applies those of the others, and knows which state a query must see. */
export class PageDatabase implements ChangeHost {
  readonly file: DatabaseFile
  readonly pending: PendingCommits
  readonly readers: Readers
  readonly writers: Writers
  readonly paths: PathCounts
  readonly isRealTime: boolean
  readonly statementEnded: () => void
  /** Counts how often pending commits were taken back. */
  undoCount = 0
  abandoned: Abandoned | undefined
  private readonly parts: PageDatabaseParts
  private readonly newestPlans: Plans
  private readonly dataVersions = new DataVersions()
  private draft: PageDraft | undefined
  private large: LargeTransaction | undefined
  /** These identify the schema of the applied state, and that after the pending commits. No ID is used for two. */
  private appliedSchemaId = 0
  private newestSchemaId = 0
  private lastSchemaId = 0
  /** The schema ID after each pending commit that has changed it. */
  private readonly schemaIds = new WeakMap<PageChange, number>()
  /** The last schema that `reportUnreadableSchema` has looked at. */
  private reportedSchemaId: number | undefined
  /** The last schema with which `checkDamage` has read the whole file. Later damage is left to the background scan. */
  private verifiedSchemaId: number | undefined

  constructor(parts: PageDatabaseParts) {
    const { file, applied, threads } = parts
    this.parts = parts
    this.file = file
    this.paths = parts.paths
    this.isRealTime = parts.isRealTime
    this.pending = new PendingCommits(file, applied)
    this.readers = new Readers(file, this.pending)
    this.writers = new Writers(file, threads, parts.log)
    this.newestPlans = new Plans(file, () => orFail(() => applied.publish()))
    this.statementEnded = parts.statementEnded
    file.watch.afterMove = (reason) => this.connectionsClosed(reason)
    file.watch.afterPostponing = (obstacle) => this.warnOfLostLocks(obstacle)
  }

  /** Whether the WAL has nothing but the applied state, and nobody is writing to it. */
  get isQuiet(): boolean {
    return this.pending.length === 0 && !this.isWriting
  }

  /** Whether one of the member's own connections may have SQLite's write lock. */
  get isWriting(): boolean {
    return this.draft?.current?.isOpen === true || this.isPreparing || this.abandoned !== undefined
  }

  /** Whether a statement of a transaction is running on a thread. */
  get isRunning(): boolean {
    return this.draft?.current?.isRunning === true || this.abandoned !== undefined
  }

  /** Whether another member's large transaction is being written to the WAL. */
  get isPreparing(): boolean {
    return this.large !== undefined
  }

  get isInDraft(): boolean {
    return this.draft?.isEntered === true
  }

  /** The plans of statements, as of the newest commit. */
  get plans(): Plans {
    this.newestPlans.useSchema(this.newestSchemaId)
    return this.newestPlans
  }

  /** Whether a query is sure to be short on this schema. Only the newest schema has plans. */
  isShortOn(schemaId: number, statement: Statement, hasForeignKeys: boolean): boolean {
    return schemaId === this.newestSchemaId && this.plans.of(statement, hasForeignKeys).isShort
  }

  // Connections for queries

  /** Must precede a query, and the choice of its state. */
  prepareForQuery(): void {
    orFail(() => {
      this.file.watch.checkBeforeUseOrReopen()
      this.parts.applied.publish()
    })
    this.keepAppliedStateInReach()
  }

  /** Undoes the pending commits if no reader can see the applied state behind them. That makes it the newest. */
  private keepAppliedStateInReach(): void {
    if (!this.isInDraft && !this.readers.canSee(this.pending.appliedHeader)) this.discardDraft()
  }

  /** Inside the draft, a query sees the pending commits. Otherwise it sees the applied state, which must be published. */
  get visibleState(): { readonly header: IndexHeader; readonly schemaId: number; readonly changes: number } {
    const { file, pending } = this
    const { changes } = this.parts.applied

    if (this.isInDraft) return { header: file.header, schemaId: this.newestSchemaId, changes: changes + pending.length }
    return { header: pending.appliedHeader, schemaId: this.appliedSchemaId, changes }
  }

  /** Whether `readerFor` will succeed if it is called at once. */
  canReadNow(): boolean {
    return this.file.writingThread === undefined || this.tryReader() !== undefined
  }

  readerFor(context: SqlContext | undefined): SqlConnection {
    const state = context?.session.state ?? initialSessionState

    // In the slower way, this may close the only connection that sees the applied state.
    this.readers.closeUnfit(state.settings, this.isInDraft ? this.newestSchemaId : this.appliedSchemaId)
    this.keepAppliedStateInReach()

    const reader = this.tryReader()
    if (reader === undefined) throw new NeedsTransaction('the query must wait for a statement on a thread')

    reader.clientsCounters = context === undefined ? state : this.countersOf(context)
    reader.useSettings(state.settings)
    return reader
  }

  private tryReader(): SqlConnection | undefined {
    const { header, schemaId } = this.visibleState
    const reader = orFail(() => this.readers.at(header, this.isWriting))
    reader?.useSchema(schemaId)
    return reader
  }

  /** Whether the client's connection may show a transaction that a query must not see. */
  isAhead(session: SqlSession): boolean {
    return !this.isInDraft && (this.draft?.firstChangeOf(session) !== undefined || this.abandoned !== undefined)
  }

  /** Returns the client's counters as of `visibleState`, without those of the transactions that the query does not see. */
  countersOf({ session, next }: SqlContext): CounterValues {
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

  /** SQLite reports damage in the same way whether the disk has caused it or a statement, as with `writable_schema`. */
  checkDamage(error: unknown): void {
    const { applied } = this.parts
    if (!isCorruption(error) || this.verifiedSchemaId === this.appliedSchemaId) return

    const image = newImage()
    for (let page = 1; page <= applied.pageCount; page++) orFail(() => applied.read(page, image))
    this.verifiedSchemaId = this.appliedSchemaId
  }

  /** Warns if another member has written a definition that this member's SQLite cannot read. */
  reportUnreadableSchema(): void {
    if (this.reportedSchemaId === this.appliedSchemaId || this.isPreparing || this.isRunning) return
    this.reportedSchemaId = this.appliedSchemaId

    this.prepareForQuery()
    try {
      this.readerFor(undefined).db.exec('SELECT 1 FROM sqlite_master LIMIT 1')
    } catch (error) {
      this.checkDamage(error)
      if (!isSchemaError(error)) throw error

      const problem = 'this member goes on replicating the database, but its statements fail'
      this.parts.log?.error(`${problem}, because it cannot read the schema. ${schemaAdvice()}`, { error })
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

    orFail(() => this.parts.applied.publish())
    draft.current = new PageChange(this, inputs)
    return draft.current
  }

  writerFor(context: SqlContext, thread: SqlThread | undefined): Writer {
    const { file } = this
    context.session.rewind(context)

    orFail(() => {
      file.checkUnchanged()
      this.pending.noteBeginning()

      this.readers.keepCurrentCommit()
    })

    // SQLite would begin a WAL that its recovery can find.
    if (file.writesIndex && file.frames === 0) this.beginWal()

    return this.writers.forTransaction(context, thread, this.newestSchemaId)
  }

  /** On a full disk, this fails only the transaction, as SQLite's own first frame would. */
  private beginWal(): void {
    const { file, applied } = this.parts

    try {
      applied.rewrite([])
    } catch (error) {
      if (!isLackOfSpace(error)) throw failureOf(error)

      orFail(() => file.abandonFrames())
      applied.frames.clear()
      throw diskFullError(error)
    }
  }

  checkDiskSpace({ pages, pageCount, pageCountBefore }: PendingCommit, onlyDeletes: boolean): void {
    const { applied, reserve } = this.parts
    const grows = pageCount > pageCountBefore && !onlyDeletes

    reserve?.check({ changedPages: pages.length, pagesInWal: applied.frames.size, grows })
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
    // A later draft may end while an abandoned statement still has the write lock. The commits are not that draft's.
    if (this.pending.length > 0 && this.file.isOpen && this.abandoned === undefined) {
      this.pending.undoAll()
      this.undone()
    }
    this.parts.settled()
  }

  /** Whatever a connection has cached may come from the undone commits, such as the options of a full-text table. */
  undone(): void {
    this.undoCount++
    this.newestSchemaId = ++this.lastSchemaId
    if (this.pending.length === 0) this.appliedSchemaId = this.newestSchemaId
  }

  /** Closes the connections of the clients that are closed. */
  closeUnusedWriters(): void {
    if (this.abandoned === undefined) this.writers.closeUnused((writer) => this.draft?.uses(writer) === true)
  }

  // A statement that is no longer wanted

  private async undoAfter(draft: PageDraft, running: Promise<unknown>): Promise<void> {
    const abandoned = { draft, since: performance.now(), blocksLog: false }
    this.abandoned = abandoned

    await Promise.allSettled([running])
    if (this.abandoned !== abandoned || !this.file.isOpen) return

    try {
      this.undoAbandoned()
    } catch (error) {
      this.parts.failed(error)
    }
  }

  private undoAbandoned(): void {
    const { draft } = present(this.abandoned, 'a draft is abandoned')
    this.abandoned = undefined

    draft.undo()
    this.statementEnded()
  }

  /** Called when the files were replaced with a copy of the applied state. */
  filesReplaced(): void {
    if (this.abandoned === undefined) return

    this.writers.dropThread()
    this.pending.clear()
    this.undone()
    this.undoAbandoned()
  }

  private warnOfLostLocks(obstacle: string): void {
    this.parts.log?.warn(
      `this process has lost SQLite's locks on ${this.file.path}, and cannot take them again while ${obstacle}. Until ` +
        'this member reports that it is reopening the database, another program that opens the file can end this process',
    )
  }

  /** Called when the file has closed all connections, which has rolled back an open transaction. */
  private connectionsClosed(reason: string): void {
    this.parts.log?.warn(
      `reopening the database ${this.file.path} with a new WAL, because ${reason}. Do not delete this member's files, or open or ` +
        'copy them in its own process',
    )

    // Inside the draft, the change finds out by itself, and fails.
    const change = this.draft?.current
    if (!this.isInDraft && change?.isOpen === true && change.writer !== undefined) this.discardDraft()
    if (this.abandoned === undefined) return this.statementEnded()

    this.writers.dropThread()
    this.undoAbandoned()
  }

  /** Called before a run is applied that the draft does not have. Returns whether that must wait for a statement. */
  awaitsStatement(): boolean {
    this.discardDraft()

    const { abandoned } = this
    if (abandoned !== undefined) abandoned.blocksLog = true
    return abandoned !== undefined
  }

  // The other members' transactions

  /** Writes the next part of the staged transaction to the WAL. Returns false if there is none left. */
  prepareStaged(): boolean {
    const { file, applied, staged } = this.parts
    this.discardDraft()

    return onLoggedPages(() => {
      const large = this.large ?? new LargeTransaction(file, applied, staged.read())
      this.large = large
      return file.readingAhead(() => large.writeNextPart())
    })
  }

  /** Applies a run that the draft does not have. `pages` is undefined if it has changed nothing. */
  apply(pages: PageWrites | undefined): void {
    const { applied, staged } = this.parts
    this.discardDraft()

    if (pages !== undefined) {
      const { changesSchema } = onLoggedPages(() =>
        pages.parts === 0 ? applied.patch(pages.bytes) : present(this.large, 'the run is prepared').commit(),
      )
      if (changesSchema) this.appliedSchemaId = ++this.lastSchemaId
    }

    this.newestSchemaId = this.appliedSchemaId
    this.large = undefined
    staged.current = undefined
    this.parts.settled()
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
