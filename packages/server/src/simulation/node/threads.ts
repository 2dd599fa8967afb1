import { EventEmitter } from 'node:events'
import { runPasswordTask } from '../../users/password-task.ts'
import type { PasswordAnswer, PasswordTask } from '../../users/passwords.ts'
import type { Handle, Process } from '../os/process.ts'
import { refuseRealIo } from './real-io.ts'
import { referenced } from './referenced.ts'
import type { Referenced } from './referenced.ts'

/** The time that bcrypt takes at its default cost. The simulated members use the lowest cost, to save real time. */
const hashMs = 60

const ReferencedEventEmitter: Referenced<typeof EventEmitter> = referenced(EventEmitter)

/** A member's password thread, in place of a `Worker`. Its tasks run on the event loop of the simulated process. */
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
    // A task without a hash asks for a new one, and is not cached.
    if (task.hash === undefined) return runPasswordTask(task)

    const pair = `${task.hash} ${task.password}`
    const result = this.comparisons.get(pair) ?? runPasswordTask(task)
    this.comparisons.set(pair, result)
    return result
  }

  async terminate(): Promise<void> {
    this.process.handles.delete(this)
    await new Promise<void>((resolve) => this.process.post(resolve))
    this.emit('exit', 1)
  }
}

/** What `new Worker(source)` does in a simulated process. Any thread but a member's password thread fails the seed. */
export function startThreadIn(process: Process, source: unknown): PasswordThread {
  if (/[/]password-worker[.](?:[jt]s|cjs)$/.test(String(source))) return new PasswordThread(process)
  return refuseRealIo(process, 'a worker thread')
}
