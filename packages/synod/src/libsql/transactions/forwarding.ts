import { present, type NodeId } from '../../core/index.ts'
import type { CallIdentity, MachineState, Outcome } from '../../machine/index.ts'
import type { LocalMember } from '../../replicate/base/local-member.ts'
import { encodeForwardingMessage, version, type Bundle, type CallNumber } from './forwarding-messages.ts'
import { isLeadersOutcome, type TransactionJob } from './job.ts'

interface ForwardingParts {
  readonly member: Pick<LocalMember, 'self' | 'status' | 'now' | 'electionTimeout' | 'sendToPeer'>
  readonly machine: Pick<MachineState, 'sessions' | 'writeLock' | 'isNew'>
  /** Whether the member has caught up, and reaches a quorum. */
  readonly isReady: () => boolean
  /** Puts jobs back, ahead of the waiting ones. */
  readonly requeue: (jobs: readonly TransactionJob[]) => void
}

/** A bundle that the leader has got: either consecutive ordered jobs, or one other job. */
interface SentBundle {
  /** Those that have no outcome yet, in their order. There is at least one. */
  readonly jobs: TransactionJob[]
  readonly isOrdered: boolean
  readonly leader: NodeId
  readonly term: number
  /** When the leader was last seen to work on it. */
  progressAt: number
}

const bundleLengthMax = 2 ** 20
/** Further jobs wait, so their groups grow. */
const bundlesMax = 32

/**
 * Gives this member's portable writes to the leader while other members write too. Otherwise the members would have to
 * pass the write lock around, which takes about two round trips each time.
 */
export class Forwarding {
  private readonly parts: ForwardingParts
  /** The bundles under way, oldest first. At most one of them is ordered. */
  private readonly bundles = new Set<SentBundle>()
  /** The jobs that a leader has ever got, in their order. It may run them even after they were taken back. */
  private readonly undecided = new Set<TransactionJob>()
  private othersWroteAt = -Infinity
  /** The jobs that the leader has returned, or has had for too long. */
  private readonly local = new WeakSet<TransactionJob>()

  constructor(parts: ForwardingParts) {
    this.parts = parts
  }

  get isIdle(): boolean {
    return this.bundles.size === 0
  }

  /** Whether the leader has ordered jobs. The later ones must then wait. */
  get hasOrderedJobs(): boolean {
    for (const { isOrdered } of this.bundles) if (isOrdered) return true
    return false
  }

  get hasRoom(): boolean {
    return this.bundles.size < bundlesMax
  }

  /** When `review` must be called at the latest. */
  get deadline(): number {
    let progressAt = Infinity
    for (const bundle of this.bundles) progressAt = Math.min(progressAt, bundle.progressAt)
    return progressAt + this.parts.member.electionTimeout
  }

  /** Whether there is a leader to forward to, and other members write too. */
  get isWorthwhile(): boolean {
    const { member, machine, isReady } = this.parts
    const { leader } = member.status
    if (leader === undefined || leader === member.self) return false

    const hasRivals =
      machine.writeLock.holder !== undefined || member.now() - this.othersWroteAt < member.electionTimeout
    return hasRivals && isReady()
  }

  canForward(job: TransactionJob): boolean {
    return job.portable !== undefined && !this.local.has(job) && this.parts.machine.isNew(job.call)
  }

