import { Worker } from 'node:worker_threads'
import type { Logger } from '../../../core/index.ts'
import { keeperSettings, type DatabaseFile } from '../file/database-file.ts'
import { pageBytes } from '../file/page.ts'
import type { AppliedPages } from './applied-pages.ts'

interface CheckpointsParts {
  readonly file: DatabaseFile
  readonly applied: AppliedPages
  /** Whether the WAL has nothing but the applied state, and no transaction is open. */
  readonly isQuiet: () => boolean
  readonly endReads: () => void
  /** Makes it safe to overwrite the database file. Undefined if that need not survive a crash. */
  readonly syncUndoLogs: (() => Promise<void>) | undefined
  readonly completed: () => void
  readonly failed: (error: unknown) => void
  readonly log: Logger | undefined
}

/** A checkpoint is due at this many frames. Without `writesIndex`, SQLite reads the whole WAL after each commit. */
const framesMax = { usual: 8192, withoutIndex: 512 }
/** A checkpoint of more pages than this runs on a thread. */
const pagesOnMainThreadMax = 4096
const firstWarningBytes = 64 * 2 ** 20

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
 * - While it is `running`, the member applies nothing either. Reads go on.
 */
export class Checkpoints {
  stage: 'idle' | 'draining' | 'running' = 'idle'
  private readonly parts: CheckpointsParts
  /** The number of frames with which the last checkpoint has left the WAL. It is 0 unless a reader was in the way. */
  private framesLeft = 0
  private warnAtBytes = firstWarningBytes
  private readonly threadState = new Int32Array(new SharedArrayBuffer(4))
  private readonly waiting: (() => void)[] = []

  constructor(parts: CheckpointsParts) {
    this.parts = parts
  }

  /** Begins a checkpoint if one is due, or continues to one that is waiting. */
  review(): void {
    const { file } = this.parts
    const limit = file.writesIndex ? framesMax.usual : framesMax.withoutIndex

    if (this.stage === 'draining' || file.frames - this.framesLeft >= limit) this.request()
  }

  request(): void {
    if (this.stage === 'running') return
    this.stage = 'draining'
    if (!this.parts.isQuiet()) return

    const { syncUndoLogs } = this.parts
    if (syncUndoLogs === undefined) {
      this.runNow()
      this.stage = 'idle'
      return
    }

    // The caller may be in the middle of a log entry.
    queueMicrotask(() => {
      if (this.stage === 'draining' && this.parts.file.isOpen && this.parts.isQuiet()) void this.run(syncUndoLogs)
    })
  }

  private async run(syncUndoLogs: () => Promise<void>): Promise<void> {
    const { file, applied } = this.parts
    this.stage = 'running'

    try {
      applied.publish()
      await syncUndoLogs()

      if (file.isOpen && applied.frames.size > pagesOnMainThreadMax) await this.runInBackground()
      if (file.isOpen) this.runNow()
    } catch (error) {
      if (file.isOpen) this.parts.failed(error)
    }

    this.stage = 'idle'
    for (const wake of this.waiting.splice(0)) wake()
  }

  /** Returns false if another program's read is in the way. The undo logs must be synced. */
  runNow(): boolean {
    const { file, applied, endReads, completed } = this.parts
    applied.publish()
    endReads()

    file.allowCheckpoints()
    const isComplete = file.checkpoint()
    if (isComplete) {
      applied.frames.clear()
      completed()
      if (file.hasLostWal) file.reopen()
    } else {
      // If all frames were copied, SQLite could start the WAL over by itself at any later commit. A new frame prevents that.
      applied.rewrite([])
    }
    file.guardAgain()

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
    if (!file.isOpen || file.hasLostWal) return

    endReads()
    if (!file.retireFrames()) return

    applied.frames.clear()
    await file.truncateWal()
  }

  /** If the thread fails, `runNow` does its work, and reports the error if it gets that too. */
  private async copyOnThread(): Promise<void> {
    const { file, log } = this.parts
    const state = this.threadState
    Atomics.store(state, 0, requested)

    await new Promise((resolve) => {
      const worker = new Worker(program, {
        eval: true,
        workerData: { path: file.path, state },
        execArgv: ['--no-warnings'],
      })
      worker.on('error', (error) => log?.warn('a checkpoint has failed on its thread, and is repeated', { error }))
      worker.on('exit', resolve)
    })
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
