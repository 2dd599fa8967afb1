import { existsSync } from 'node:fs'
import { dirname, extname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { Worker } from 'node:worker_threads'
import { messageOf } from 'synod/internal/core'
import { Code, withResolvers } from 'synod/internal/grpc'
import type { ClusterOptions } from '../cluster/cluster.ts'
import { Rejected } from '../errors.ts'
import type { Kept } from './renewal.ts'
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
  private readonly kept = new Map<bigint, Kept>()
  private worker: Worker | undefined
  private started: Promise<void> | undefined

  constructor(options: ClusterOptions, program: string) {
    this.program = program
    this.options = options
  }

  /** Resolves when the thread is ready for messages. */
  async start(): Promise<void> {
    this.started ??= this.begin()
    return this.started
  }

  /** Not `async`: if no thread can be created, this throws, and `start` keeps no rejected promise. */
  private begin(): Promise<void> {
    // A worker inherits the process's flags. With `--input-type`, Node.js refuses to run a file, but still imports one.
    const worker = new Worker(`import(${JSON.stringify(this.program)})`, { eval: true, workerData: this.options })
    this.worker = worker

    const { promise, resolve, reject } = withResolvers<void>()
    let isReady = false
    let reason = 'it exited'

    worker.on('message', (report: RenewalReport) => {
      if (report.type === 'ended') {
        this.end(report.id, report.why)
        return
      }

      // The only other report is that the thread is ready.
      isReady = true
      worker.unref()
      // The thread estimates this thread's clock from the reading that arrives quickest. Sending an extra one means
      // that one delayed message does not shorten a lease.
      this.sendTime()
      for (const [id, kept] of this.kept) this.sendLease(id, kept)
      resolve()
    })

    worker.on('error', (error) => {
      reason = messageOf(error)
    })

    worker.on('exit', () => {
      const wasClosed = this.worker !== worker
      if (wasClosed) {
        reject(new Rejected('the client is closed', Code.cancelled))
        return
      }

      this.worker = undefined
      this.started = undefined

      // Restart only a thread that once became ready: any other would fail again, so its leases are left to expire. If
      // the restart fails, the holder's own clock still aborts each lock's signal on time.
      if (isReady && this.kept.size > 0) this.start().catch(() => undefined)
      // This has no effect if the thread had become ready.
      reject(new Error(`the lease renewal thread did not start: ${reason}`))
    })
    return promise
  }

  /** Has the thread renew the lease until `drop` is called. */
  keep(id: bigint, kept: Kept): void {
    this.kept.set(id, kept)
    this.sendLease(id, kept)
  }

  drop(id: bigint): void {
    if (this.kept.delete(id)) this.order({ type: 'drop', id })
  }

  /** Tells the lease's holder that the thread has found the lease gone. */
  private end(id: bigint, why: string): void {
    const kept = this.kept.get(id)
    this.kept.delete(id)
    kept?.ended(why)
  }

  private sendLease(id: bigint, { seconds, clusterId, generation, clock }: Kept): void {
    this.sendTime()
    this.order({ type: 'keep', id, seconds, clusterId, generation, memory: clock.memory })
  }

  private sendTime(): void {
    this.order({ type: 'time', now: process.hrtime.bigint() })
  }

  /** Sends a message to the thread. Without a thread it is dropped: a new one is sent all leases when it is ready. */
  private order(order: RenewalOrder): void {
    this.worker?.postMessage(order, [])
  }

  close(): void {
    const { worker } = this
    this.worker = undefined
    this.started = undefined
    this.kept.clear()
    void worker?.terminate()
  }
}
