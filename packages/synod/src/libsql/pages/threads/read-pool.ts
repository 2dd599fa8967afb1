import type { WaitMeter } from '../../../platform/wait-meter.ts'
import { Reader } from '../sql/reader.ts'
import type { View } from '../views.ts'
import { ReadQueue } from './read-queue.ts'
import type { SqlThread } from './sql-thread.ts'
import type { Threads } from './threads.ts'

/** This many threads start as soon as queries have to wait. More start only if all are busy with slow ones. */
const usualThreads = 2
/** A thread that is not needed for this many calls of `review`, about half a minute, ends unless it is the last. */
const idleReviewsMax = 600

/** A thread that runs queries. */
interface ReadThread {
  readonly thread: SqlThread
  readonly reader: Reader
  idleReviews: number
  /** Whether the session of the query to which it was last lent may only read. */
  isLentReadOnly: boolean
}

/** Lends threads to queries. Read-only sessions have a queue of their own, so that they cannot crowd out the others. */
export class ReadPool {
  private readonly threads: Threads
  /** The one that was used last is at the end. */
  private idle: ReadThread[] = []
  private readonly busy = new Set<ReadThread>()
  private starting = 0
  private readonly usualQueue: ReadQueue<ReadThread>
  private readonly readOnlyQueue: ReadQueue<ReadThread>
  /** Whether queries have waited since the last `review`, and none of them has got a thread. */
  private isStalled = false

  constructor(threads: Threads, meter: WaitMeter | undefined) {
    this.threads = threads
    this.usualQueue = new ReadQueue(meter)
    this.readOnlyQueue = new ReadQueue(meter)
  }

  get hasThreads(): boolean {
    return this.threads.canStart || this.size > 0
  }

  /**
   * Resolves with undefined if the view has ended, or if there is no thread, and none can start. Otherwise `giveBack`
   * must follow.
   */
  take(view: View): Promise<ReadThread | undefined> {
    return new Promise((resolve) => {
      this.queueOf(view).add(view, resolve)
      this.serve()
    })
  }

  /** Called when a view has ended. Its query stops waiting. */
  withdraw(view: View): void {
    this.queueOf(view).withdraw(view)
  }

  private queueOf({ session }: View): ReadQueue<ReadThread> {
    return session.isReadOnly ? this.readOnlyQueue : this.usualQueue
  }

  /** The queue whose turn it is, which is the one that has fewer threads. Undefined if no query may have a thread. */
  private get dueQueue(): ReadQueue<ReadThread> | undefined {
    const usualQueue = this.usualQueue.length > 0 ? this.usualQueue : undefined
    if (this.readOnlyQueue.length === 0) return usualQueue

    const readOnlyThreads = [...this.busy].filter(({ isLentReadOnly }) => isLentReadOnly).length

    // They get half of the threads at most.
    if (readOnlyThreads >= Math.floor(this.threads.queryThreadsMax / 2)) return usualQueue

    const hasFewer = readOnlyThreads < this.busy.size - readOnlyThreads
    return hasFewer || usualQueue === undefined ? this.readOnlyQueue : usualQueue
  }

  giveBack(lent: ReadThread): void {
    this.busy.delete(lent)
    if (lent.thread.isBloated) lent.thread.stop()
    if (lent.thread.isAlive) this.idle.push(lent)
    this.serve()
  }

  private get size(): number {
    return this.idle.length + this.busy.size + this.starting
  }

  private serve(): void {
    for (let queue = this.dueQueue; queue !== undefined; queue = this.dueQueue) {
      const lent = this.idle.pop()
      if (lent?.thread.isAlive === false) continue

      const isHopeless = !this.threads.canStart && this.size === 0
      if (lent === undefined && !isHopeless) return this.growIfFew()

      if (lent !== undefined) {
        lent.idleReviews = 0
        lent.isLentReadOnly = queue === this.readOnlyQueue
        this.busy.add(lent)
      }
      this.isStalled = false
      queue.serveFirst(lent)
    }
  }

  private growIfFew(): void {
    const isNeeded = this.usualQueue.length + this.readOnlyQueue.length > this.starting
    if (isNeeded && this.size < usualThreads && this.threads.canStart) void this.grow()
  }

  private async grow(): Promise<void> {
    this.starting++
    const thread = await this.threads.start()
    this.starting--

    if (thread !== undefined)
      this.idle.push({ thread, reader: new Reader(thread), idleReviews: 0, isLentReadOnly: false })
    this.serve()
  }

  /** Call it periodically. It starts and stops threads. */
  review(): void {
    if (this.isStalled && this.starting === 0 && this.size < this.threads.queryThreadsMax) void this.grow()
    this.isStalled = this.dueQueue !== undefined

    for (const unused of this.idle) unused.idleReviews++
    const [oldest, ...others] = this.idle
    if (oldest === undefined || others.length === 0 || oldest.idleReviews < idleReviewsMax) return

    oldest.thread.stop()
    this.idle = others
  }
}
