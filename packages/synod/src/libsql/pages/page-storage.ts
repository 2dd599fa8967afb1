import { setTimeout as sleep } from 'node:timers/promises'
import { dirname } from 'node:path'
import { messageOf, type Logger, type SnapshotSource } from '../../core/index.ts'
import type { WaitMeter } from '../../platform/wait-meter.ts'
import { StorageFailure } from '../../machine/index.ts'
import type { DigestSource, PageWrites, StorageFiles, WriteRecorder } from '../../machine/index.ts'
import type { QueryRequest, QueryResult } from '../../replicate/admin/sql-access.ts'
import { limitOn, volumeOf } from '../../runtime/index.ts'
import { BackgroundScan } from '../../sqlite/checksums/background-scan.ts'
import type { Extensions } from '../../sqlite/extensions.ts'
import type { SqlState } from '../sql/contract.ts'
import { failureOf, orFail } from '../../sqlite/node-sqlite.ts'
import { queryInChildProcess } from '../../sqlite/operator/query.ts'
import { DatabaseFile } from './file/database-file.ts'
import { freePagesIn, hasAutoVacuum, newImage, pageBytes } from './file/page.ts'
import { obstacleInSimulation, obstacleToWritingIndex } from './file/probe.ts'
import { PageDatabase } from './page-database.ts'
import { PageQueries } from './page-queries.ts'
import { assessWrite } from './sql/assessment.ts'
import { PathCounts } from './sql/paths.ts'
import { pendingMaxWithoutIndex } from './sql/readers.ts'
import { AppliedPages } from './state/applied-pages.ts'
import { Checkpoints } from './state/checkpoints.ts'
import { DiskReserve } from './state/disk-reserve.ts'
import { DurableState } from './state/durable-state.ts'
import { backupSnapshot, exactSnapshot } from './state/outgoing-snapshot.ts'
import { ChangedOutside, recover } from './state/recovery.ts'
import { StagedParts } from './state/staged-parts.ts'
import { startWorkerThread, type StartThread } from './threads/sql-thread.ts'
import { Threads } from './threads/threads.ts'
import { Views } from './views.ts'

/** What a program can set for the statements of all its members. Times are in milliseconds. */
export interface StatementOptions {
  readonly extensions?: Extensions | undefined
  /** How long a statement on a thread may run without a warning. */
  readonly statementTimeLimit?: number | undefined
  /** How long a read transaction may stay open. */
  readonly readTimeLimit?: number | undefined
  /** To how many bytes reads may make the WAL grow. Default: 1 GiB. */
  readonly readWalLimit?: number | undefined
  /** The memory of the process, if the number of threads for queries must suit it. */
  readonly memoryBytes?: number | undefined
  /** By default, a real member starts worker threads, and a simulated one has no threads. */
  readonly startThread?: StartThread | undefined
  /** Gets the path of each statement. */
  readonly paths?: PathCounts | undefined
  /** Gets the number of queries that wait for a thread. */
  readonly threadQueue?: WaitMeter | undefined
  /** Only a simulation sets these three limits, so that its short runs reach them. */
  readonly checkpointFrames?: number | undefined
  readonly undoLogBytes?: number | undefined
  readonly sparePages?: number | undefined
  /** Set by a simulation of durable storages. It starts hundreds, for which one trial of the file system is enough. */
  readonly sharesTrial?: boolean | undefined
}

export interface PageStorageOptions extends StatementOptions {
  /** The path of the database, whose files must exist. */
  readonly path: string
  /** False in a simulation, where the files are temporary, and nothing may happen in the background. */
  readonly isDurable: boolean
  /** Whether this process has just written the files, and so checked them. */
  readonly isNew?: boolean
  readonly log?: Logger | undefined
}

/** After this many calls of `verify` without a change, which is about a second, the database file gets the WAL's pages. */
const idleTicks = 20
/** The file shrinks only if its free pages exceed both this number, and this share of all pages. */
const spare = { pages: 1024, share: 0.25 }
const pollMs = 5
/** A small entry can change or remove many pages, so the log's own limits do not keep the undo log short. */
const undoBytesMax = 128 * 2 ** 20
/** How long a write that is no longer wanted may still run, before the member copies the database to get rid of it. */
const abandonedMsMax = 2000

