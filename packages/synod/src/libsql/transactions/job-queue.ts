import { Queue } from '../../core/index.ts'
import { InteractiveJob } from './interactive-job.ts'
import type { TransactionJob } from './job.ts'

interface Entry {
  readonly job: TransactionJob
  /** The value of `arrivals` once the job had joined the queue. */
  readonly arrival: number
  /** The value of `arrivals` when `reorderAfterTimeLimit` first found it here. */
  reorderedAt?: number
}

/**
 * The jobs that wait for their turn. They leave in the order of their arrival, unless one of the methods below changes
 * that. None of them lets an ordered job pass another.
 *
 * A job that ends while it waits stays here until it is the first.
 */
export class JobQueue {
  /** How many jobs have ever joined the queue. */
  arrivals = 0
  /** The `arrival` of the job that `shift` has last taken from a lane. */
  private servedArrival = 0
  /** The jobs that have come back, and the single writes that have passed the transactions. These leave first. */
  private front = new Queue<TransactionJob>()
  /** Each of the other jobs is in one of these three lanes. */
  private readonly lanes = {
    ordered: new Queue<Entry>(),
    unorderedWrites: new Queue<Entry>(),
    unorderedTransactions: new Queue<Entry>(),
  }

  get length(): number {
    const { ordered, unorderedWrites, unorderedTransactions } = this.lanes
    return this.front.length + ordered.length + unorderedWrites.length + unorderedTransactions.length
  }

  get first(): TransactionJob | undefined {
    return this.front.first ?? this.oldestLane.first?.job
  }

  /** When the first job has arrived, as a value of `arrivals`. It is 0 for a job that was moved to the front. */
  get firstArrival(): number {
    return this.front.length > 0 ? 0 : arrivalIn(this.oldestLane)
  }

  private get oldestLane(): Queue<Entry> {
    const { ordered, unorderedWrites, unorderedTransactions } = this.lanes
    return olderOf(ordered, olderOf(unorderedWrites, unorderedTransactions))
  }

  push(job: TransactionJob): void {
    const { ordered, unorderedWrites, unorderedTransactions } = this.lanes
    const unorderedLane = job instanceof InteractiveJob ? unorderedTransactions : unorderedWrites
    const lane = job.isOrdered ? ordered : unorderedLane

    lane.push({ job, arrival: ++this.arrivals })
  }

  shift(): void {
    if (this.front.length > 0) this.front.shift()
    else this.servedArrival = this.oldestLane.shift()?.arrival ?? 0
  }

  /** Puts these jobs ahead of all others. One that could not be sent to the leader is still here, and only moves. */
  putFirst(jobs: readonly TransactionJob[]): void {
    const moving = new Set(jobs)
    this.remove((job) => moving.has(job))
    this.front = queueOf([...moving, ...this.front])
  }

  /** Moves the single writes ahead of the transactions. The ordered ones move only up to the first that may not. */
  letWritesPass(mayPass: (job: TransactionJob) => boolean): void {
    const { ordered, unorderedWrites } = this.lanes
    const advance = (lane: Queue<Entry>): void => {
      for (let job = lane.first?.job; job !== undefined; job = lane.first?.job) {
        if (job instanceof InteractiveJob || !mayPass(job)) return
        this.front.push(job)
        lane.shift()
      }
    }

    advance(ordered)
    advance(unorderedWrites)
  }

  /**
   * Called when a transaction has reached its time limit. If its client is lost, so are its other transactions that wait.
   * Those of the other clients are likely to be newer, so the unordered ones then leave newest first.
   */
  reorderAfterTimeLimit(): void {
    const { lanes } = this
    const oldestFirst = [...lanes.unorderedTransactions].toSorted((a, b) => a.arrival - b.arrival)

    // A lost client adds no transaction. One that is only slow keeps doing so, and would starve the older ones.
    const isClientAlive = oldestFirst.some(({ reorderedAt = Infinity }) => reorderedAt < this.servedArrival)
    lanes.unorderedTransactions = queueOf(isClientAlive ? oldestFirst : oldestFirst.toReversed())

    for (const entry of oldestFirst) entry.reorderedAt ??= this.arrivals
  }

  /** An iteration that has begun may still yield the removed jobs. */
  remove(isRemoved: (job: TransactionJob) => boolean): void {
    const { lanes } = this
    const restOf = (lane: Queue<Entry>): Queue<Entry> => queueOf([...lane].filter(({ job }) => !isRemoved(job)))

    this.front = queueOf([...this.front].filter((job) => !isRemoved(job)))
    lanes.ordered = restOf(lanes.ordered)
    lanes.unorderedWrites = restOf(lanes.unorderedWrites)
    lanes.unorderedTransactions = restOf(lanes.unorderedTransactions)
  }

  /** Yields the jobs at the front, and then those of each lane. So the ordered jobs come in their order. */
  *[Symbol.iterator](): Generator<TransactionJob> {
    yield* this.front
    for (const lane of Object.values(this.lanes)) for (const { job } of lane) yield job
  }

  /** Yields the waiting jobs of one kind, in their order. It looks at no more than `count` jobs. */
  *foremost(lane: 'ordered' | 'unorderedWrites', count: number): Generator<TransactionJob> {
    const isOrdered = lane === 'ordered'

    let left = count
    for (const job of this.front) {
      if (left-- === 0) return
      if (job.phase === 'waiting' && job.isOrdered === isOrdered) yield job
    }
    for (const { job } of this.lanes[lane]) {
      if (left-- === 0) return
      if (job.phase === 'waiting') yield job
    }
  }
}

function arrivalIn(lane: Queue<Entry>): number {
  return lane.first?.arrival ?? Infinity
}

function olderOf(a: Queue<Entry>, b: Queue<Entry>): Queue<Entry> {
  return arrivalIn(a) < arrivalIn(b) ? a : b
}

function queueOf<Item>(items: readonly Item[]): Queue<Item> {
  const queue = new Queue<Item>()
  for (const item of items) queue.push(item)
  return queue
}
