import { rm } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { Worker } from 'node:worker_threads'
import { messageOf, type Logger } from '../../../core/index.ts'
import { limitOn, type Volume } from '../../../runtime/index.ts'
import { StorageFailure } from '../../../machine/index.ts'
import type { DatabaseFile } from '../file/database-file.ts'
import { keeperSettings } from '../file/opened.ts'
import { pageBytes } from '../file/page.ts'
import type { IndexHeader } from '../file/wal-index.ts'
import type { Views } from '../views.ts'
import { writeAppliedCopy } from './applied-copy.ts'
import type { AppliedPages } from './applied-pages.ts'

interface CheckpointsParts {
  readonly file: DatabaseFile
  readonly applied: AppliedPages
  /** Whether the WAL has nothing but the applied state, and no transaction is open. */
  readonly isQuiet: () => boolean
  /** Shows the applied state, once that is published. */
  readonly appliedHeader: () => IndexHeader
  readonly views: Views
  /** The member's own reads may prevent checkpoints until the WAL has this many bytes. */
  readonly readWalLimit: number
  /** Replaces the usual number of frames at which a checkpoint is due. */
  readonly checkpointFrames: number | undefined
  /** When the oldest query began that is running on a thread. Undefined if there is none. */
  readonly readingSince: () => number | undefined
  /** Ends the read transactions of the connections on which no query is running. */
  readonly endReads: () => void
  /** Makes it safe to overwrite the database file. Undefined if that need not survive a crash. */
  readonly syncUndoLogs: (() => Promise<void>) | undefined
  readonly cannotStartThread: (error: unknown) => void
  /** Undefined in a simulation. */
  readonly volume: Volume | undefined
  readonly completed: () => void
  /** Called when the files were replaced with a copy, before `completed`. */
  readonly replaced: () => void
  readonly failed: (error: unknown) => void
  readonly log: Logger | undefined
}

/** A checkpoint is due at this many frames. Without `writesIndex`, SQLite reads the whole WAL after each commit. */
const framesMax = { usual: 8192, withoutIndex: 512 }
/** A checkpoint of more pages than this runs on a thread. */
const pagesOnMainThreadMax = 4096
const firstWarningBytes = 64 * 2 ** 20
/** How long the member pauses for its own reads, for each checkpoint that they have prevented. */
const patience = { stepMs: 25, maxMs: 1000 }
/** After a copy has failed, as on a full disk, the next attempt waits this long. */
const copyRetryMs = 30_000

// The states of the thread. Both threads access the current one atomically, in shared memory.
const ended = 0
const requested = 1
const running = 2

/**
 * The thread's code. It is a string so that it needs no file of its own, which a bundler might leave out. It only copies
 * the frames, because the main thread may still read them.
 */
const program = `
  const { workerData: { path, state } } = process.getBuiltinModule('node:worker_threads')
  if (Atomics.compareExchange(state, 0, ${requested}, ${running}) === ${requested}) {
    let db
    try {
      db = new (process.getBuiltinModule('node:sqlite').DatabaseSync)(path, { timeout: 5000, defensive: false })
      db.exec('${keeperSettings}; PRAGMA busy_timeout = 0; PRAGMA wal_checkpoint(PASSIVE)')
    } finally {
      db?.close()
      Atomics.store(state, 0, ${ended})
      Atomics.notify(state, 0)
    }
  }`

/**
 * Keeps the WAL short. A checkpoint copies all of it into the database file, so it needs a pause in two stages:
 *
 * - While it is `draining`, this member begins no transaction, and waits until its pending commits have landed.
 * - While it is `running`, the member applies nothing either. Short reads go on.
 *
 * A statement on a thread cannot be interrupted. If one is in the way for too long, the member instead writes the applied
 * state to a new file, and leaves the statement behind with the old one.
 */
export class Checkpoints {
  stage: 'idle' | 'draining' | 'running' = 'idle'
  private readonly parts: CheckpointsParts
  private readonly frameLimit: number
  /** The number of frames with which the last checkpoint has left the WAL. It is 0 unless a reader was in the way. */
  private framesLeft = 0
  private copyRetryAt = 0
  private warnAtBytes = firstWarningBytes
  private readonly threadState = new Int32Array(new SharedArrayBuffer(4))
  private readonly waiting: (() => void)[] = []

