/**
 * SQLite appends each commit to its write-ahead log (WAL), one _frame_ per page. A _checkpoint_ copies frames into the
 * database file. Its writes and syncs would block the event loop, so this module runs checkpoints on a worker thread.
 *
 * The WAL _starts over_ from its beginning only if a transaction begins while all frames are copied. Under load that
 * never happens by itself, because new frames arrive during each checkpoint, and the WAL would grow forever. So once
 * the WAL is long, commands wait for one _final_ checkpoint.
 *
 * @module
 */
import { Worker } from 'node:worker_threads'
import type { OpenFiles } from '../../files/open-files.ts'

/** A checkpoint is due when this many frames have not been copied yet. */
const checkpointFrames = 1000
/** The WAL should start over when it has this many frames. */
const restartFrames = 8000

/**
 * One final checkpoint normally lets the WAL start over. If this many have not, another program must be holding a read
 * transaction open, which prevents that.
 */
const finalAttemptsMax = 3

/** The settings with which a checkpoint syncs its writes, on every connection that may run one. */
export const durability = 'PRAGMA synchronous = NORMAL; PRAGMA checkpoint_fullfsync = ON'

// The states of the worker. Both threads access the current one atomically, in shared memory.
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

/** Decides when a checkpoint is due, and has the worker run it. The owner calls `advance` after each commit. */
export class Checkpointer {
  /** The database's files. Their `walState()` says how many `frames` the WAL has, and how many of them are `copied`. */
  private readonly files: OpenFiles
  /** Its only element is the state of the worker: `idle`, `requested` or `running`. */
  private readonly state = new Int32Array(new SharedArrayBuffer(4))
  private worker: Worker | undefined
  private failure: Error | undefined
  /**
   * The _backlog_ is the number of frames that are not copied yet. This is the backlog with which the previous
   * checkpoint began, and shows whether the worker is catching up. Infinity if there is no checkpoint to compare with.
   */
  private lastBacklog = Infinity
  /** Whether the latest checkpoint is a final one. */
  private isFinal = false
  /** How many final checkpoints have begun since the WAL last started over. */
  private finalAttempts = 0
  /** The WAL's salt, as last seen. That number in its header changes each time that it starts over. */
  private salt = 0
  /** The callbacks of `whenIdle`. */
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

  /** Whether another program seems to hold a read transaction, which keeps the WAL from starting over. */
  get isObstructed(): boolean {
    return this.finalAttempts > finalAttemptsMax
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
   * checkpoint has failed. For example, with an idle worker:
   *
   *     frames   backlog   last backlog   action
   *     3000     400       any            none
   *     3000     1500      any            an ordinary checkpoint
   *     9000     1500      2000           an ordinary checkpoint, because the worker is catching up
   *     9000     400       any            a final checkpoint, which will be short
   *     9000     2500      2000           a final checkpoint, because the worker is falling behind
   */
  advance(): void {
    if (this.failure !== undefined) throw this.failure
    if (this.isBusy) return

    const { frames, copied, salt } = this.files.walState()
    if (salt !== this.salt) {
      this.salt = salt
      this.finalAttempts = 0
    }

    const backlog = frames - copied
    const isBacklogSmall = backlog < checkpointFrames
    const isFallingBehind = backlog >= this.lastBacklog

    // Commands wait during a final checkpoint, so it is best begun when few frames are left to copy. But if the worker
    // is falling behind, that moment never comes, and commands have to wait for the whole backlog.
    this.isFinal = frames >= restartFrames && (isBacklogSmall || isFallingBehind)

    if (this.isFinal) {
      this.finalAttempts++
      this.lastBacklog = Infinity
      this.request()
    } else if (!isBacklogSmall) {
      this.lastBacklog = backlog
      this.request()
    }
  }

  /** Starts a checkpoint, unless one is in progress or there is nothing to copy. */
  request(): void {
    const { frames, copied } = this.files.walState()
    if (this.isBusy || copied === frames) return

    Atomics.store(this.state, 0, requested)
    this.worker ??= this.startWorker()
    // The message only wakes the worker. The request itself is in `state`, where `close` can withdraw it.
    this.worker.postMessage(undefined, [])
  }

  /**
   * Called instead of `advance` while a snapshot is being read. The snapshot's read transaction holds checkpoints back.
   * That must not be mistaken for a slow worker, or for a read by another program, so both measurements are reset.
   */
  pause(): void {
    this.lastBacklog = Infinity
    this.finalAttempts = 0
  }

  private startWorker(): Worker {
    const workerData = { path: this.files.path, state: this.state }
    // Without `env`, the thread would run the modules that NODE_OPTIONS preloads.
    const worker = new Worker(program, { eval: true, workerData, env: {}, execArgv: ['--no-warnings'] })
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
