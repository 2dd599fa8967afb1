import type { Streaming, StreamHandler } from 'synod/internal/grpc'
import { writeKeepAlive, RequestReader, readLeaseId } from 'synod/internal/wire'
import { failCall, failInDoubt, refuse } from '../failures.ts'
import { timedOut } from '../statuses.ts'
import type { Needs } from '../parts.ts'
import { askAgainMs } from './lease-time.ts'
import { Renewal, Renewer, type Outcome, type RenewerParts } from './renewer.ts'

type Parts = RenewerParts & Needs<'responses'>

/** The member stops reading from the stream when this many requests are queued. */
const waitingMax = 1000

/** A renewal that its round has left behind. */
interface Late {
  readonly renewal: Renewal
  /** The number of further requests for the same lease. They are queued again when this renewal has its response. */
  repeats: number
}

/**
 * One Lease/LeaseKeepAlive stream. Each request names a lease to renew. Each gets a response with the lease's TTL in
 * seconds, or with 0 if the lease is gone.
 *
 * To share the cost of confirming the leader, requests are handled in rounds: all that arrive during one round form the
 * next. Responses are sent in the order of the requests, with one exception. A client may renew all its leases on one
 * stream, and one renewal that waits for the log must not cost it the others. So a round that takes too long ends
 * without its _late_ renewals. Those are tried again periodically, and each gets its response as soon as there is one.
 */
export class KeepAlive implements StreamHandler {
  /** The parts of this member that the stream uses. */
  private readonly etcd: Parts
  private readonly call: Streaming
  private readonly renewer: Renewer
  /** The lease IDs for the next round. */
  private waiting: bigint[] = []
  /** The round in progress. Empty between rounds. */
  private round: readonly Renewal[] = []
  /** The number of renewals in `round` that have no outcome yet. */
  private unsettledCount = 0
  /** By lease ID. */
  private readonly late = new Map<bigint, Late>()
  /** Runs `checkProgress`. A round leaves it running for the next, because a timer for each round would cost more. */
  private timer: NodeJS.Timeout | undefined
  /** Whether the client has closed its side of the stream. The call ends when all requests have been answered. */
  private isEnding = false
  /** Whether the client has stopped reading its responses. No round starts until it reads again. */
  private isCongested = false

  constructor(etcd: Parts, call: Streaming) {
    this.etcd = etcd
    this.call = call
    this.renewer = new Renewer(etcd, call, (renewal, outcome) => this.settled(renewal, outcome))
  }

  // Called by the transport

  message(message: Uint8Array): void {
    this.waiting.push(readLeaseId(new RequestReader(message)))
    if (this.waiting.length >= waitingMax) this.call.pause()

    // More requests may have arrived in the same read from the socket. Start only after they have been queued too, so
    // that they share the round, and their responses go out in one write.
    if (this.waiting.length === 1) queueMicrotask(() => this.startRoundIfIdle())
  }

  halfClosed(): void {
    this.isEnding = true
    this.startRoundIfIdle()
  }

  writable(): void {
    this.isCongested = false
    this.startRoundIfIdle()
  }

  cancelled(): void {
    clearTimeout(this.timer)
    for (const renewal of this.round) renewal.end()
    for (const { renewal } of this.late.values()) renewal.end()
  }

  // A round

  private startRoundIfIdle(): void {
    if (this.round.length > 0 || this.isCongested) return

    const round = this.takeWaiting()
    this.round = round
    this.unsettledCount = round.length
    // The queue is empty again, so undo any pause.
    this.call.resume()

    if (round.length > 0) {
      this.ensureTimer()
      this.renewer.renew(round)
    } else if (this.isEnding && this.late.size === 0) {
      this.call.end()
    }
  }

  /** Empties the queue. A request for a lease that has a late renewal waits for that one. */
  private takeWaiting(): Renewal[] {
    const renewals: Renewal[] = []
    for (const id of this.waiting) {
      const late = this.late.size === 0 ? undefined : this.late.get(id)
      if (late === undefined) renewals.push(new Renewal(id))
      else late.repeats++
    }

    this.waiting = []
    return renewals
  }

  private settled(renewal: Renewal, outcome: Outcome): void {
    const late = this.late.size === 0 ? undefined : this.late.get(renewal.id)
    if (late !== undefined) return this.finishLate(late, outcome)

    renewal.outcome = outcome
    this.unsettledCount--
    if (this.unsettledCount === 0) this.finishRound()
  }

  /** Sends the responses that are known. The other renewals of the round become late. */
  private finishRound(): void {
    for (const renewal of this.round) {
      if (this.call.isOver) return this.cancelled()

      if (renewal.outcome === undefined) this.leaveBehind(renewal)
      else this.respond(renewal.id, renewal.outcome)
    }
    if (this.call.isOver) return this.cancelled()

    this.round = []
    this.startRoundIfIdle()
  }

  private respond(id: bigint, outcome: Outcome): void {
    const { etcd, call } = this
    if (typeof outcome === 'number') {
      // `responses` encodes one message between `begin` and `finish`. `send` returns false if the client is behind.
      writeKeepAlive(etcd.responses.begin(), id, outcome)
      this.isCongested = !call.send(etcd.responses.finish())
      return
    }

    switch (outcome.type) {
      case 'error':
        return refuse(call, outcome)
      case 'read-failed':
        return failCall(call, outcome.failure, 'read')
      case 'timed-out':
        // The leader may still receive the request and renew the lease.
        return failInDoubt(call, timedOut)
    }
  }

  // Late renewals

  /** With PBFT, every renewal goes through the log, so none would gain from overtaking another. */
  private ensureTimer(): void {
    if (this.timer !== undefined || this.etcd.member.faultModel.isByzantine) return

    const { round } = this
    this.timer = setTimeout(() => this.checkProgress(round), askAgainMs).unref()
  }

  /** `earlierRound` is the round that was in progress when the timer was set. */
  private checkProgress(earlierRound: readonly Renewal[]): void {
    this.timer = undefined
    if (this.round.length > 0 && this.round === earlierRound) this.finishRound()
    if (this.call.isOver) return this.cancelled()

    // A message or a checkpoint may have been lost, or there may be a new leader.
    const lateRenewals = Array.from(this.late.values(), ({ renewal }) => renewal)
    if (lateRenewals.length > 0) this.renewer.renew(lateRenewals)

    if (this.round.length + this.late.size > 0) this.ensureTimer()
  }

  private leaveBehind(renewal: Renewal): void {
    const earlier = this.late.get(renewal.id)
    if (earlier === undefined) {
      this.late.set(renewal.id, { renewal, repeats: 0 })
    } else {
      renewal.end()
      earlier.repeats++
    }
  }

  private finishLate({ renewal: { id }, repeats }: Late, outcome: Outcome): void {
    this.late.delete(id)
    this.respond(id, outcome)
    if (this.call.isOver) return this.cancelled()

    for (let i = 0; i < repeats; i++) this.waiting.push(id)
    this.startRoundIfIdle()
  }
}
