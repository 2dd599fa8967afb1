import {
  Rejected,
  Unknown,
  type Failure,
  type Index,
  type Milliseconds,
  type NodeId,
  type ReadId,
} from '../core/index.ts'
import type { MemberCore } from './member-core.ts'
import type { ReadTimings } from './member-parts.ts'
import type { PeerMessage } from './peer-messages.ts'
import { roundTripsVia, spacingMin } from './pipeline.ts'
import type { Proposals } from './proposals.ts'
import type { RequestTracker } from './requests.ts'

type Core<Context> = Pick<
  MemberCore<Context>,
  | 'ports'
  | 'options'
  | 'state'
  | 'engine'
  | 'status'
  | 'machine'
  | 'fail'
  | 'faultModel'
  | 'timers'
  | 'sequences'
  | 'counters'
  | 'links'
  | 'deferredMessages'
  | 'transmit'
  | 'hooks'
>

interface Waiting<Context> {
  /** Reads are numbered in the order of their arrival. */
  readonly number: number
  readonly context: Context
  readonly deadline: Milliseconds
}

/** A read index request. Its response serves every read that arrived before it was sent. */
interface Round {
  /** The number of the last read that arrived before the request. */
  readonly through: number
  readonly leader: NodeId
  readonly term: number
  /** When the request was sent. */
  readonly asked: Milliseconds
  /** After this time, the request is repeated with a new ID. */
  readonly until: Milliseconds
}

/** Maximum number of requests in flight to distant members. */
const roundsMax = 64
/** The requests are spread over this many round trips, so that they stay a little below `roundsMax`. */
const spreadOverRoundTrips = 1.1

/** Reads whose index is confirmed, but perhaps not applied here yet. */
interface Confirmed<Context> extends ReadTimings {
  readonly index: Index
  readonly waiting: readonly Waiting<Context>[]
}

/**
 * Linearizable reads. All waiting reads share one read index request, which is sent to the leader after they arrived.
 * They are served once the state machine has applied the index that the leader confirmed (Ongaro §6.4).
 *
 * A read thus moves from `waiting` to `confirmed`, and is then passed to the state machine. Each request for a read
 * index is called a round. On the leader, this class also responds to the requests of other members.
 */
export class Reads<Context> implements RequestTracker {
  private readonly core: Core<Context>
  private readonly proposals: Pick<Proposals<Context>, 'proposeNothing'>
  /** The request timeout. */
  readonly patience: Milliseconds
  /** How long to wait for the leader's response before resending the request. */
  readonly retry: Milliseconds
  /** Maximum number of reads in flight. */
  readonly limit: number
  /** How often the leader has confirmed a read index, and the highest such index. */
  readonly confirmations = { count: 0, index: 0 }

  /** The reads without a read index, in the order of their arrival. */
  private waiting: Waiting<Context>[] = []
  /** The number of reads so far. */
  private arrived = 0
  /** The requests in flight, oldest first. */
  private readonly rounds = new Map<ReadId, Round>()
  /** Requests that have been repeated under a new ID. On a slow link, their responses may still come first. */
  private readonly overdue = new Map<ReadId, Round>()
  /** In the order of their indexes. */
  private confirmed: Confirmed<Context>[] = []
  /** On the leader: other members' requests, by the ID that was passed to the engine. */
  private readonly forwarded = new Map<ReadId, { readonly from: NodeId; readonly id: ReadId }>()
  /** The number of request IDs that were used so far. */
  private requests = 0
  /** The last request that was counted as slow. */
  private lastSlowId: ReadId = 0
  /** The number of reads in `waiting` and `confirmed`. */
  private count = 0
  /** Set by `probe`, until a request has been sent. */
  private wantsProbe = false

  constructor(core: Core<Context>, proposals: Pick<Proposals<Context>, 'proposeNothing'>) {
    const { proposals: limits, retry } = core.options
    this.proposals = proposals
    this.core = core
    this.patience = limits.patience
    this.retry = retry
    this.limit = limits.operations
  }

  /** No ID was used before a restart, because responses from that time may still arrive. */
  private nextId(): ReadId {
    return this.core.sequences.requestId(++this.requests)
  }

  get outstanding(): number {
    return this.count
  }

