import { availableParallelism } from 'node:os'
import { extname } from 'node:path'
import { Worker } from 'node:worker_threads'
import { isError } from 'synod/internal/core'
import { threadProgram } from '../base/thread-programs.ts'

// The threads that run bcrypt, which is deliberately slow, and the messages that are exchanged with them.

/** Hashes a password, or compares it with a hash. */
export interface PasswordTask {
  readonly password: string
  /** The hash to compare with, or undefined to hash the password. */
  readonly hash: string | undefined
  /** bcrypt's work factor for a new hash. Each step doubles the work. */
  readonly cost: number
}

/** The new hash, or whether the password matches. */
export type PasswordAnswer = string | boolean

/** One core is left to the member's event loop. */
const threadsMax = Math.max(1, Math.min(availableParallelism() - 1, 8))

/** A pool of threads that start on demand. Each runs one job at a time. */
export class PasswordThreads<Work extends { readonly task: PasswordTask }> {
  /** Each thread with its current job, or undefined if it is idle. */
  private readonly threads = new Map<Worker, Work | undefined>()
  private readonly onResult: (job: Work | undefined, result: PasswordAnswer | Error) => void

  /** `onResult` is called whenever a thread responds or fails. `job` is undefined if that thread was idle. */
  constructor(onResult: (job: Work | undefined, result: PasswordAnswer | Error) => void) {
    this.onResult = onResult
  }

  /** Whether a thread is idle, or another one may be started. */
  get canTakeJob(): boolean {
    return this.idleThread() !== undefined || this.threads.size < threadsMax
  }

  /** Sends the job's task to a thread. Check `canTakeJob` first. Throws if no thread can be started. */
  run(job: Work): void {
    const thread = this.idleThread() ?? this.startThread()
    this.threads.set(thread, job)
    thread.postMessage(job.task, [])
  }

  /** Terminates all threads. Their jobs get no result. */
  async close(): Promise<void> {
    const threads = [...this.threads.keys()]
    this.threads.clear()
    await Promise.all(threads.map(async (thread) => thread.terminate()))
  }

  private idleThread(): Worker | undefined {
    return [...this.threads.keys()].find((thread) => this.threads.get(thread) === undefined)
  }

  private startThread(): Worker {
    const thread = new Worker(threadProgram(passwordProgram()))
    thread.on('message', (answer: PasswordAnswer) => this.report(thread, answer))
    thread.on('error', (error) => this.report(thread, asError(error)))
    thread.on('exit', () => this.report(thread, new Error('the password hashing thread has exited')))
    // The thread must not keep the process alive. This comes last, because adding a message listener would undo it.
    thread.unref()
    return thread
  }

  /** Marks the thread as idle, or removes it if it has failed, and passes its result on. */
  private report(thread: Worker, result: PasswordAnswer | Error): void {
    // Ignore a thread that was already removed, by `close` or because it failed: `exit` follows `error`.
    if (!this.threads.has(thread)) return

    const job = this.threads.get(thread)
    if (isError(result)) this.threads.delete(thread)
    else this.threads.set(thread, undefined)
    this.onResult(job, result)
  }
}

/** The worker's file. It has the same extension as this module, which differs between the source and the builds. */
export function passwordProgram(): URL {
  return new URL(`./password-worker${extname(import.meta.filename)}`, import.meta.url)
}

export function asError(error: unknown): Error {
  return isError(error) ? error : new Error(String(error))
}