  /**
   * Sends the first of these jobs, and the next ones for as long as they fit into one bundle, and no read holds them back.
   * They must be consecutive ordered jobs, or one other job.
   */
  send(candidates: readonly TransactionJob[], isHeldBack: (job: TransactionJob) => boolean): void {
    const { member } = this.parts
    const { leader, term } = member.status
    if (leader === undefined) return

    const numberOf = numbering()
    const jobs: TransactionJob[] = []
    const writes: Bundle['writes'][number][] = []
    let length = 0

    for (const job of candidates) {
      const { portable } = job
      if (portable === undefined || length >= bundleLengthMax || isHeldBack(job)) break

      const description = JSON.stringify(portable.describe(numberOf, job.mayBeSlow))
      writes.push({ call: job.call, description })
      length += description.length

      // From now on, the reads behind this job no longer hold back the next one.
      job.forwarded()
      jobs.push(job)
      this.undecided.add(job)
    }

    const [first] = jobs
    if (first === undefined) return

    const bundle = { jobs, isOrdered: first.isOrdered, leader, term, progressAt: member.now() }
    this.bundles.add(bundle)

    const isSent = member.sendToPeer(leader, encodeForwardingMessage({ type: 'bundle', version, writes }))
    if (!isSent) this.runHere(bundle, 0)
  }

  /** Called directly after any member's run was applied, before the next operation. */
  concluded(call: CallIdentity, outcome: Outcome | undefined): void {
    const { member, machine } = this.parts
    const job = this.undecidedJobOf(call)

    if (job === undefined) {
      const isOwnCall = machine.sessions.owners.get(call.session)?.member === member.self
      if (!isOwnCall) this.othersWroteAt = member.now()
      return
    }

    const bundle = [...this.bundles].find(({ jobs }) => jobs[0] === job)
    if (bundle !== undefined) {
      bundle.jobs.shift()
      bundle.progressAt = member.now()
      if (bundle.jobs.length === 0) this.bundles.delete(bundle)
      job.reportAtOnce(outcome)
    } else if (isLeadersOutcome(outcome)) {
      // The job was taken back, but the reads behind it must run now, because the next run may be a later write's.
      job.reportAtOnce(outcome)
    }
  }

  /** Of the ordered jobs, only the oldest counts, because the later ones must get their outcomes after it. */
  private undecidedJobOf(call: CallNumber): TransactionJob | undefined {
    let hasOlderOrderedJob = false

    for (const job of this.undecided) {
      if (job.phase === 'ended') this.undecided.delete(job)
      else if (isSameCall(job.call, call)) return job.isOrdered && hasOlderOrderedJob ? undefined : job
      else hasOlderOrderedJob ||= job.isOrdered
    }
    return undefined
  }

  returned(call: CallNumber): void {
    for (const bundle of this.bundles) {
      const position = bundle.jobs.findIndex((job) => isSameCall(job.call, call))
      if (position >= 0) this.runHere(bundle, position)
    }
  }

  /** Takes jobs back if the leader may have lost them. It may still run them, but at most one attempt is applied. */
  review(now: number): void {
    const { member, machine } = this.parts
    const { leader, term } = member.status

    // Each goes to the front of the queue, so the oldest comes last.
    for (const bundle of [...this.bundles].toReversed()) {
      const hasNewLeader = leader !== bundle.leader || term !== bundle.term

      // A snapshot may have brought the outcome.
      const isDecided = !machine.isNew(present(bundle.jobs[0], 'a bundle has a job').call)

      if (hasNewLeader || isDecided) this.takeBack(bundle, 0)
      else if (now >= bundle.progressAt + member.electionTimeout) this.runHere(bundle, 0)
    }
  }

  private runHere(bundle: SentBundle, position: number): void {
    const job = bundle.jobs[position]
    if (job !== undefined) this.local.add(job)
    this.takeBack(bundle, position)
  }

  private takeBack(bundle: SentBundle, position: number): void {
    const jobs = bundle.jobs.splice(position)
    if (position === 0) this.bundles.delete(bundle)

    for (const job of jobs) job.phase = 'waiting'
    this.parts.requeue(jobs)
  }
}

/** Returns a function that gives each object a number of its own, from 0 on. */
function numbering(): (object: object) => number {
  const numbers = new Map<object, number>()

  return (object) => {
    const number = numbers.get(object) ?? numbers.size
    numbers.set(object, number)
    return number
  }
}

function isSameCall(a: CallNumber, b: CallNumber): boolean {
  return a.session === b.session && a.sequence === b.sequence
}
