import { membersOf } from '../../core/index.ts'
import type { LockTicket, MachineState } from '../../machine/index.ts'
import type { LocalMember } from '../../replicate/base/local-member.ts'
import { InteractiveJob } from './interactive-job.ts'
import type { JobQueue } from './job-queue.ts'
import type { OwnLock } from './own-lock.ts'

interface TurnsParts {
  readonly member: Pick<LocalMember, 'now' | 'status'>
  readonly machine: Pick<MachineState, 'writeLock'>
  readonly lock: Pick<OwnLock, 'isWanted' | 'commitMs'>
  readonly waiting: Pick<JobQueue, 'arrivals' | 'first' | 'firstArrival'>
  /** How long a transaction may be open while another writer waits. */
  readonly transactionLimit: number
}

interface Turn {
  /** The queue's `arrivals` when the member got the lock. */
  readonly lastArrival: number
  /** When the turn has lasted long enough for the other members' writes. */
  readonly end: number
  readonly isOnlyForWrites: boolean
  hasBegunTransaction: boolean
}

/** Passing the lock takes about one commit. A turn may last for this many, so that passing it costs a small share. */
const commitsPerTurn = 10

/** A _turn_ is the time for which a member holds the write lock under one ticket. This decides which jobs it serves. */
export class LockTurns {
  private readonly parts: TurnsParts
  /** Undefined unless this member holds the lock. */
  private own: Turn | undefined
  /** The turn of whichever member holds the lock. */
  private seen: { readonly ticket: LockTicket; readonly since: number } | undefined
  /** Whether a long turn has ended while this member waited, and it has had no turn since. */
  private followsLongTurn = false
  /** How many of its latest turns were only for single writes. */
  private turnsOnlyForWrites = 0

  constructor(parts: TurnsParts) {
    this.parts = parts
  }

  get hasBegun(): boolean {
    return this.own !== undefined
  }

  /** A transaction that reaches its limit makes a turn this long, even for a member that learns of it late. */
  private get longTurnMs(): number {
    return this.parts.transactionLimit / 2
  }

  /** Must be called whenever the lock may have another holder, even while this member has no jobs. */
  watchHolder(): void {
    const { member, machine, lock } = this.parts
    const { holder } = machine.writeLock
    const { seen } = this
    if (holder?.id === seen?.ticket.id && holder?.member === seen?.ticket.member) return

    const now = member.now()
    const wasLong = seen !== undefined && now - seen.since >= this.longTurnMs
    this.followsLongTurn = lock.isWanted && (this.followsLongTurn || wasLong)
    this.seen = holder && { ticket: holder, since: now }
  }

  begin(): void {
    const { member, lock, waiting } = this.parts

    // A lost client may have a transaction waiting on every member, so all single writes go ahead of the next one. Each
    // member's long turn causes one such round. Beyond that, slow single writes would starve the transactions.
    const memberCount = membersOf(member.status.membership).length
    const isOnlyForWrites = this.followsLongTurn && this.turnsOnlyForWrites < memberCount
    this.turnsOnlyForWrites = isOnlyForWrites ? this.turnsOnlyForWrites + 1 : 0
    this.followsLongTurn = false

    const end = member.now() + Math.min(commitsPerTurn * lock.commitMs, this.longTurnMs)
    this.own = { lastArrival: waiting.arrivals, end, isOnlyForWrites, hasBegunTransaction: false }
  }

  end(): void {
    this.own = undefined
  }

  noteTransaction(): void {
    if (this.own !== undefined) this.own.hasBegunTransaction = true
  }

  /** Whether the first waiting job may begin in this turn, although other members wait for the lock. */
  get includesFirstJob(): boolean {
    const { own } = this
    const { member, waiting } = this.parts
    const job = waiting.first
    if (own === undefined || job === undefined) return false

    // A job that must repeat its work does so first, because the next holder would change what it has read.
    if (job.hasBegun) return true

    if (waiting.firstArrival > own.lastArrival) return false
    if (!(job instanceof InteractiveJob)) return true
    return !own.isOnlyForWrites && (!own.hasBegunTransaction || member.now() < own.end)
  }
}
