import { existsSync } from 'node:fs'
import { dirname, extname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { Worker } from 'node:worker_threads'
import { messageOf } from 'synod/internal/core'
import { Code, withResolvers } from 'synod/internal/grpc'
import type { ClusterOptions } from '../cluster/cluster.ts'
import { Rejected } from '../errors.ts'
import type { LeaseToRenew } from './renewal.ts'
import type { RenewalOrder, RenewalReport } from './renewal-orders.ts'

/** Returns the URL of the worker thread's program, or undefined if a bundler has left that file behind. */
function findProgram(): string | undefined {
  // A CommonJS bundle may have an empty `import.meta`.
  const filename: unknown = import.meta.filename
  if (typeof filename !== 'string') return undefined

  const path = join(dirname(filename), `renewal-worker${extname(filename)}`)
  return existsSync(path) ? pathToFileURL(path).href : undefined
}

/** Locates the worker's program. It is an object so that a simulation, which cannot run threads, can replace `find`. */
export const renewalProgram: { find(): string | undefined } = { find: findProgram }

/**
 * The main thread's handle on the worker thread (renewal-worker.ts) that renews a client's leases, so that they survive
 * a blocked event loop. The thread starts with the first lease. If it dies, it is restarted and given all leases again.
 */
export class RenewalThread {
  /** The options for the thread's own connections to the cluster. */
  private readonly options: ClusterOptions
  /** The URL of the file that the thread runs. */
  private readonly program: string
  /** The leases that are being renewed, by ID. */
  private readonly leases = new Map<bigint, LeaseToRenew>()
  private worker: Worker | undefined
  /** Resolves when `worker` is ready. Undefined while there is no worker. */
  private started: Promise<void> | undefined

  constructor(options: ClusterOptions, program: string) {
    this.program = program
    this.options = options
  }

  /** Resolves when the thread is ready for messages. */
  async start(): Promise<void> {
    this.started ??= this.spawnWorker()
    return this.started
  }

  /**
   * Creates the thread, and resolves when it is ready. This method is deliberately not `async`. If no thread can be
   * created, it throws, so `start` does not cache a rejected promise, and the next call tries again.
   */
  private spawnWorker(): Promise<void> {
    // The thread imports its program instead of running the file directly. A worker inherits the process's flags, and
    // if those include `--input-type`, Node.js refuses to run a file.
    const worker = new Worker(`import(${JSON.stringify(this.program)})`, { eval: true, workerData: this.options })
    this.worker = worker

    const { promise, resolve, reject } = withResolvers<void>()
    let isReady = false
    // Why the thread has ended, for the error if that happens before it is ready.
    let exitReason = 'it exited'

    worker.on('message', (report: RenewalReport) => {
      if (report.type === 'ended') {
        this.reportLoss(report.id, report.why)
        return
      }

      // The only other report is that the thread is ready. From now on, it does not keep the process alive.
      isReady = true
      worker.unref()
      this.sendAllLeases()
      resolve()
    })

    worker.on('error', (error) => {
      exitReason = messageOf(error)
    })

    worker.on('exit', () => {
      // `close` forgets the worker before it terminates it.
      const wasClosed = this.worker !== worker
      if (wasClosed) {
        reject(new Rejected('the client is closed', Code.cancelled))
        return
      }

      this.worker = undefined
      this.started = undefined

      // A thread that failed while starting would fail again, so it is not restarted.
      if (isReady) this.restartIfNeeded()
      else reject(new Error(`the lease renewal thread did not start: ${exitReason}`))
    })
    return promise
  }

  /**
   * Replaces a thread that has died. If that fails, the leases expire. That is safe, because each lease has its own
   * timer on the main thread, which still aborts its signal on time.
   */
  private restartIfNeeded(): void {
    if (this.leases.size > 0) this.start().catch(() => undefined)
  }

  /** Lets a new thread take over the existing leases. */
  private sendAllLeases(): void {
    // `sendLease` sends a reading of the clock too. With this extra one, a single delayed message cannot spoil the
    // worker's first estimate of our clock (see `sendTime`).
    this.sendTime()
    for (const [id, lease] of this.leases) this.sendLease(id, lease)
  }

  /** Has the thread renew the lease until `drop` is called. */
  keep(id: bigint, lease: LeaseToRenew): void {
    this.leases.set(id, lease)
    this.sendLease(id, lease)
  }

  drop(id: bigint): void {
    if (this.leases.delete(id)) this.post({ type: 'drop', id })
  }

  /** Tells the lease's holder that the thread has found the lease gone. */
  private reportLoss(id: bigint, why: string): void {
    const lease = this.leases.get(id)
    this.leases.delete(id)
    lease?.ended(why)
  }

  /**
   * `seconds` is the lease's TTL, and `clusterId` and `generation` identify the cluster that granted it. Both threads
   * share `clock.memory`: the worker writes there until when the lease is valid, and this thread reads it.
   */
  private sendLease(id: bigint, { seconds, clusterId, generation, clock }: LeaseToRenew): void {
    this.sendTime()
    this.post({ type: 'keep', id, seconds, clusterId, generation, memory: clock.memory })
  }

  /**
   * Sends a reading of this thread's clock. On Bun and Deno, the worker's clock has another origin, so the worker
   * estimates ours from the reading that has arrived quickest. If that took 5 ms, leases seem to end 5 ms early.
   */
  private sendTime(): void {
    this.post({ type: 'time', now: process.hrtime.bigint() })
  }

  /** Sends a message to the thread. Without a thread it is dropped: a new one is sent all leases when it is ready. */
  private post(order: RenewalOrder): void {
    this.worker?.postMessage(order, [])
  }

  close(): void {
    const { worker } = this
    this.worker = undefined
    this.started = undefined
    this.leases.clear()
    void worker?.terminate()
  }
}
