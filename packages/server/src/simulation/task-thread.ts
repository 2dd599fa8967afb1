import { Worker } from 'node:worker_threads'
import { isError } from 'synod/internal/core'
import { withResolvers } from 'synod/internal/runtime'

/** A thread exited before replying. The message says how. */
export class ThreadDied extends Error {
  override readonly name = 'ThreadDied'
}

/** The caller of `ask` that waits for the thread's reply. */
interface Waiting<Reply> {
  readonly resolve: (reply: Reply | undefined) => void
  readonly reject: (error: ThreadDied) => void
  readonly isProgress: ((reply: Reply) => boolean) | undefined
}

/** After this many consecutive checks in which `beats` has not changed, a thread counts as hung. */
const idleChecksMax = 10

/**
 * A worker thread that runs one task at a time, and is terminated if it hangs. `simulateCluster` and `synod simulate`
 * run their seeds in such threads. The thread shows that it is alive by incrementing `beats`, a shared counter.
 */
export class TaskThread<Task, Reply> {
  private readonly worker: Worker
  private readonly hangsAfter: number
  private readonly beats = new Int32Array(new SharedArrayBuffer(4))
  private waiting: Waiting<Reply> | undefined
  private stopped = false
  private death: ThreadDied | undefined

  /** The program gets `data` and `beats`. It is terminated if a task does not change `beats` for `hangsAfter` ms. */
  constructor(program: URL, data: object, hangsAfter: number) {
    this.hangsAfter = hangsAfter
    this.worker = new Worker(program, { workerData: { ...data, beats: this.beats } })

    this.worker.on('message', (reply: Reply) => this.onReply(reply))
    this.worker.on('messageerror', (error) => this.died(error.message))
    this.worker.on('error', (error) => this.died(isError(error) ? (error.stack ?? error.message) : String(error)))
    this.worker.on('exit', (code) => this.died(`it exited with code ${code}`))
  }

  /** Terminates the thread, even during a task. */
  async stop(): Promise<void> {
    this.stopped = true
    await this.worker.terminate()
  }

  /**
   * Sends a task, and resolves with its reply. Messages for which `isProgress` returns true are only progress reports,
   * and the wait goes on. Resolves with undefined after `stop`, and rejects with `ThreadDied` if the thread dies.
   */
  async ask(task: Task, isProgress?: (reply: Reply) => boolean): Promise<Reply | undefined> {
    if (this.stopped) return undefined
    if (this.death !== undefined) throw this.death

    const { promise, resolve, reject } = withResolvers<Reply | undefined>()
    this.waiting = { resolve, reject, isProgress }
    this.worker.postMessage(task, [])

    const watchdog = this.startWatchdog()
    try {
      return await promise
    } finally {
      clearInterval(watchdog)
    }
  }

  /**
   * Detects a handler that never returns, which only another thread can do. It counts checks rather than time, so that
   * suspending the machine does not look like a hang.
   */
  private startWatchdog(): NodeJS.Timeout {
    let lastBeats = Atomics.load(this.beats, 0)
    let idleChecks = 0

    return setInterval(() => {
      const beats = Atomics.load(this.beats, 0)
      idleChecks = beats === lastBeats ? idleChecks + 1 : 0
      lastBeats = beats
      if (idleChecks === idleChecksMax) this.terminateAsHung()
    }, this.hangsAfter / idleChecksMax)
  }

  private terminateAsHung(): void {
    this.died(`it hung, with no event for ${this.hangsAfter / 1000} s`)
    void this.worker.terminate()
  }

  private onReply(reply: Reply): void {
    if (this.waiting?.isProgress?.(reply) === true) return

    const { waiting } = this
    this.waiting = undefined
    waiting?.resolve(reply)
  }

  private died(how: string): void {
    this.death ??= new ThreadDied(how)
    const { waiting } = this
    this.waiting = undefined

    if (this.stopped) waiting?.resolve(undefined)
    else waiting?.reject(this.death)
  }
}
