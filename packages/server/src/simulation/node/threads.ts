import { EventEmitter } from 'node:events'
import { runPasswordTask } from '../../users/password-task.ts'
import type { PasswordAnswer, PasswordTask } from '../../users/password-threads.ts'
import type { Handle, Process } from '../os/process.ts'
import { refuseRealIo } from './real-io.ts'
import { referenced } from './referenced.ts'
import type { Referenced } from './referenced.ts'

// Worker threads cannot be simulated in general. But a cluster member hashes passwords with bcrypt in a thread of its
// own, so that one kind of thread has a stand-in here.

/**
 * The simulated time that each task takes, which is what bcrypt needs at its default cost. The hash is really computed
 * at the lowest cost, to save real time.
 */
const hashMs = 60

/** `EventEmitter`, with the methods `ref`, `unref` and `hasRef` added. */
const ReferencedEventEmitter: Referenced<typeof EventEmitter> = referenced(EventEmitter)

/**
 * Takes the place of the `Worker`. Its tasks run on the event loop of the simulated process. The thread counts as
 * running for as long as it is among the `handles` of that process.
 */
export class PasswordThread extends ReferencedEventEmitter implements Handle {
  readonly description = 'a password thread'
  private readonly process: Process
  /** Caches the results of comparing a password with a hash. Even at its lowest cost, bcrypt would dominate a login. */
  private readonly comparisons = new Map<string, PasswordAnswer>()

  constructor(process: Process) {
    super()
    this.process = process
    process.handles.add(this)
  }

  postMessage(task: PasswordTask): void {
    this.process.post(() => {
      const isRunning = this.process.handles.has(this)
      if (isRunning) this.emit('message', this.run(task))
    }, hashMs)
  }

  private run(task: PasswordTask): PasswordAnswer {
    // A task with a hash compares the password with it. A task without one asks for a new hash, which is not cached.
    if (task.hash === undefined) return runPasswordTask(task)

    const pair = `${task.hash} ${task.password}`
    const result = this.comparisons.get(pair) ?? runPasswordTask(task)
    this.comparisons.set(pair, result)
    return result
  }

  async terminate(): Promise<void> {
    this.process.handles.delete(this)
    await new Promise<void>((resolve) => this.process.post(resolve))
    // A real `Worker` also reports exit code 1 when it is terminated.
    this.emit('exit', 1)
  }
}

/** What `new Worker(source)` does in a simulated process. Any other thread than this one fails the simulation. */
export function startThreadIn(process: Process, source: unknown): PasswordThread {
  const isPasswordWorker = /[/]password-worker[.](?:[jt]s|cjs)$/.test(String(source))
  if (isPasswordWorker) return new PasswordThread(process)

  return refuseRealIo(process, 'a worker thread')
}