  constructor(parts: CheckpointsParts) {
    const { file, volume } = parts
    const usualFrames = file.writesIndex ? framesMax.usual : framesMax.withoutIndex
    const framesOnVolume = volume === undefined ? usualFrames : limitOn(volume, usualFrames * pageBytes) / pageBytes

    this.parts = parts
    this.frameLimit = parts.checkpointFrames ?? framesOnVolume
  }

  /** Begins a checkpoint if one is due, or continues to one that is waiting. */
  review(): void {
    const { file } = this.parts
    if (this.stage === 'draining' || file.frames - this.framesLeft >= this.frameLimit) this.request()
  }

  request(): void {
    if (this.stage === 'running') return
    if (this.yieldsToReads) return this.postpone()

    this.stage = 'draining'
    if (!this.parts.isQuiet()) return

    if (this.parts.syncUndoLogs === undefined) {
      this.parts.applied.publish()
      if (!this.yieldsToReads) this.runNow()
      return this.postpone()
    }

    // The caller may be in the middle of a log entry.
    queueMicrotask(() => {
      const canRun = this.stage === 'draining' && this.parts.file.isOpen && this.parts.isQuiet()
      if (canRun) void this.pauseFor(() => this.runAfterReads())
    })
  }

  /** Gets rid of a write that is no longer wanted, and that does not end. */
  requestCopy(): void {
    if (this.stage !== 'running' && performance.now() >= this.copyRetryAt) void this.pauseFor(() => this.runByCopy())
  }

  private postpone(): void {
    this.stage = 'idle'
    this.framesLeft = this.parts.file.frames
  }

  /** When the oldest of the member's own reads began that is in the way. Undefined if there is none. */
  private get obstructedSince(): number | undefined {
    const { file, views, readingSince } = this.parts
    const view = views.oldestBefore(file.header)
    return view === undefined ? readingSince() : Math.min(view.openedAt, readingSince() ?? Infinity)
  }

  /** Whether a read is in the way that is unlikely to end soon. */
  private get yieldsToReads(): boolean {
    const since = this.obstructedSince
    if (since === undefined) return false

    // A simulation has no real time.
    return this.parts.syncUndoLogs === undefined || (!this.isOverdue && performance.now() - since > this.patienceMs)
  }

  private get isOverdue(): boolean {
    const { file, readWalLimit } = this.parts
    return file.frames * pageBytes >= readWalLimit && performance.now() >= this.copyRetryAt
  }

  private get patienceMs(): number {
    return Math.min(patience.stepMs * Math.ceil(this.parts.file.frames / framesMax.usual), patience.maxMs)
  }

  private async pauseFor(checkpoint: () => Promise<void>): Promise<void> {
    const { file, applied, views, syncUndoLogs } = this.parts
    this.stage = 'running'

    try {
      applied.publish()
      await syncUndoLogs?.()

      views.heldHeader = file.header
      if (file.isOpen) await checkpoint()
    } catch (error) {
      if (file.isOpen) this.parts.failed(error)
    }

    this.stage = 'idle'
    views.heldHeader = undefined
    views.notify()
    for (const wake of this.waiting.splice(0)) wake()
  }

  private async runAfterReads(): Promise<void> {
    const { file, applied, views, readWalLimit } = this.parts
    const { isOverdue } = this
    if (isOverdue)
      views.endWhere(
        ({ isTransaction, header }) => isTransaction && header !== file.header,
        `it has kept ${Math.round(readWalLimit / 2 ** 20)} MiB of writes in the WAL`,
      )

    const deadline = performance.now() + this.patienceMs
    while (this.obstructedSince !== undefined && performance.now() < deadline) await sleep(1)
    if (!file.isOpen) return
    if (this.obstructedSince !== undefined) return isOverdue ? this.runByCopy() : this.postpone()

    if (applied.frames.size > pagesOnMainThreadMax) await this.runInBackground()
    if (file.isOpen) this.runNow()
  }

