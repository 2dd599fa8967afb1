import { EventEmitter } from 'node:events'
import { ThreadsPoolWorker, type PoolOptions, type PoolWorker, type WorkerRequest } from 'vitest/node'

/** A Vitest worker that keeps its thread between runs, with the modules that it has loaded and optimized. */
export class SharedThread extends EventEmitter implements PoolWorker {
  readonly name = 'shared-thread'
  private readonly thread: ThreadsPoolWorker
  private isStarted = false
  /** Messages that arrived between runs. The thread waits for their responses. */
  private readonly unread: unknown[] = []

  constructor(options: PoolOptions) {
    super()
    this.thread = new ThreadsPoolWorker(options)
  }

  async start(): Promise<void> {
    if (this.isStarted) return
    await this.thread.start()
    this.thread.on('message', (message: unknown) => this.emit('message', message) || this.unread.push(message))
    // The parent reports the exit, and starts another process.
    this.thread.on('exit', () => process.exit(1))
  }

  send(request: WorkerRequest): void {
    if (request.type === 'stop') this.respond('stopped')
    else if (request.type === 'start' && this.isStarted) {
      this.respond('started')
      for (const message of this.unread.splice(0)) this.emit('message', message)
    } else this.thread.send(request)
    this.isStarted = true
  }

  stop(): Promise<void> {
    this.removeAllListeners()
    return Promise.resolve()
  }

  deserialize(data: unknown): unknown {
    return data
  }

  private respond(type: 'started' | 'stopped'): void {
    this.emit('message', { type, __vitest_worker_response__: true })
  }
}
