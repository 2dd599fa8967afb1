import type { Failure, NodeId } from '../../core/index.ts'
import type { LockTicket, MachineContext, MachineState, Operation } from '../../machine/index.ts'
import type { LocalMember } from '../../replicate/base/local-member.ts'

interface OwnLockParts {
  readonly member: Pick<LocalMember, 'self' | 'now' | 'sendAccepted'>
  readonly machine: Pick<MachineState, 'writeLock'>
  /** The ID of the first ticket. It differs from those of the member's earlier incarnations. */
  readonly firstId: number
  /** Called inside the member when a request or a release was applied, or has failed. */
  readonly landed: (failure: Failure | undefined) => void
}

export type LockTerms = Pick<LockTicket, 'limit' | 'silence'>

/**
 * This member's dealings with the write lock. An operation may be lost, or arrive late, and the leader may remove a
 * ticket at any time. So the caller keeps saying what it wants, and this class compares that with the queue. Call its
 * methods inside `member.enter`.
 */
export class OwnLock implements MachineContext {
  /** How long its latest operation has taken to be applied. */
  commitMs = 0
  private readonly parts: OwnLockParts
  /** The ID of the ticket that the member has, or will ask for next. */
  private id: number
  /** The terms of that ticket, once it has been asked for. */
  private terms: LockTerms | undefined
  private operationsInFlight = 0
  private lastSentAt = 0
  /** Whether the last operation was that of `leave`. */
  private isLeaving = false
  /** Whether another member has held the lock since this one asked for its ticket. */
  private hasWaited = false

  constructor(parts: OwnLockParts) {
    this.parts = parts
    this.id = parts.firstId
  }

  get isHeld(): boolean {
    const { holder } = this.parts.machine.writeLock
    return holder?.id === this.id && holder.member === this.parts.member.self
  }

  /** Whether nobody holds the lock behind this member's operations in flight, as far as it can tell. */
  get isFree(): boolean {
    const { holder } = this.parts.machine.writeLock
    if (this.operationsInFlight === 0) return holder === undefined

    // To ask again would make the member leave again too, and so each of its later writes would wait for the lock.
    return this.isLeaving && holder?.member === this.parts.member.self && !this.isContended
  }

  /** Whether anyone waits behind the holder. */
  get isContended(): boolean {
    return this.parts.machine.writeLock.queue.length > 1
  }

  /** Like `isContended`, but also if the last holder is likely to ask again. Its request takes two round trips to show. */
  get hasRivals(): boolean {
    return this.isContended || this.hasWaited
  }

  /** Whether another member holds the lock for something that may take a while. */
  get isHeldForTransaction(): boolean {
    const { holder } = this.parts.machine.writeLock
    return holder !== undefined && holder.limit > 0 && holder.member !== this.parts.member.self
  }

  /** Whether this member has asked to hold the lock for something that may take a while. */
  get hasTimeLimit(): boolean {
    return this.terms !== undefined && this.terms.limit > 0
  }

  /** Whether this other member has its turn first, as far as the queue shows. */
  isBehind(other: NodeId | undefined): boolean {
    const { machine, member } = this.parts
    const first = machine.writeLock.queue.find((ticket) => ticket.member === other || ticket.member === member.self)
    return first !== undefined && first.member === other
  }

  /** Whether the member is in the queue, or may be about to be. */
  get isInvolved(): boolean {
    return this.operationsInFlight > 0 || this.ticket !== undefined
  }

  /** Whether the member has asked for the lock, and has not given it up since. */
  get isWanted(): boolean {
    return this.terms !== undefined
  }

  private get ticket(): LockTicket | undefined {
    return this.parts.machine.writeLock.ticketOf(this.parts.member.self)
  }

  /** Asks for the lock, or for better terms, unless that has been done. */
  request(wanted: LockTerms): void {
    // With nothing in flight, the queue shows whether the last request was lost, or the ticket was removed.
    if (this.terms !== undefined && this.operationsInFlight === 0) {
      if (this.ticket?.id === this.id) this.terms = this.ticket
      else this.forgetTicket()
    }

    const { machine, member } = this.parts
    const { holder } = machine.writeLock
    this.hasWaited ||= holder !== undefined && holder.member !== member.self

    const { terms } = this
    const limit = Math.max(wanted.limit, terms?.limit ?? 0)
    const silence = Math.max(wanted.silence, terms?.silence ?? 0)
    if (limit !== terms?.limit || silence !== terms.silence) this.sendTicket({ limit, silence })
  }

  /** Shows the leader that the holder has made progress, although it has nothing to commit. */
  renew(): void {
    if (this.isHeld && this.terms !== undefined) this.sendTicket(this.terms)
  }

  private sendTicket({ limit, silence }: LockTerms): void {
    this.terms = { limit, silence }
    this.send({ type: 'lock', member: this.parts.member.self, id: this.id, limit, silence })
  }

  /**
   * Passes the lock on, directly behind the runs in flight. The last of them has this stamp. If they turn out to be
   * void, the member keeps the lock, so that it can make them again before anyone else changes what they have read.
   */
  passOn(stamp: number | undefined): void {
    this.send({ type: 'unlock', member: this.parts.member.self, id: this.id, stamp })
    this.forgetTicket()
  }

  /** Leaves the queue, even if the ticket is that of an earlier incarnation. */
  leave(): void {
    const { ticket } = this
    if (ticket === undefined || this.operationsInFlight > 0) return

    this.send({ type: 'unlock', member: ticket.member, id: ticket.id, stamp: undefined })
    this.forgetTicket()
    this.isLeaving = true
  }

  private forgetTicket(): void {
    this.id++
    this.terms = undefined
    this.hasWaited = false
  }

  private send(operation: Operation): void {
    this.isLeaving = false
    this.operationsInFlight++
    this.lastSentAt = this.parts.member.now()
    this.parts.member.sendAccepted(operation, this)
  }

  applied(): void {
    this.operationsInFlight--
    if (this.operationsInFlight === 0) this.commitMs = this.parts.member.now() - this.lastSentAt
    this.parts.landed(undefined)
  }

  /** Part of `MachineContext`, but called only for reads. */
  readable(): void {}

  failed(failure: Failure): void {
    this.operationsInFlight--
    this.parts.landed(failure)
  }
}