  /** Queues a read. Returns a rejection if too many are in flight. */
  read(context: Context): Rejected | undefined {
    if (this.count >= this.limit)
      return new Rejected('too many reads are in flight: try again later', { code: 'overloaded' })

    this.count++
    this.waiting.push({ number: ++this.arrived, context, deadline: this.core.ports.clock.now() + this.patience })
    return undefined
  }

  /** Asks for a read index even if no read waits. The response shows in `confirmations`. */
  probe(): void {
    this.wantsProbe = true
    if (this.rounds.size > 0) this.scheduleRepeat()
  }

  /** Called once per tick. Sends one request for all reads that arrived since the last one. */
  flush(): void {
    if (this.waiting.length === 0 && !this.wantsProbe) return
    if (this.rounds.size > 0 && !this.maySendAnother()) return

    const { options, status, links } = this.core
    // A Byzantine engine confirms reads on every member.
    const asksLeader = !this.core.faultModel.isByzantine
    const { leading, term } = status
    const leader = asksLeader ? status.leader : options.self
    if (leader === undefined) {
      this.scheduleRepeat()
      return
    }

    this.wantsProbe = false
    const id = this.nextId()
    const asked = this.core.ports.clock.now()
    const until = asked + this.retry + roundTripsVia(this.core, leader)
    this.rounds.set(id, { through: this.arrived, leader, term, asked, until })

    if (!leading && asksLeader) {
      // A `confirmingRead` also counts as this member's confirmation of the leader's term. A member that has lost part
      // of its journal must not send one, because it may have forgotten a vote in a later term.
      const confirms = !status.repairing && links.releaseOf(leader) === 'current'
      this.core.transmit(leader, { type: confirms ? 'confirmingRead' : 'read', term, id })
      this.scheduleRepeat()
    } else if (!this.core.engine.read(id)) {
      // The engine cannot confirm a read index now, so the request is tried again later.
      this.rounds.delete(id)
      this.scheduleRepeat()
    }
  }

  /** Whether to send a request while others are in flight. Only between distant members does that save time. */
  private maySendAnother(): boolean {
    let newest: Round | undefined
    for (const round of this.rounds.values()) newest = round
    if (newest === undefined || newest.through === this.arrived || this.rounds.size >= roundsMax) return false

    const roundTrips = roundTripsVia(this.core, newest.leader)
    if (roundTrips === 0) return false

    const spacing = Math.max(spacingMin, (spreadOverRoundTrips * roundTrips) / roundsMax)
    const wait = newest.asked + spacing - this.core.ports.clock.now()
    if (wait > 0) this.core.timers.ensureWithin('departure', wait)
    return wait <= 0
  }

  /** On the leader: handles another member's request for a read index. */
  handleRequest(
    from: NodeId,
    { type, term, id }: Extract<PeerMessage<never>, { type: 'read' | 'confirmingRead' }>,
  ): void {
    const { status, engine } = this.core
    // The request was sent after its reads arrived. If the two members are a quorum, no later leader existed then.
    if (type === 'confirmingRead' && status.term === term && engine.isConfirmedBy?.(from) === true)
      return this.respond(from, id, status.decided)

    const localId = this.nextId()
    this.forwarded.set(localId, { from, id })
    const mayAskEngine = status.leading && status.term === term && this.forwarded.size <= this.limit
    if (mayAskEngine && this.core.engine.read(localId)) return

    this.forwarded.delete(localId)
    this.core.transmit(from, { type: 'unreadable', id })
  }

  /** The engine, or the leader that was asked, confirmed `index`. */
  readable(id: ReadId, index: Index): void {
    const request = this.forwarded.get(id)
    if (request !== undefined) {
      this.forwarded.delete(id)
      this.respond(request.from, request.id, index)
      return
    }

    const round = this.rounds.get(id) ?? this.overdue.get(id)
    if (round === undefined) return

    this.rounds.delete(id)
    this.overdue.delete(id)
    this.countConfirmation(index)

    // Reads that arrived after the request was sent need a later one.
    const later = this.waiting.findIndex(({ number }) => number > round.through)
    const waiting = this.waiting.splice(0, later < 0 ? Infinity : later)
    const oldest = waiting[0]
    if (oldest === undefined) return

    // For the timings: when the oldest of these reads arrived.
    const opened = oldest.deadline - this.patience
    const confirmed = this.core.ports.clock.now()
    this.confirmed.push({ opened, asked: round.asked, confirmed, reads: waiting.length, index, waiting })
    this.confirmed.sort((a, b) => a.index - b.index)
    this.applied()
  }