/** One member's storage for a `libsql` machine of version 2, which replicates pages. README.md explains it. */
export class PageStorage {
  readonly state: SqlState
  readonly writeRecorder: WriteRecorder
  /** Undefined in a simulation. */
  readonly files: StorageFiles | undefined
  private readonly file: DatabaseFile
  private readonly applied: AppliedPages
  private readonly staged: StagedParts
  private readonly database: PageDatabase
  private readonly queries: PageQueries
  private readonly views = new Views((view) => this.queries.pool.withdraw(view))
  private readonly threads: Threads
  private readonly reserve: DiskReserve | undefined
  private readonly readTimeLimit: number
  private readonly sparePages: number
  private readonly checkpoints: Checkpoints
  private readonly durable: DurableState | undefined
  /** The run between `replay` and `commit`. */
  private replayed: { readonly pages: PageWrites | undefined } | undefined
  /** The error of work in the background. It stops the member at the next `verify`. */
  private failure: StorageFailure | undefined
  private readonly scan = new BackgroundScan()
  private nextScannedPage = 1
  private idle = { changes: 0, ticks: 0 }
  /** The number of an operator's queries that are running. */
  private outsideQueries = 0
  private readonly log: Logger | undefined
  private isClosed = false

  constructor(options: PageStorageOptions) {
    const { path, isDurable, isNew = false, log, statementTimeLimit = Infinity, readTimeLimit = Infinity } = options
    const { bookmark, sums, isVerified } = recover(path)

    const hasOwnTrial = isDurable && options.sharesTrial !== true
    const obstacle = hasOwnTrial ? obstacleToWritingIndex(dirname(path)) : obstacleInSimulation(dirname(path))
    if (obstacle !== undefined)
      log?.info(
        `applying other members' writes in a slower way, and running all statements without threads, because ${obstacle}`,
      )

    // The slower way closes all connections for each commit, which a statement on a thread would prevent.
    const { startThread = isDurable ? startWorkerThread : undefined } = options
    const threads = new Threads({
      startThread: obstacle === undefined ? startThread : undefined,
      statementTimeLimit,
      memoryBytes: options.memoryBytes,
      log,
    })
    this.threads = threads
    this.readTimeLimit = readTimeLimit
    this.sparePages = options.sparePages ?? spare.pages
    this.reserve = isDurable ? new DiskReserve(path) : undefined

    const file = new DatabaseFile(path, obstacle === undefined, options.extensions)
    this.file = file
    this.log = log
    try {
      const applied = new AppliedPages(file, sums, bookmark.isShared)
      const staged = new StagedParts(path, bookmark.staging)
      const database = new PageDatabase({
        file,
        applied,
        staged,
        threads,
        paths: options.paths ?? new PathCounts(),
        isRealTime: isDurable,
        reserve: this.reserve,
        log,
        settled: () => this.checkpoints.review(),
        statementEnded: () => this.views.notify(),
        failed: (error) => this.fail(error),
      })
      this.applied = applied
      this.staged = staged
      this.database = database
      this.queries = new PageQueries({ database, threads, views: this.views, threadQueue: options.threadQueue })

      this.checkpoints = this.createCheckpoints(options)
      this.durable = isDurable ? this.createDurableState(bookmark) : undefined
      this.scan.start({ hasChecksum: true, verify: (bytes) => isVerified || isNew || this.scanAtStart(bytes) })
    } catch (error) {
      file.close()
      throw error
    }

    this.state = {
      query: (sql, values, context) => this.queries.query(sql, values, context),
      describe: (sql, context) => this.queries.describe(sql, context),
      viewIfSlow: (statements, context) => this.queries.viewIfSlow(statements, context),
      beginRead: (context) => this.queries.beginRead(context),
      assess: (statements, context) => assessWrite(statements, context, this.database),
    }
    this.writeRecorder = this.createRecorder()
    this.files = this.durable && this.filesOf(this.durable, options)
  }

  private createCheckpoints(options: PageStorageOptions): Checkpoints {
    const { isDurable, checkpointFrames, readWalLimit = 2 ** 30, log } = options
    const { file, applied, database, views, threads } = this
    const { pool } = this.queries

    const checkpoints = new Checkpoints({
      file,
      applied,
      log,
      isQuiet: () => database.isQuiet && this.outsideQueries === 0,
      appliedHeader: () => database.pending.appliedHeader,
      views,
      readWalLimit,
      checkpointFrames,
      volume: isDurable ? volumeOf(file.path) : undefined,
      readingSince: () => pool.readingSince,
      endReads: () => {
        database.readers.endAll()
        pool.endReads()
      },
      cannotStartThread: (error) => threads.noteFailedStart(error),
      replaced: () => database.filesReplaced(),
      syncUndoLogs: isDurable ? async () => this.durable?.syncUndoLogs() : undefined,
      completed: () => this.durable?.checkpointed(),
      failed: (error) => this.fail(error),
    })
    file.beforeClose = () => checkpoints.waitForThread()
    return checkpoints
  }

