import { Queue } from '../../core/index.ts'
import type { AttemptChain } from './attempt-chain.ts'
import { settle, type Settlement, type TransactionJob } from './job.ts'

/** A read's place among this member's writes. Until it is released, it keeps the later ones from running. */
export interface Hold {
  /** The `order` of the last job before the read. */
  readonly after: number
  isReleased: boolean
  /** Whether the read's caller has its outcome. */
  isFinished: boolean
  /** What the read has given directly behind a write that is applied. Any newer state may have the later writes. */
  settlement: Settlement | undefined
}

interface WaitingRead {
  /** The job that the read follows. */
  job: TransactionJob
  readonly select: () => unknown
  readonly hold: Hold
  readonly resolve: (settlement: Settlement | undefined) => void
}

/**
 * Keeps reads in order with this member's writes, as on a local file, even if the program does not await its calls.
 *
 * A read follows the last write before it. If that write has yet to run, the read runs directly behind it in the
 * speculation, and gets its result with the write's commit. That is linearizable, because the run was made after the
 * read was called. If the leader makes that run, the read runs as soon as it is applied here. If the write has already
 * left the member, the read waits for it, and later writes wait for the read.
 */
export class ReadOrder {
  private readonly holds = new Queue<Hold>()
  private readonly waiting = new Set<WaitingRead>()
  private lastWrite: TransactionJob | undefined

  /** Called for each single write, and for each transaction whose commit is asked for. No read follows an `unordered` one. */
  noteWrite(job: TransactionJob): void {
    if (job.order > (this.lastWrite?.order ?? 0)) this.lastWrite = job
  }

  /** The write that a new read must follow, if any. */
  get earlierWrite(): TransactionJob | undefined {
    if (this.lastWrite?.phase === 'ended') this.lastWrite = undefined
    return this.lastWrite
  }

  /** Holds back the writes and transactions after the job with this order, until the hold is released. */
  hold(after: number): Hold {
    this.dropReleased()

    const hold = { after, isReleased: false, isFinished: false, settlement: undefined }
    this.holds.push(hold)
    return hold
  }

  /** Whether a read that was called before the job has yet to run. */
  holdsBack({ order }: TransactionJob): boolean {
    this.dropReleased()
    return (this.holds.first?.after ?? Infinity) < order
  }

  private dropReleased(): void {
    while (this.holds.first?.isReleased === true) this.holds.shift()
  }

  /** Resolves with what `select` has given behind the job, or with undefined if the read must now run by itself. */
  follow(job: TransactionJob, select: () => unknown, hold: Hold): Promise<Settlement | undefined> {
    return new Promise((resolve) => {
      const read = { job, select, hold, resolve }
      this.waiting.add(read)
      this.attach(read, job, () => (hold.isReleased = true))
    })
  }

  /** Calls `release` once the later writes can no longer get ahead of the read. */
  private attach(read: WaitingRead, job: TransactionJob, release?: () => void): void {
    const { hold } = read
    const hasMissedAttempt = job.mayBeDecided
    read.job = job

    // What the read has given behind each attempt. It counts only if that attempt is the one that is applied. A read
    // that has overtaken the job needs these too, because the job may be applied before the read hears from a quorum.
    const settlements: Settlement[] = []
    job.listen({
      ran: (attempt) => {
        if (!hold.isFinished) settlements[attempt] = settle(read.select)

        const mayRunByItself = hasMissedAttempt && job.isInDoubt
        if (!mayRunByItself) release?.()
      },
      forwarded: () => release?.(),
      applied: (attempt) => {
        hold.settlement ??= settlements[attempt]
      },
      ended: (attempt) => {
        if (read.job === job) this.finish(read, attempt === undefined ? undefined : settlements[attempt])
      },
    })
  }

  private finish(read: WaitingRead, settlement: Settlement | undefined): void {
    this.waiting.delete(read)
    read.resolve(settlement)
  }

  get hasWaiting(): boolean {
    return this.waiting.size > 0
  }

  /**
   * Called while an open transaction keeps the waiting writes from running. A reader never waits for one, so the reads
   * overtake those writes. Each still follows the writes in flight that were called before it.
   */
  overtakeWaiting(inFlight: Pick<AttemptChain, 'newestOwnThrough'>): void {
    for (const read of this.waiting) {
      const { phase } = read.job
      if (phase === 'inFlight' || phase === 'ended') continue

      const earlierJob = inFlight.newestOwnThrough(read.hold.after)
      if (earlierJob === undefined) this.finish(read, undefined)
      else this.attach(read, earlierJob)
    }
  }

  /** Lets every read go on by itself. */
  overtakeAll(): void {
    for (const read of this.waiting) this.finish(read, undefined)
  }
}