  private respond(to: NodeId, id: ReadId, index: Index): void {
    // The follower cannot serve the reads before it knows that the index is committed.
    this.core.deferredMessages.sendNow(to)
    this.core.transmit(to, { type: 'readable', id, index })
  }

  /** A response counts only if it comes from the leader to which this request was sent. */
  handleAnswer(from: NodeId, id: ReadId, index: Index): void {
    const round = this.rounds.get(id) ?? this.overdue.get(id)
    if (round?.leader === from) {
      this.readable(id, index)
    } else if (from === this.core.status.leader) {
      // This response serves no read, but shows that the leader can hear this member.
      this.countConfirmation(index)
    }
  }

  private countConfirmation(index: Index): void {
    this.confirmations.count++
    this.confirmations.index = Math.max(this.confirmations.index, index)
  }

  /** The engine, or the leader that was asked, could not confirm a read index. The reads wait for the next round. */
  unreadable(id: ReadId): void {
    const request = this.forwarded.get(id)
    if (request !== undefined) {
      this.forwarded.delete(id)
      this.core.transmit(request.from, { type: 'unreadable', id: request.id })
      return
    }

    this.rounds.delete(id)
    this.scheduleRepeat()
  }

  /** Called when the state machine has applied more entries. Serves the reads whose index it has reached. */
  applied(): void {
    while (this.confirmed[0] !== undefined && this.isApplied(this.confirmed[0].index)) {
      const ready = this.confirmed[0]
      this.confirmed.shift()
      for (const { context } of ready.waiting) {
        this.count--
        this.core.machine.read(context)
      }
      if (ready.waiting.length > 0) this.core.hooks.served?.(ready)
    }
  }

  private isApplied(index: Index): boolean {
    return index <= this.core.state.applied && this.core.state.allows.reads
  }

  /** Called when the leader or the term has changed, so the old leader will not respond. */
  leaderChanged(): void {
    if (this.core.faultModel.isByzantine) return
    const { leader, term } = this.core.status

    for (const [id, round] of this.rounds) {
      if (round.leader !== leader || round.term !== term) this.rounds.delete(id)
    }
    this.overdue.clear()
  }

  /** Called periodically. Retries requests and fails reads that have timed out. Returns true if any are left. */
  repeat(now: Milliseconds, expired: Milliseconds = now): boolean {
    const { self } = this.core.options
    const asksLeader = !this.core.faultModel.isByzantine

    for (const [id, round] of this.rounds) {
      if (round.until > now) continue

      if (id > this.lastSlowId) this.core.counters.slowReadIndexes++
      this.lastSlowId = Math.max(this.lastSlowId, id)
      if (asksLeader && round.leader !== self) {
        this.rounds.delete(id)
        this.overdue.set(id, round)
      }

      // A new decision shows the engine where the log ends. A health probe alone must not write.
      if (!asksLeader && this.count > 0) this.proposals.proposeNothing()
    }

    this.waiting = this.expire(this.waiting, expired)
    this.confirmed = this.confirmed.map((group) => ({ ...group, waiting: this.expire(group.waiting, expired) }))
    for (const [id, { asked }] of this.overdue) if (asked + this.patience <= now) this.overdue.delete(id)

    return this.count > 0 || (asksLeader && this.rounds.size > 0)
  }

  /** Fails the reads whose deadline is `expired` or earlier, and returns the others. */
  private expire(reads: readonly Waiting<Context>[], expired: Milliseconds): Waiting<Context>[] {
    return reads.filter(({ context, deadline }) => {
      if (deadline > expired) return true
      this.count--
      this.fail(context, new Unknown('the read timed out', { code: 'timeout' }))
      return false
    })
  }

  stop(): void {
    const confirmed = this.confirmed.flatMap(({ waiting }) => waiting)
    for (const { context } of [...this.waiting, ...confirmed]) {
      this.fail(context, new Rejected('the member is stopping', { code: 'stopping' }))
    }

    this.waiting = []
    this.rounds.clear()
    this.confirmed = []
    this.count = 0
  }

  private fail(context: Context, error: Failure): void {
    this.core.counters.readsFailed++
    this.core.fail(context, error)
  }

  private scheduleRepeat(): void {
    this.core.timers.ensure('repeat', this.retry)
  }
}