  private createDurableState(bookmark: DurableState['bookmark']): DurableState {
    const { file, applied, staged, database, checkpoints } = this

    const expectsCheckpoint = (): boolean => checkpoints.stage !== 'idle'
    const whenCheckpointed = (): Promise<void> => new Promise((resolve) => checkpoints.whenEnded(resolve))
    return new DurableState(
      { file, applied, staged, pending: database.pending, expectsCheckpoint, whenCheckpointed },
      bookmark,
    )
  }

  private fail(error: unknown): void {
    this.failure ??= failureOf(error)
  }

  // Runs

  private createRecorder(): WriteRecorder {
    const { database, staged, threads } = this
    const canBeginChange = (): boolean => this.canBeginChange

    return {
      openDraft: () => database.openDraft(),
      beginChange: (inputs) => database.beginChange(inputs),
      record: () => {
        throw new Error("this machine has no commands: use the client's `execute`, `batch` or `transaction`")
      },
      replay: () => this.replay(undefined),
      // A run's pages have a checksum of their own.
      rowSum: () => 0,
      pages: {
        get canBeginChange() {
          return canBeginChange()
        },
        get hasThreads() {
          return threads.canStart
        },
        get isRunning() {
          return database.isRunning
        },
        awaitsStatement: () => database.awaitsStatement(),
        partAt: (position) => orFail(() => database.pending.encode(position)),
        stagedParts: (stamp) => staged.countOf(stamp),
        stage: (stamp, bytes) => orFail(() => staged.add(stamp, bytes)),
        prepareStaged: () => database.prepareStaged(),
        replay: (pages) => this.replay(pages),
      },
    }
  }

  private get canBeginChange(): boolean {
    const { pending, isPreparing, isRunning } = this.database
    if (pending.large !== undefined || isPreparing || isRunning) return false
    if (!this.file.writesIndex && pending.length >= pendingMaxWithoutIndex) return false

    // An operator's query may take a while, and has a time limit.
    return this.checkpoints.stage === 'idle' || this.outsideQueries > 0
  }

  /** Inside the draft, only a run without pages is replayed. */
  private replay(pages: PageWrites | undefined): void {
    if (!this.database.isInDraft) this.replayed = { pages }
  }

  commit(): boolean {
    const { replayed, database } = this
    this.replayed = undefined

    if (replayed === undefined) database.commitChange()
    else database.apply(replayed.pages)

    if (this.durable === undefined) this.staged.removeExcept()
    return true
  }

  rollback(): void {
    this.replayed = undefined
    if (this.database.isInDraft) this.database.rollBackChange()
  }

  /** The checksum is kept up to date with each run, so a digest reads no data. */
  digest(): DigestSource {
    const digest = { sum: this.applied.isShared ? this.applied.sums.sum : 0, length: 0 }
    return { step: () => digest }
  }

  /** Whether a transaction is due that frees unused space, or that gives all members this member's pages. */
  get needsUpkeep(): boolean {
    const { applied } = this
    if (!applied.isShared) return true

    const firstPage = orFail(() => applied.read(1, newImage()))
    const freePages = freePagesIn(firstPage)
    return hasAutoVacuum(firstPage) && freePages > this.sparePages && freePages > spare.share * applied.pageCount
  }

  // Files

  private filesOf(durable: DurableState, { undoLogBytes }: PageStorageOptions): StorageFiles {
    const undoLimit = undoLogBytes ?? limitOn(volumeOf(this.file.path), undoBytesMax)

    return {
      saved: () => durable.bookmark,
      save: (index, changes) =>
        orFail(() => {
          this.applied.publish()
          this.checkpoints.review()
          durable.save(index, changes)
          if (durable.hasOutgrown(undoLimit)) this.syncInBackground(durable)
        }),
      isBusy: () => this.isBusy,
      whenReady: (wake) => {
        if (this.checkpoints.stage === 'running') this.checkpoints.whenEnded(wake)
        else setTimeout(wake, pollMs)
      },
      verify: () => orFail(() => this.verify(durable)),
      sync: (done) => durable.sync(done),
    }
  }

  /** Without `writesIndex`, applying pages would remove the WAL index from under an operator's query. */
  private get isBusy(): boolean {
    if (this.database.abandoned?.blocksLog === true) return true
    return this.checkpoints.stage === 'running' || (this.outsideQueries > 0 && !this.file.writesIndex)
  }

  private verify(durable: DurableState): void {
    const { file, database, checkpoints } = this
    if (this.failure !== undefined) throw this.failure

    this.reserve?.expire()
    this.reviewThreads()
    if (checkpoints.stage === 'running') return

    file.watch.checkFilesOrReopen()
    if (database.isPreparing) return

    file.checkUnchanged()
    this.scan.tick({ verify: (bytes) => this.scanNext(bytes) })
    database.reportUnreadableSchema()
    database.closeUnusedWriters()
    checkpoints.review()
    this.tidyIfIdle(durable)
  }

