import { createHash } from 'node:crypto'
import { isError } from 'synod/internal/core'
import { dummyHash, isPasswordHash } from './bcrypt-hash.ts'
import { asError, PasswordThreads, type PasswordAnswer, type PasswordTask } from './password-threads.ts'

/**
 * The most memory that waiting calls may hold, which is enough for about 30,000. There must be a limit, because any
 * client that reaches the port can try to log in.
 */
const waitingBytesMax = 64 * 1024 * 1024
/** Roughly the memory of a waiting call, without its name and password. */
const callBytes = 2048

/** The client's call that needs the result. It is cancelled if the client gives up. */
interface Requester {
  readonly cancelled: boolean
}

/** One call that waits for a job. */
interface Waiter {
  readonly requester: Requester
  /** This call's share of `waitingBytes`. */
  readonly bytes: number
  readonly resolve: (answer: PasswordAnswer) => void
  readonly reject: (error: Error) => void
}

/** A task, with all calls that wait for its result. */
interface Job {
  /** Calls with the same key share the job. */
  readonly key: string
  readonly task: PasswordTask
  readonly waiters: Set<Waiter>
}

/** The member is stopping and hashes no more passwords. */
export class PasswordsClosed extends Error {}

/**
 * Hashes and checks passwords with bcrypt, as etcd does. The work is queued as jobs, which run in other threads.
 * Simultaneous logins with the same name and password share one job, so a fleet of clients that restarts at once waits
 * for a single hash.
 */
export class Passwords {
  private readonly cost: number
  private readonly threads = new PasswordThreads<Job>((job, result) => {
    if (job !== undefined) this.finish(job, result)
    this.dispatch()
  })
  /** Running and queued jobs by their key. */
  private readonly jobs = new Map<string, Job>()
  /** The jobs that no thread has taken yet, oldest first. */
  private readonly queue = new Set<Job>()
  /** The estimated memory of all waiting calls. */
  private waitingBytes = 0
  /** Counts the hashing jobs, to give each its own key. */
  private hashJobCount = 0
  private isClosed = false

  constructor(cost: number) {
    this.cost = cost
  }

  /**
   * Whether too many calls wait already, so that a new one should be refused. At the limit, this first rejects and
   * removes the calls that were cancelled, which may make room.
   */
  get isBusy(): boolean {
    if (this.waitingBytes < waitingBytesMax) return false

    for (const job of this.jobs.values()) this.dropCancelled(job)
    return this.waitingBytes >= waitingBytesMax
  }

  /** Hashes a new password. Each call has its own job, so that each hash gets its own salt. */
  async hash(password: string, requester: Requester): Promise<Uint8Array> {
    const task = { password, hash: undefined, cost: this.cost }
    const key = `hash ${this.hashJobCount}`
    this.hashJobCount++

    const newHash = await this.run(key, task, requester, password.length)
    return Buffer.from(String(newHash))
  }

  /**
   * Whether the password matches `stored`, the user's hash, which is undefined for an unknown user.
   *
   * The time that this takes must not reveal which users exist. So for an unknown user, the password is checked against
   * a dummy hash. And the name is part of the job's key: otherwise all unknown users with one password would share a
   * check, and finish together.
   */
  async isRight(
    name: string,
    password: string,
    stored: Uint8Array | undefined,
    requester: Requester,
  ): Promise<boolean> {
    const isKnownUser = stored !== undefined && isPasswordHash(stored)
    const hash = isKnownUser ? Buffer.from(stored).toString('latin1') : dummyHash(this.cost)

    const key = createHash('sha256')
      .update(JSON.stringify([name, password, hash]))
      .digest('base64')
    const answer = await this.run(key, { password, hash, cost: this.cost }, requester, name.length + password.length)
    return answer === true && isKnownUser
  }

  /**
   * Waits for the job with this key, and queues it if it is new. `characters` is the total length of the call's name
   * and password, from which its memory is estimated.
   */
  private async run(
    key: string,
    task: PasswordTask,
    requester: Requester,
    characters: number,
  ): Promise<PasswordAnswer> {
    if (this.isClosed) throw new PasswordsClosed()

    return new Promise((resolve, reject) => {
      let job = this.jobs.get(key)
      if (job === undefined) {
        job = { key, task, waiters: new Set() }
        this.jobs.set(key, job)
        this.queue.add(job)
      }

      // A character takes up to two bytes.
      const bytes = callBytes + 2 * characters
      job.waiters.add({ requester, bytes, resolve, reject })
      this.waitingBytes += bytes
      this.dispatch()
    })
  }

  /** Rejects the job's cancelled calls. If none is left and no thread has taken the job yet, the job is dropped too. */
  private dropCancelled(job: Job): void {
    for (const waiter of job.waiters) {
      if (!waiter.requester.cancelled) continue
      job.waiters.delete(waiter)
      this.waitingBytes -= waiter.bytes
      waiter.reject(new Error('the call was cancelled'))
    }

    if (job.waiters.size > 0) return
    const wasQueued = this.queue.delete(job)
    if (wasQueued) this.jobs.delete(job.key)
  }

  /** Hands queued jobs to threads, oldest first. */
  private dispatch(): void {
    for (const job of this.queue) {
      if (!this.threads.canTakeJob) return

      this.dropCancelled(job)
      if (job.waiters.size === 0) continue

      this.queue.delete(job)
      try {
        this.threads.run(job)
      } catch (error) {
        this.finish(job, asError(error))
      }
    }
  }

  /** Gives the result to every call that waits for the job. */
  private finish(job: Job, result: PasswordAnswer | Error): void {
    this.jobs.delete(job.key)
    for (const { bytes, resolve, reject } of job.waiters) {
      this.waitingBytes -= bytes
      if (isError(result)) reject(result)
      else resolve(result)
    }
  }

  /** Rejects all waiting and later calls with `PasswordsClosed`. */
  async close(): Promise<void> {
    this.isClosed = true
    this.queue.clear()
    for (const job of this.jobs.values()) this.finish(job, new PasswordsClosed())
    await this.threads.close()
  }
}
