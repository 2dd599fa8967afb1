import { Worker } from 'node:worker_threads'
import { isError } from 'synod/internal/core'
import { withResolvers } from 'synod/internal/runtime'

/** A thread exited before replying. The message says how. */
export class ThreadDied extends Error {
  override readonly name = 'ThreadDied'
}

/** A call of `ask` that waits for the thread's reply. */
interface PendingTask<Reply> {
  readonly resolve: (reply: Reply | undefined) => void
  readonly reject: (error: ThreadDied) => void
  readonly isProgress: ((reply: Reply) => boolean) | undefined
}

/** After this many consecutive checks without a sign of life, a thread counts as hung. */
const idleChecksMax = 10

/**
 * A worker thread that runs one task at a time, and is terminated if it hangs. `simulateCluster` and `synod simulate`
 * run their seeds in such threads.
 *
 * The thread's program gets `beats` in its `workerData`: a counter in shared memory. It must keep incrementing that
 * counter to show that it is alive. The thread is watched only from its first beat, so the program must beat once
 * before it runs any code that might hang.
 */
export class TaskThread<Task, Reply> {
  private readonly worker: Worker
  private readonly hangsAfterMs: number
  private readonly beats = new Int32Array(new SharedArrayBuffer(4))
  private pendingTask: PendingTask<Reply> | undefined
  /** True after `stop`. The thread's exit is then expected, and no error. */
  private isStopped = false
  /** Why the thread has ended. Undefined while it runs. */
  private death: ThreadDied | undefined

  /** `data` is added to the `workerData`. The thread is terminated if a task leaves `beats` unchanged for too long. */
  constructor(program: URL, data: object, hangsAfterMs: number) {
    this.hangsAfterMs = hangsAfterMs
    this.worker = new Worker(program, { workerData: { ...data, beats: this.beats } })

    this.worker.on('message', (reply: Reply) => this.onReply(reply))
    this.worker.on('messageerror', (error) => this.onDeath(error.message))
    this.worker.on('error', (error) => this.onDeath(isError(error) ? (error.stack ?? error.message) : String(error)))
    this.worker.on('exit', (code) => this.onDeath(`it exited with code ${code}`))
  }

  /** Terminates the thread, even during a task. */
  async stop(): Promise<void> {
    this.isStopped = true
    await this.worker.terminate()
  }

  /**
   * Sends a task, and resolves with its reply. Messages for which `isProgress` returns true are only progress reports,
   * and the wait goes on. Resolves with undefined after `stop`, and rejects with `ThreadDied` if the thread dies.
   */
  async ask(task: Task, isProgress?: (reply: Reply) => boolean): Promise<Reply | undefined> {
    if (this.isStopped) return undefined
    if (this.death !== undefined) throw this.death

    const { promise, resolve, reject } = withResolvers<Reply | undefined>()
    this.pendingTask = { resolve, reject, isProgress }
    this.worker.postMessage(task, [])

    const watchdog = this.startWatchdog()
    try {
      return await promise
    } finally {
      clearInterval(watchdog)
    }
  }

  /**
   * A thread in an endless loop cannot notice that itself, so this thread checks `beats` at intervals. It counts the
   * checks instead of reading a clock. Otherwise a laptop that wakes up from sleep would see a long silence.
   */
  private startWatchdog(): NodeJS.Timeout {
    let lastBeats = Atomics.load(this.beats, 0)
    let idleChecks = 0

    return setInterval(() => {
      const beats = Atomics.load(this.beats, 0)

      // The program cannot beat until its imports have loaded, which can take long on a busy machine.
      const isStarting = beats === 0
      if (isStarting) return

      idleChecks = beats === lastBeats ? idleChecks + 1 : 0
      lastBeats = beats
      if (idleChecks === idleChecksMax) this.terminateAsHung()
    }, this.hangsAfterMs / idleChecksMax)
  }

  private terminateAsHung(): void {
    this.onDeath(`it hung, with no event for ${this.hangsAfterMs / 1000} s`)
    void this.worker.terminate()
  }

  private onReply(reply: Reply): void {
    const isOnlyProgress = this.pendingTask?.isProgress?.(reply) === true
    if (!isOnlyProgress) this.takePendingTask()?.resolve(reply)
  }

  private onDeath(how: string): void {
    // An error is followed by an exit. Keep the first of these reports, which has the cause.
    this.death ??= new ThreadDied(how)

    const task = this.takePendingTask()
    if (this.isStopped) task?.resolve(undefined)
    else task?.reject(this.death)
  }

  private takePendingTask(): PendingTask<Reply> | undefined {
    const task = this.pendingTask
    this.pendingTask = undefined
    return task
  }
}