  private reviewThreads(): void {
    const { readTimeLimit } = this
    const now = performance.now()
    this.threads.review()
    this.queries.pool.review()

    this.views.endWhere(
      ({ isTransaction, openedAt }) => isTransaction && now - openedAt > readTimeLimit,
      `it was open for more than ${readTimeLimit} ms`,
    )

    const { abandoned } = this.database
    if (abandoned !== undefined && now - abandoned.since > abandonedMsMax) this.checkpoints.requestCopy()
  }

  /** Damage from the time of a clean stop is handled like that after a crash. */
  private scanAtStart(bytes: number): boolean {
    try {
      return this.scanNext(bytes)
    } catch (error) {
      throw error instanceof StorageFailure && error.code === 'corrupt' ? new ChangedOutside() : error
    }
  }

  /** Returns true at the end of the database. */
  private scanNext(bytes: number): boolean {
    const { applied } = this
    const image = newImage()

    const lastPage = Math.min(applied.pageCount, this.nextScannedPage + bytes / pageBytes - 1)
    this.file.readingAhead(() => {
      for (; this.nextScannedPage <= lastPage; this.nextScannedPage++) applied.read(this.nextScannedPage, image)
    })

    const isComplete = this.nextScannedPage > applied.pageCount
    if (isComplete) this.nextScannedPage = 1
    return isComplete
  }

  /** Leaves a file that is complete by itself, and nothing for a restart to undo. */
  private tidyIfIdle(durable: DurableState): void {
    const { changes } = this.applied
    const ticks = changes === this.idle.changes && this.database.isQuiet ? this.idle.ticks + 1 : 0
    this.idle = { changes, ticks }
    if (ticks % idleTicks !== idleTicks - 1) return

    if (this.file.frames > 0) this.checkpoints.request()
    if (durable.lacksPages) this.syncInBackground(durable)
  }

  private syncInBackground(durable: DurableState): void {
    durable.sync((error) => error && this.fail(error))
  }

  /** The query runs in another process, which also sees the pending commits. So it counts only if those are applied. */
  async querySaved(request: QueryRequest, signal: AbortSignal): Promise<QueryResult> {
    const { file, database } = this
    const deadline = performance.now() + request.timeLimit

    while (performance.now() < deadline) {
      // Without the member's locks, the other process would reset the index, and so miss the commits in the WAL.
      if (file.isOpen) file.watch.checkBeforeProgramOrReopen()

      const { undoCount } = database
      const { interferences } = file.watch
      this.outsideQueries++
      const [outcome] = await Promise.allSettled([queryInChildProcess(file.path, request, signal, file.extensions)])
      this.outsideQueries--
      if (file.isOpen) file.watch.checkFilesOrReopen()

      const isValid = (): boolean =>
        file.isOpen && database.undoCount === undoCount && file.watch.interferences === interferences
      const hasUnknownCommit = (): boolean => file.writingThread !== undefined && file.hasNewCommit
      while (isValid() && hasUnknownCommit()) await sleep(pollMs, undefined, { signal })

      const lastChange = this.applied.changes + database.pending.length
      while (isValid() && this.applied.changes < lastChange) await sleep(pollMs, undefined, { signal })

      if (!file.isOpen) throw new Error("the member's database was replaced during the query: try again")
      if (!isValid()) continue

      if (outcome.status === 'rejected') throw outcome.reason
      return outcome.value
    }
    throw new Error(
      "this member's own writes have kept being repeated during the query: try again, or ask another member",
    )
  }

  // Snapshots

  snapshot(): SnapshotSource {
    return orFail(() => exactSnapshot(this.file, this.applied, this.staged))
  }

  compactedSnapshot(scratch: string): SnapshotSource {
    return backupSnapshot(this.file, this.applied, scratch)
  }

  /** If all that is applied was saved, this leaves a database file that is complete by itself. */
  close(): void {
    const { file, database, durable, checkpoints } = this

    try {
      this.queries.close()
      if (file.isOpen) database.discardDraft()

      const canFinish = file.isOpen && this.failure === undefined && database.isQuiet && durable?.isSaved === true
      if (canFinish) {
        checkpoints.waitForThread()
        file.checkUnchanged()
        durable.finish(() => checkpoints.runNow())
      }
    } catch (error) {
      this.log?.warn(`the next start has to recover the database, as after a crash: ${messageOf(error)}`, { error })
    }
    this.abandon()
  }

  /** Closes the files, and leaves them as a crash would. */
  abandon(): void {
    if (this.isClosed) return
    this.isClosed = true

    this.queries.close()
    try {
      // Beside a running write, this copies the files, for which the disk may lack space.
      this.file.close()
    } finally {
      this.threads.close()
      this.durable?.close()
      this.staged.close()
    }
  }
}
