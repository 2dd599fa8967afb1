import { Queue, type NodeId } from '../../core/index.ts'
import type { CallIdentity, MachineState, Outcome } from '../../machine/index.ts'
import type { LocalMember } from '../base/local-member.ts'
import { encodeForwardingMessage, type Bundle, type CallNumber } from './forwarding-messages.ts'
import { isLeadersOutcome, type TransactionJob } from './job.ts'

interface ForwardingParts {
  readonly member: Pick<LocalMember, 'self' | 'status' | 'now' | 'electionTimeout' | 'sendToPeer'>
  readonly machine: Pick<MachineState, 'sessions' | 'writeLock' | 'isNew'>
  /** Whether the member has caught up, and reaches a quorum. */
  readonly isReady: () => boolean
  /** Puts jobs back, ahead of the waiting ones. */
  readonly requeue: (jobs: readonly TransactionJob[]) => void
}

const bundleMax = { jobs: 256, length: 2 ** 20 }
/** A job that this many leaders have had runs on its own member. */
const forwardingsMax = 2

/**
 * Gives this member's portable writes to the leader while other members write too. Otherwise the members would have to
 * pass the write lock around, which takes about two round trips each time. One bundle is under way at a time.
 */
export class Forwarding {
  private readonly parts: ForwardingParts
  /** The jobs of the bundle that have no outcome yet, in their order. */
  private jobs: TransactionJob[] = []
  /** The jobs that a leader has ever got, in their order. It may run them even after they were taken back. */
  private readonly undecided = new Queue<TransactionJob>()
  private leader: NodeId | undefined
  private term = 0
  /** When the leader was last seen to work on the bundle. */
  private progressAt = 0
  private othersWroteAt = -Infinity
  /** The jobs that the leader has returned, or has had for too long. */
  private readonly local = new WeakSet<TransactionJob>()

  constructor(parts: ForwardingParts) {
    this.parts = parts
  }

  get isIdle(): boolean {
    return this.jobs.length === 0
  }

  /** When `review` must be called at the latest. */
  get deadline(): number {
    return this.isIdle ? Infinity : this.progressAt + this.parts.member.electionTimeout
  }

  /** Whether the leader should run these jobs. If some need the write lock anyway, the others may as well use it too. */
  suits(waiting: Iterable<TransactionJob>): boolean {
    const { member, machine, isReady } = this.parts
    const { leader } = member.status
    if (leader === undefined || leader === member.self) return false

    const hasRivals =
      machine.writeLock.holder !== undefined || member.now() - this.othersWroteAt < member.electionTimeout
    if (!hasRivals || !isReady()) return false

    let count = 0
    for (const job of waiting) {
      if (job.phase === 'waiting' && !this.canForward(job)) return false
      if (++count === bundleMax.jobs) break
    }
    return count > 0
  }

  private canForward(job: TransactionJob): boolean {
    return job.portable !== undefined && job.forwardings < forwardingsMax && !this.local.has(job)
  }

  /** Sends the jobs that `peek` returns, for as long as they fit into one bundle. `take` removes each from its queue. */
  send(peek: () => TransactionJob | undefined, take: () => void): void {
    const { member } = this.parts
    const first = peek()?.portable
    const { leader, term } = member.status
    if (first === undefined || leader === undefined) return

    const writes: Bundle['writes'][number][] = []
    for (let length = 0; length < bundleMax.length && writes.length < bundleMax.jobs;) {
      const job = peek()
      const portable = job !== undefined && this.canForward(job) ? job.portable : undefined
      if (job === undefined || portable === undefined || portable.key !== first.key) break

      const description = JSON.stringify(portable.describeWrite())
      writes.push({ call: job.call, description })
      length += description.length

      take()
      this.jobs.push(job)
      if (job.forwardings === 0) this.undecided.push(job)
      job.forwarded()
    }

    this.leader = leader
    this.term = term
    this.progressAt = member.now()

    const connection = JSON.stringify(first.describeConnection())
    const isSent = member.sendToPeer(leader, encodeForwardingMessage({ type: 'bundle', connection, writes }))
    if (!isSent) this.runHere(0)
  }

  /** Called directly after any member's run was applied, before the next operation. */
  concluded(call: CallIdentity, outcome: Outcome | undefined): void {
    const { member, machine } = this.parts
    const job = this.oldestUndecided()

    if (job === undefined || !isSameCall(job.call, call)) {
      const isOwnCall = machine.sessions.owners.get(call.session)?.member === member.self
      if (!isOwnCall) this.othersWroteAt = member.now()
    } else if (job === this.jobs[0]) {
      this.jobs.shift()
      this.progressAt = member.now()
      job.reportAtOnce(outcome)
    } else if (isLeadersOutcome(outcome)) {
      // The job was taken back, but the reads behind it must run now, because the next run may be a later write's.
      job.reportAtOnce(outcome)
    }
  }

  private oldestUndecided(): TransactionJob | undefined {
    while (this.undecided.first?.phase === 'ended') this.undecided.shift()
    return this.undecided.first
  }

  returned(call: CallNumber): void {
    const position = this.jobs.findIndex((job) => isSameCall(job.call, call))
    if (position >= 0) this.runHere(position)
  }

  /** Takes the jobs back if the leader may have lost them. It may still run them, but at most one attempt is applied. */
  review(now: number): void {
    const { member, machine } = this.parts
    const { leader, term } = member.status
    const [first] = this.jobs
    if (first === undefined) return

    // A snapshot may have brought the outcome.
    const hasNewLeader = leader !== this.leader || term !== this.term
    if (hasNewLeader || !machine.isNew(first.call)) this.takeBack(0)
    else if (now >= this.deadline) this.runHere(0)
  }

  private runHere(position: number): void {
    const job = this.jobs[position]
    if (job !== undefined) this.local.add(job)
    this.takeBack(position)
  }

  private takeBack(position: number): void {
    const jobs = this.jobs.splice(position)
    for (const job of jobs) job.phase = 'waiting'
    this.parts.requeue(jobs)
  }
}

function isSameCall(a: CallNumber, b: CallNumber): boolean {
  return a.session === b.session && a.sequence === b.sequence
}