  private async runByCopy(): Promise<void> {
    const { file, applied, views, log, appliedHeader, replaced, completed } = this.parts
    log?.warn('copying the database, to leave a statement that cannot be interrupted behind with the old file')

    const path = await writeAppliedCopy(file, applied).catch((error: unknown) => this.copyFailed(error))
    if (path === undefined) return
    if (!file.isOpen) return rm(path, { force: true })

    const header = appliedHeader()
    file.replaceWith(path)
    applied.frames.clear()
    this.framesLeft = 0

    // The view of a query that never ends would be in the way of every later checkpoint.
    views.endWhere(({ isTransaction, isRunning }) => isRunning && !isTransaction, 'its query has the old files')
    views.carryOver(header, file.header)
    replaced()
    completed()
  }

  private copyFailed(error: unknown): undefined {
    if (error instanceof StorageFailure) throw error

    this.parts.log?.warn(`cannot copy the database, and will try again: ${messageOf(error)}`, { error })
    this.copyRetryAt = performance.now() + copyRetryMs
    this.postpone()
    return undefined
  }

  /** Returns false if another program's read is in the way. The undo logs must be synced. */
  runNow(): boolean {
    const { file, applied, views, endReads, completed } = this.parts
    applied.publish()
    endReads()
    const { header } = file

    file.allowCheckpoints()
    const isComplete = file.checkpoint()
    if (isComplete) {
      applied.frames.clear()
      completed()
    } else {
      // If all frames were copied, SQLite could start the WAL over by itself at any later commit. A new frame prevents that.
      applied.rewrite([])
    }
    file.guardAgain()
    views.carryOver(header, file.header)

    this.framesLeft = file.frames
    this.reportObstruction()
    return isComplete
  }

  /** Does the slow parts of a large checkpoint. */
  private async runInBackground(): Promise<void> {
    const { file, applied, endReads } = this.parts
    endReads()
    file.allowCheckpoints()
    await this.copyOnThread()
    if (!file.isOpen || file.watch.hasLostWal) return

    endReads()
    if (!file.retireFrames()) return

    applied.frames.clear()
    await file.truncateWal()
  }

  /** If the thread fails, `runNow` does its work, and reports the error if it gets that too. */
  private async copyOnThread(): Promise<void> {
    const { log } = this.parts
    Atomics.store(this.threadState, 0, requested)

    const worker = this.startThread()
    if (worker === undefined) return

    worker.on('error', (error) => log?.warn('a checkpoint has failed on its thread, and is repeated', { error }))
    await new Promise((resolve) => worker.on('exit', resolve))
  }

  /** Returns undefined if that is not possible. */
  private startThread(): Worker | undefined {
    const { file, cannotStartThread } = this.parts
    const workerData = { path: file.path, state: this.threadState }

    try {
      // Without an environment, the thread does not run the modules that `NODE_OPTIONS` preloads.
      return new Worker(program, { eval: true, workerData, env: {}, execArgv: ['--no-warnings'] })
    } catch (error) {
      cannotStartThread(error)
      return undefined
    }
  }

  /** Cancels a checkpoint that the thread has not begun, and blocks until one that it has begun is complete. */
  waitForThread(): void {
    Atomics.compareExchange(this.threadState, 0, requested, ended)
    Atomics.wait(this.threadState, 0, running)
  }

  /** Calls `wake` once no checkpoint is running. */
  whenEnded(wake: () => void): void {
    if (this.stage === 'running') this.waiting.push(wake)
    else wake()
  }

  /** Warns if another program's read keeps the WAL long, and again each time that the WAL has doubled. */
  private reportObstruction(): void {
    const { file, log } = this.parts
    const walBytes = file.frames * pageBytes
    if (walBytes === 0) this.warnAtBytes = firstWarningBytes
    if (walBytes < this.warnAtBytes) return

    this.warnAtBytes = 2 * walBytes
    log?.warn(
      `${file.path}-wal has grown to ${Math.round(walBytes / 2 ** 20)} MiB, because an outside reader keeps a ` +
        'transaction open: end that transaction before the disk fills up',
      { walBytes },
    )
  }
}
