import { messageOf, type Logger, type SnapshotSource } from '../../core/index.ts'
import type { WaitMeter } from '../../platform/wait-meter.ts'
import { StorageFailure } from '../../machine/index.ts'
import type { DigestSource, PageWrites, StorageFiles, WriteRecorder } from '../../machine/index.ts'
import type { QueryRequest, QueryResult } from '../../replicate/admin/sql-access.ts'
import { limitOn, volumeOf } from '../../runtime/index.ts'
import { BackgroundScan } from '../../sqlite/checksums/background-scan.ts'
import type { SqlState } from '../sql/contract.ts'
import { failureOf, orFail } from '../../sqlite/node-sqlite.ts'
import { officialBuild, type Build } from './engine/build.ts'
import type { MemoryCheck } from './engine/instance.ts'
import { DatabaseFile, pageReaderOf } from './file/database-file.ts'
import { freePagesIn, hasAutoVacuum, newImage, pageBytes } from './file/page.ts'
import { Frames } from './frames/frames.ts'
import { PageDatabase } from './page-database.ts'
import { PageQueries } from './page-queries.ts'
import { assessWrite } from './sql/assessment.ts'
import { LocalEngine } from './sql/local-engine.ts'
import { requireFeatures } from './sql/missing-features.ts'
import { PathCounts } from './sql/paths.ts'
import { ownBytes, sharedBytesOf } from './sql/statement-memory.ts'
import { AppliedPages } from './state/applied-pages.ts'
import { Checkpoints } from './state/checkpoints.ts'
import { DiskReserve } from './state/disk-reserve.ts'
import { DurableState } from './state/durable-state.ts'
import { backupSnapshot, exactSnapshot } from './state/outgoing-snapshot.ts'
import { ChangedOutside, recover } from './state/recovery.ts'
import { StagedParts } from './state/staged-parts.ts'
import { Threads } from './threads/threads.ts'
import { startWorkerThread, type StartThread } from './threads/worker-port.ts'
import { Views } from './views.ts'

/** What a program can set for the statements of all its members. Times are in milliseconds. */
export interface StatementOptions {
  /** Default: the official one. */
  readonly build?: Build | undefined
  /** Whether to refuse existing files whose tables need another build. */
  readonly requiresFeatures?: boolean | undefined
  /** How long a query may wait for a thread. */
  readonly timeout?: number | undefined
  /** How long a query may run there. */
  readonly statementTimeLimit?: number | undefined
  /** How long a statement on a thread may run without being logged. */
  readonly slowStatementTime?: number | undefined
  /** How long a read transaction may stay open. */
  readonly readTimeLimit?: number | undefined
  /** How many bytes of frames reads may keep out of the database file. Default: 1 GiB. */
  readonly readWalLimit?: number | undefined
  /** The memory of the process. It limits that of statements, and the number of threads for queries. */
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

/** After this many calls of `verify` without a change, which is about a second, the database file gets all frames. */
const idleTicks = 20
/** The file shrinks only if its free pages exceed both this number, and this share of all pages. */
const spare = { pages: 1024, share: 0.25 }
const freedSegmentsPerTick = 2
const pollMs = 2
/** A small entry can change or remove many pages, so the log's own limits do not keep the undo log short. */
const undoBytesMax = 128 * 2 ** 20
/** A checkpoint is due at 16 MiB of frames. The memory has room for twice as many, in four segments. */
const usualCheckpointFrames = 4096
/** The background scan reads this many pages at a time. */
const scannedPagesPerRead = 32

/** The disk must have room for the pages that wait for a checkpoint, so a small volume gets it sooner. */
function checkpointFramesAt(path: string, isDurable: boolean): number {
  const usualBytes = usualCheckpointFrames * pageBytes
  return Math.ceil((isDurable ? limitOn(volumeOf(path), usualBytes) : usualBytes) / pageBytes)
}

/** The member's own engine could never repay shared memory. It borrows none, because large statements run on threads. */
function ownMemoryCheck(memoryBytes: number | undefined): MemoryCheck {
  return (bytes) => bytes <= ownBytes + sharedBytesOf(memoryBytes)
}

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
  private readonly views: Views
  private readonly build: Build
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
  private readonly log: Logger | undefined

