import type { WaitMeter } from '../../../platform/wait-meter.ts'
import type { DatabaseFile } from '../file/database-file.ts'
import type { IndexHeader } from '../file/wal-index.ts'
import { isFit, newReader } from '../sql/readers.ts'
import type { SqlConnection } from '../sql/sql-connection.ts'
import type { View } from '../views.ts'
import { ReadQueue } from './read-queue.ts'
import type { SqlThread } from './sql-thread.ts'
import type { Threads } from './threads.ts'

/** This many threads start as soon as queries have to wait. More start only if all are busy with slow ones. */
const usualThreads = 2
/** A thread that is not needed for this many calls of `review`, about half a minute, ends unless it is the last. */
const idleReviewsMax = 600

/** A thread that runs queries. Its read transaction stays open, because the next query often wants the same commit. */
export class ReadThread {
  readonly thread: SqlThread
  idleReviews = 0
  /** When it was last lent to a query. */
  lentAt = 0
  /** Whether that query's session may only read. */
  isLentReadOnly = false
  private readonly file: DatabaseFile
  private reader: SqlConnection | undefined
  /** The commit that the open read transaction sees. */
  private header: IndexHeader | undefined

  constructor(thread: SqlThread, file: DatabaseFile) {
    this.thread = thread
    this.file = file
  }

  /** Returns a connection that sees this commit, or undefined if the file cannot show it at the moment. */
  at(header: IndexHeader, view: View, isWriting: boolean): SqlConnection | undefined {
    if (this.reader !== undefined && !isFit(this.reader, view.settings, view.schemaId)) this.reader.close()
    if (this.reader?.db.isOpen !== true) this.reader = newReader(this.file.connectOn(this.thread, { readOnly: true }))
    const { reader } = this

    if (reader.hasForeignKeys !== view.hasForeignKeys) this.endRead()
    reader.useForeignKeys(view.hasForeignKeys)
    if (this.header === header && reader.db.isTransaction) return reader

    // The member blocks for each request, so there is only one.
    let dataVersion: bigint | undefined
    const restart = (): void => void (dataVersion = reader.restartRead())
    if (!this.file.beginRead(reader.db, header, isWriting, restart)) return undefined

    this.header = header
    if (reader.tryAdvanceTo(header, dataVersion)) return reader

    reader.close()
    return this.at(header, view, isWriting)
  }

  /** Whether a query is running here, on the member's current files. */
  get isReading(): boolean {
    return this.thread.statement !== undefined && this.reader?.db.isOpen === true
  }

  endRead(): void {
    if (!this.isReading) this.reader?.endRead()
  }

  stop(): void {
    this.reader?.close()
    this.thread.stop()
  }
}

/** Lends threads to queries. Read-only sessions have a queue of their own, so that they cannot crowd out the others. */
export class ReadPool {
  private readonly threads: Threads
  private readonly file: DatabaseFile
  /** The one that was used last is at the end. */
  private idle: ReadThread[] = []
  private readonly busy = new Set<ReadThread>()
  private starting = 0
  private readonly usualQueue: ReadQueue<ReadThread>
  private readonly readOnlyQueue: ReadQueue<ReadThread>
  /** Whether queries have waited since the last `review`, and none of them has got a thread. */
  private isStalled = false

  constructor(threads: Threads, file: DatabaseFile, meter: WaitMeter | undefined) {
    this.threads = threads
    this.file = file
    this.usualQueue = new ReadQueue(meter)
    this.readOnlyQueue = new ReadQueue(meter)
  }

  /**
   * Resolves with undefined if the view has ended, or if there is no thread, and none can start. Otherwise `giveBack`
   * must follow.
   */
  take(view: View): Promise<ReadThread | undefined> {
    return new Promise((resolve) => {
      this.queueOf(view).add(view, resolve)
      this.serve()

      const isNeeded = this.usualQueue.length + this.readOnlyQueue.length > this.starting
      if (isNeeded && this.size < usualThreads) void this.grow()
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

    // They get half of the threads at most. Here one counts for as long as its statement runs.
    if (readOnlyThreads >= Math.floor(this.threads.queryThreadsMax / 2)) return usualQueue

    const hasFewer = readOnlyThreads < this.busy.size - readOnlyThreads
    return hasFewer || usualQueue === undefined ? this.readOnlyQueue : usualQueue
  }

  giveBack(lent: ReadThread): void {
    this.busy.delete(lent)
    if (lent.thread.isAlive) this.idle.push(lent)
    this.serve()
  }

  private get size(): number {
    const inTime = [...this.busy].filter(({ thread }) => !this.threads.isOverdue(thread))
    return this.idle.length + inTime.length + this.starting
  }

  private serve(): void {
    for (let queue = this.dueQueue; queue !== undefined; queue = this.dueQueue) {
      const lent = this.idle.pop()
      if (lent?.thread.isAlive === false) continue

      const isHopeless = !this.threads.canStart && this.size === 0
      if (lent === undefined && !isHopeless) return

      if (lent !== undefined) {
        lent.idleReviews = 0
        lent.lentAt = performance.now()
        lent.isLentReadOnly = queue === this.readOnlyQueue
        this.busy.add(lent)
      }
      this.isStalled = false
      queue.serveFirst(lent)
    }
  }

  private async grow(): Promise<void> {
    this.starting++
    const thread = await this.threads.start()
    this.starting--

    if (thread !== undefined) this.idle.push(new ReadThread(thread, this.file))
    this.serve()
  }

  /** Call it periodically. It starts and stops threads. */
  review(): void {
    if (this.isStalled && this.starting === 0 && this.size < this.threads.queryThreadsMax) void this.grow()
    this.isStalled = this.dueQueue !== undefined

    for (const unused of this.idle) unused.idleReviews++
    const [oldest, ...others] = this.idle
    if (oldest === undefined || others.length === 0 || oldest.idleReviews < idleReviewsMax) return

    oldest.stop()
    this.idle = others
  }

  /** When the oldest query began that is running on the member's current files. Undefined if there is none. */
  get readingSince(): number | undefined {
    return [...this.busy].find(({ isReading }) => isReading)?.lentAt
  }

  /** Ends the read transactions of the threads on which no query is running. */
  endReads(): void {
    for (const unused of [...this.idle, ...this.busy]) unused.endRead()
  }
}
