import { Worker } from 'node:worker_threads'
import type { OpenFiles } from './open-files.ts'

/** A checkpoint is due when this many pages are only in the WAL. */
const checkpointFrames = 1000
/** The WAL should start over when it has this many frames. */
const restartFrames = 8000

export const durability = 'PRAGMA synchronous = NORMAL; PRAGMA checkpoint_fullfsync = ON'

// The states of the worker, which both threads access atomically.
const idle = 0
const requested = 1
const running = 2

/** The worker's code. It is a string so that it needs no file of its own, which a bundler might leave out. */
const program = `
  const { parentPort, workerData: { path, state } } = process.getBuiltinModule('node:worker_threads')
  const { DatabaseSync } = process.getBuiltinModule('node:sqlite')
  parentPort.on('message', () => {
    if (Atomics.compareExchange(state, 0, ${requested}, ${running}) !== ${requested}) return
    let db
    try {
      db = new DatabaseSync(path, { timeout: 5000 })
      db.exec('${durability}; PRAGMA wal_checkpoint(PASSIVE)')
    } finally {
      db?.close()
      Atomics.store(state, 0, ${idle})
      Atomics.notify(state, 0)
      parentPort.postMessage(undefined)
    }
  })`

/**
 * SQLite appends each commit to its write-ahead log (WAL), one _frame_ per page. A _checkpoint_ copies the frames into
 * the database file. This class runs checkpoints on another thread, because their writes and syncs would block the
 * event loop. `FileMedium` calls `advance` after each commit.
 */
export class Checkpointer {
  private readonly files: OpenFiles
  private readonly state = new Int32Array(new SharedArrayBuffer(4))
  private worker: Worker | undefined
  private failure: Error | undefined
  /** How many frames the previous checkpoint had to copy. */
  private lastBacklog = Infinity
  /** Whether the latest checkpoint is a _final_ one, for which commands wait so that the WAL can start over. */
  private isFinal = false
  /**
   * How many final checkpoints have run since the WAL last started over. `salt` is a number in the WAL's header, which
   * changes when it starts over.
   */
  private attempts = { salt: 0, count: 0 }
  private readonly waiting: (() => void)[] = []

  constructor(files: OpenFiles) {
    this.files = files
  }

  get isBusy(): boolean {
    return this.failure === undefined && Atomics.load(this.state, 0) !== idle
  }

  /** Whether the next transaction should wait, so that the WAL can start over. */
  get isDraining(): boolean {
    return this.isFinal && this.isBusy
  }

  /** Whether several final checkpoints have not let the WAL start over, so that an outside reader must be holding it. */
  get isObstructed(): boolean {
    return this.attempts.count > 3
  }

  /** Calls `wake` when the checkpoint in progress has ended, failed or been cancelled, and possibly earlier. */
  whenIdle(wake: () => void): void {
    if (this.isBusy) this.waiting.push(wake)
    else wake()
  }

  private wakeAll(): void {
    for (const wake of this.waiting.splice(0)) wake()
  }

  /**
   * Starts a checkpoint if one is due. Called after each commit, unless a snapshot is being read. Throws if an earlier
   * checkpoint has failed.
   */
  advance(): void {
    if (this.failure !== undefined) throw this.failure
    if (this.isBusy) return

    const { frames, copied, salt } = this.files.walState()
    if (salt !== this.attempts.salt) this.attempts = { salt, count: 0 }

    const backlog = frames - copied
    // The WAL starts over only if a transaction begins while it is completely copied, which never happens under load.
    // Commands therefore wait while the worker copies the last few frames, or all of them if it cannot keep up.
    this.isFinal = frames >= restartFrames && (backlog < checkpointFrames || backlog >= this.lastBacklog)
    if (!this.isFinal && backlog < checkpointFrames) return

    if (this.isFinal) this.attempts.count++
    this.lastBacklog = this.isFinal ? Infinity : backlog
    this.request()
  }

  /** Starts a checkpoint, unless one is in progress or there is nothing to copy. */
  request(): void {
    const { frames, copied } = this.files.walState()
    if (this.isBusy || copied === frames) return

    Atomics.store(this.state, 0, requested)
    this.worker ??= this.startWorker()
    this.worker.postMessage(undefined, [])
  }

  /**
   * Called instead of `advance` while a snapshot is being read. That keeps checkpoints from progressing, so this forgets
   * the backlog and the attempts, which then say nothing about the worker's speed or an outside reader.
   */
  pause(): void {
    this.lastBacklog = Infinity
    this.attempts.count = 0
  }

  private startWorker(): Worker {
    const workerData = { path: this.files.path, state: this.state }
    const worker = new Worker(program, { eval: true, workerData, execArgv: ['--no-warnings'] })
    worker.on('message', () => this.wakeAll())
    worker.on('error', (error: Error) => {
      this.failure = error
      this.wakeAll()
    })
    worker.unref()
    return worker
  }

  /** Cancels a checkpoint that the worker has not begun, and blocks until one that it has begun is complete. */
  close(): void {
    Atomics.compareExchange(this.state, 0, requested, idle)
    Atomics.wait(this.state, 0, running)
    void this.worker?.terminate()
    this.wakeAll()
  }
}
