import { membersOf, type Logger, type Term } from '../../core/index.ts'
import type { LockTicket, MachineState } from '../../machine/index.ts'
import { retryMs, type Alarm } from '../base/alarm.ts'
import type { LocalMember } from '../base/local-member.ts'
import { nameOf } from '../base/names.ts'
import type { PeerFailures } from '../base/peer-failures.ts'
import type { Signals } from '../base/signals.ts'

interface LockWatchParts {
  readonly member: Pick<
    LocalMember,
    'self' | 'status' | 'now' | 'electionTimeout' | 'alarm' | 'enter' | 'submit' | 'linkTo' | 'sendNewsNow'
  >
  readonly machine: Pick<MachineState, 'writeLock' | 'stamp' | 'partsHandled'>
  readonly peerFailures: Pick<PeerFailures, 'processOf'>
  readonly signals: Signals
  readonly log: Logger
}

/** What the leader of a term has seen of one holder. */
interface Holding {
  readonly ticket: LockTicket
  readonly term: Term
  /** The state's stamp. */
  stamp: number
  partsHandled: number
  /** When either last changed, or nobody waited for the lock. */
  progressAt: number
  /** When the holder last responded. */
  aliveAt: number
  /** Whether its machine has accepted a connection since then. It stops doing that once too many are pending. */
  isBlocked: boolean
}

/** The time that a holder gets beyond its limit, to commit its run, in election timeouts. */
const commitAllowance = 3
/** For this share of an election timeout, a connection may be missing, for example while it is opened again. */
const absenceAllowance = 0.25
/** The most silence that a ticket allows while nothing shows that the holder's process exists. That takes about 10 s. */
const unexplainedSilenceMaxMs = 30_000

/** On the leader: takes the write lock from a member that is gone, or that lets others wait too long for its commit. */
export class LockWatch {
  private readonly parts: LockWatchParts
  private readonly alarm: Alarm
  private readonly newsAlarm: Alarm
  private holding: Holding | undefined
  private isRemoving = false
  /** The queue of which its holder was last told. */
  private toldQueue: readonly LockTicket[] = []

  constructor(parts: LockWatchParts) {
    this.parts = parts
    this.alarm = parts.member.alarm(() => this.review())
    this.newsAlarm = parts.member.alarm(() => parts.member.enter(() => this.tellHolder()))
  }

  start(): void {
    const { member, machine, signals } = this.parts

    signals.ticked.on(() => {
      const { queue } = machine.writeLock
      if (queue.length === 0 || !member.status.leading) return

      this.alarm.after(retryMs)
      if (queue !== this.toldQueue) this.newsAlarm.soon()
    })
  }

  /** The leader may put off telling a follower of commits. But the holder must know at once that it has the lock, or that others wait. */
  private tellHolder(): void {
    const { member, machine } = this.parts
    const { queue, holder } = machine.writeLock

    this.toldQueue = queue
    if (holder !== undefined && holder.member !== member.self) member.sendNewsNow(holder.member)
  }

  private review(): void {
    const { member, machine } = this.parts
    const { holder } = machine.writeLock
    if (holder === undefined || !member.status.leading) return

    const reason = this.reasonToRemove(this.holdingOf(holder))
    if (reason !== undefined && !this.isRemoving) void this.remove(holder, reason)
    this.alarm.after(retryMs)
  }

  /** A new leader begins to count anew, so the time without a leader is not held against the holder. */
  private holdingOf(ticket: LockTicket): Holding {
    const { member, machine } = this.parts
    const { term } = member.status
    if (this.holding?.ticket === ticket && this.holding.term === term) return this.holding

    const now = member.now()
    const { stamp, partsHandled } = machine
    this.holding = { ticket, term, stamp, partsHandled, progressAt: now, aliveAt: now, isBlocked: false }
    return this.holding
  }

  private reasonToRemove(holding: Holding): string | undefined {
    const { member, machine } = this.parts
    const { ticket } = holding
    const now = member.now()

    const hasCommitted = machine.stamp !== holding.stamp || machine.partsHandled !== holding.partsHandled
    const isAwaited = machine.writeLock.queue.length > 1
    holding.stamp = machine.stamp
    holding.partsHandled = machine.partsHandled
    if (hasCommitted || !isAwaited) holding.progressAt = now

    // A commit counts as a response, because its replay may have blocked the leader itself for a long time.
    const isResponding = ticket.member === member.self || member.linkTo(ticket.member) === 'working'
    if (isResponding || hasCommitted) holding.aliveAt = now
    if (isResponding) holding.isBlocked = false
    const allowedAbsence = absenceAllowance * member.electionTimeout + (isResponding ? 0 : this.allowedSilence(holding))

    if (!membersOf(member.status.membership).includes(ticket.member)) return 'it is no longer a member'
    if (now - holding.aliveAt > allowedAbsence) return 'it does not respond'
    if (now - holding.progressAt > ticket.limit + commitAllowance * member.electionTimeout)
      return 'it has committed nothing within its time limit'
    return undefined
  }

  /** The silence in a ticket is meant for a process that a slow statement blocks, and not for one that is gone. */
  private allowedSilence(holding: Holding): number {
    const { member, silence } = holding.ticket
    const process = this.parts.peerFailures.processOf(member)
    if (process === 'ended') return 0

    holding.isBlocked ||= process === 'blocked'
    return holding.isBlocked ? silence : Math.min(silence, unexplainedSilenceMaxMs)
  }

  private async remove({ member: holder, id }: LockTicket, reason: string): Promise<void> {
    const { member, log } = this.parts
    log.warn(`taking the write lock from a member, because ${reason}`, {
      member: nameOf(holder, member.status.membership),
    })

    // If this fails, the next review tries again.
    this.isRemoving = true
    await member.submit({ type: 'unlock', member: holder, id, stamp: undefined })
    this.isRemoving = false
  }
}