  constructor(options: PageStorageOptions) {
    const { path, isDurable, isNew = false, log } = options
    const { timeout = Infinity, statementTimeLimit = Infinity, readTimeLimit = Infinity } = options
    const {
      build = officialBuild(),
      checkpointFrames = checkpointFramesAt(path, isDurable),
      readWalLimit = 2 ** 30,
    } = options
    const { startThread = isDurable ? startWorkerThread : undefined, memoryBytes, threadQueue } = options
    const { bookmark, sums, isVerified } = recover(path)

    const segmentLength = Math.ceil(checkpointFrames / 2)
    const file = new DatabaseFile(path, 4 * segmentLength)
    const engine = new LocalEngine(build.module, file, {
      mayUseMemory: ownMemoryCheck(memoryBytes),
      keepsReserve: isDurable,
    })
    const frames = new Frames(sums, engine.reader.images, segmentLength)
    const applied = new AppliedPages(frames, engine.reader, bookmark.isShared)
    const threads = new Threads({
      startThread,
      module: build.module,
      places: file,
      slowStatementTime: options.slowStatementTime,
      memoryBytes,
      keepsReserve: isDurable,
      log,
    })
    const views = new Views(frames, (view) => this.queries.withdraw(view))
    const failed = (error: unknown): void => this.fail(error)

    this.file = file
    this.applied = applied
    this.threads = threads
    this.views = views
    this.build = build
    this.log = log
    this.readTimeLimit = readTimeLimit
    this.sparePages = options.sparePages ?? spare.pages
    this.reserve = isDurable ? new DiskReserve(path) : undefined

    const syncUndoLogs = isDurable ? async () => this.durable?.syncUndoLogs() : undefined
    const checkpoints = new Checkpoints({ file, applied, views, checkpointFrames, readWalLimit, syncUndoLogs, failed })
    this.checkpoints = checkpoints

    try {
      const staged = new StagedParts(path, bookmark.staging)
      const paths = options.paths ?? new PathCounts()
      const settled = (): void => checkpoints.review()
      const parts = { file, engine, applied, staged, threads, paths, reserve: this.reserve, settled, failed, log }
      const database = new PageDatabase({ ...parts, isRealTime: isDurable })

      this.staged = staged
      this.database = database
      this.queries = new PageQueries({ database, threads, views, threadQueue, timeout, statementTimeLimit, failed })

      const checkpointEnd = (): Promise<void> | undefined => checkpoints.copying
      this.durable = isDurable ? new DurableState({ file, applied, staged, checkpointEnd }, bookmark) : undefined
      this.scan.start({ hasChecksum: true, verify: (bytes) => isVerified || isNew || this.scanAtStart(bytes) })
      if (options.requiresFeatures === true && !isNew) requireFeatures(engine, applied.reading)
    } catch (error) {
      file.close(undefined)
      throw error
    }

    this.state = {
      query: (sql, values, context) => this.queries.query(sql, values, context),
      describe: (sql, context) => this.queries.describe(sql, context),
      openView: (context, isTransaction) => this.queries.openView(context, isTransaction),
      assess: (statements, context) => assessWrite(statements, context, this.database),
      inProgress: () => ({ queries: views.queries, write: this.database.latestWrite }),
    }
    this.writeRecorder = this.createRecorder()
    this.files = this.durable && this.filesOf(this.durable, options)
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
    return !pending.hasLarge && !isPreparing && !isRunning && !this.checkpoints.isFarBehind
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
    const digest = { sum: this.applied.isShared ? this.applied.sum : 0, length: 0 }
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
          this.checkpoints.review()
          durable.save(index, changes)
          if (durable.hasOutgrown(undoLimit)) this.syncInBackground(durable)
        }),
      isBusy: () => this.database.abandoned?.blocksLog === true,
      whenReady: (wake) => void setTimeout(wake, pollMs),
      verify: () => orFail(() => this.verify(durable)),
      sync: (done) => durable.sync(done),
    }
  }

  private verify(durable: DurableState): void {
    const { file, database, checkpoints } = this
    if (this.failure !== undefined) throw this.failure

    this.reserve?.expire()
    this.reviewThreads()
    file.checkPath()

    this.scan.tick({ verify: (bytes) => this.scanNext(bytes) })
    database.reportUnreadableSchema()
    database.closeUnusedWriters()
    checkpoints.review()
    this.tidyIfIdle(durable)

    // To free a gigabyte at once could block the member for seconds.
    this.applied.frames.freeDiskSpace(freedSegmentsPerTick)
  }

  private reviewThreads(): void {
    const { readTimeLimit } = this
    const now = performance.now()
    this.views.stopOverdue(now)
    this.threads.review()
    this.queries.pool.review()

    this.views.endWhere(
      ({ isTransaction, openedAt }) => isTransaction && now - openedAt > readTimeLimit,
      `it was open for more than ${readTimeLimit} ms`,
    )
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
    const { reading } = applied
    const image = newImage()

    // The usual reader may have the pages in its cache.
    const reader = pageReaderOf(this.file, scannedPagesPerRead)
    const lastPage = Math.min(applied.pageCount, this.nextScannedPage + bytes / pageBytes - 1)
    for (; this.nextScannedPage <= lastPage; this.nextScannedPage++) reader.read(reading, this.nextScannedPage, image)

    const isComplete = this.nextScannedPage > applied.pageCount
    if (isComplete) this.nextScannedPage = 1
    return isComplete
  }

  /** Leaves a file that is complete by itself, and nothing for a restart to undo. */
  private tidyIfIdle(durable: DurableState): void {
    const { changes } = this.applied
    const ticks = changes === this.idle.changes ? this.idle.ticks + 1 : 0
    this.idle = { changes, ticks }
    if (ticks % idleTicks !== idleTicks - 1) return

    this.checkpoints.request()
    if (durable.lacksPages) this.syncInBackground(durable)
  }

  private syncInBackground(durable: DurableState): void {
    durable.sync((error) => error && this.fail(error))
  }

  async querySaved(request: QueryRequest, signal: AbortSignal): Promise<QueryResult> {
    const { database, views, threads } = this
    const { runOperatorQuery } = await import('./operator-query.ts')
    return runOperatorQuery({ database, views, threads }, request, signal)
  }

  // Snapshots

  snapshot(): SnapshotSource {
    return orFail(() => exactSnapshot(this.file, this.applied, this.staged))
  }

  compactedSnapshot(scratch: string): SnapshotSource {
    return backupSnapshot(this.file, this.applied, scratch, this.build)
  }

  /** If all that is applied was saved, this leaves a database file that is complete by itself. */
  close(): void {
    const { database, durable, checkpoints } = this
    if (!this.file.isOpen) return

    try {
      void this.endStatements()
      database.discardDraft()
      database.undoAbandoned()

      if (this.failure === undefined && durable?.isSaved === true) {
        this.file.checkPath()
        durable.finish(() => checkpoints.finishNow())
      }
    } catch (error) {
      this.log?.warn(`the next start has to recover the database, as after a crash: ${messageOf(error)}`, { error })
    }
    this.abandon()
  }

  /** Closes the files, and leaves them as a crash would. */
  abandon(): void {
    if (!this.file.isOpen) return

    this.file.close(this.endStatements())
    this.database.engine.close()
    this.durable?.close()
    this.staged.close()
  }

  /** Returns the result of `Threads.close`. */
  private endStatements(): Promise<unknown> | undefined {
    const threadsEnded = this.threads.close()
    this.views.close('this member has stopped, or has fallen behind and received a snapshot')
    return threadsEnded
  }
}
