import {
  Rejected,
  Unknown,
  type Failure,
  type Index,
  type Milliseconds,
  type NodeId,
  type ReadId,
} from '../../core/index.ts'
import type { MemberCore } from '../base/member-core.ts'
import type { ReadTimings } from '../base/member-parts.ts'
import type { PeerMessage } from '../base/peer-messages.ts'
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

/** A client's read that has not been served yet. */
interface Waiting<Context> {
  /** Reads are numbered in the order of their arrival. */
  readonly number: number
  /** Identifies the client. The state machine gets it in order to respond. */
  readonly context: Context
  readonly deadline: Milliseconds
}

/** One request for a read index. Its response serves every read that arrived before the request was sent. */
interface Round {
  /** The number of the last read that this round covers. */
  readonly lastRead: number
  /** The member that was asked. In a Byzantine cluster, that is always this member, whether or not it leads. */
  readonly leader: NodeId
  readonly term: number
  readonly sentAt: Milliseconds
  /** If there is no response by this time, the round is overdue. */
  readonly dueAt: Milliseconds
}

/**
 * The reads of one round, whose read index is confirmed but may not be applied yet. The fields of `ReadTimings` serve
 * only the log of slow requests.
 */
interface Confirmed<Context> extends ReadTimings {
  readonly index: Index
  readonly waiting: readonly Waiting<Context>[]
}

/** The most rounds that may be in flight at once. */
const roundsMax = 64
/**
 * Overlapping rounds are spaced so that `roundsMax` of them span a little more than one round's travel time. If that
 * is 640 ms, one begins every 11 ms. About 58 are then in flight, so the limit is not quite reached.
 */
const spreadOverRoundTrips = 1.1

/**
 * Serves linearizable reads without writing to the log (Ongaro's thesis, §6.4).
 *
 * A read must see every write that was committed before it arrived. The member therefore asks the leader for a _read
 * index_: the leader's commit index, once a quorum has confirmed that it still leads. A read goes through three steps:
 *
 * 1. `read` adds it to `waiting`.
 * 2. `flush` asks for a read index. Such a request is called a _round_, and is shared by all reads that are waiting.
 *    When the response arrives, `readable` moves those reads to `confirmed`.
 * 3. `applied` serves the read, as soon as the state machine has applied the log up to the read index.
 *
 * For example, reads 1 and 2 arrive, and a round begins. Read 3 arrives before the response, which names index 40.
 * Reads 1 and 2 are served once entry 40 is applied. Read 3 needs a new round, because entry 41 may have been committed
 * after the leader responded, but before read 3 arrived.
 *
 * A follower sends its rounds to the leader. The leader passes them, and its own rounds, to its consensus engine. In a
 * Byzantine cluster, no leader is trusted, so every member asks its own engine.
 */
export class Reads<Context> implements RequestTracker {
  private readonly core: Core<Context>
  private readonly proposals: Pick<Proposals<Context>, 'proposeNothing'>
  /** How long after its arrival a read times out. */
  readonly patience: Milliseconds
  /** How long to wait for the leader's response before asking again. */
  readonly retry: Milliseconds
  /** Maximum number of reads in flight. */
  readonly limit: number
  /** How many read indexes have been confirmed, and the highest of them. The health check watches these. */
  readonly confirmations = { count: 0, index: 0 }

  /** The reads that have no read index yet, in the order of their arrival. */
  private waiting: Waiting<Context>[] = []
  /** The reads that have a read index, in the order of their indexes. */
  private confirmed: Confirmed<Context>[] = []
  /** The number of reads in `waiting` and `confirmed` together. */
  private unansweredCount = 0
  /** The number of the latest read. */
  private lastReadNumber = 0

  /** The rounds in flight, oldest first. */
  private readonly rounds = new Map<ReadId, Round>()
  /**
   * Rounds that got no response in time, and that new rounds have replaced. On a slow link, the response to an overdue
   * round may still arrive first, and then serves that round's reads.
   */
  private readonly overdueRounds = new Map<ReadId, Round>()
  /** On the leader: the followers' rounds, by the ID under which they were passed to the engine. */
  private readonly followerRounds = new Map<ReadId, { readonly from: NodeId; readonly id: ReadId }>()
  /** How many IDs `nextId` has handed out, for this member's rounds and for those of followers. */
  private usedIdCount = 0
  /** The highest ID of a round that the metrics have counted as slow, so that no round is counted twice. */
  private lastSlowId: ReadId = 0
  /** Set by `probe`, until a round has begun. */
  private wantsProbe = false

  constructor(core: Core<Context>, proposals: Pick<Proposals<Context>, 'proposeNothing'>) {
    const { proposals: limits, retry } = core.options
    this.proposals = proposals
    this.core = core
    this.patience = limits.patience
    this.retry = retry
    this.limit = limits.operations
  }

  get outstanding(): number {
    return this.unansweredCount
  }

  /** Queues a read. Returns a rejection if too many are in flight. */
  read(context: Context): Rejected | undefined {
    if (this.unansweredCount >= this.limit) {
      return new Rejected('too many reads are in flight: try again later', { code: 'overloaded' })
    }

    this.unansweredCount++
    const number = ++this.lastReadNumber
    this.waiting.push({ number, context, deadline: this.core.ports.clock.now() + this.patience })
    return undefined
  }

  /** For the health check: asks for a read index even if no read is waiting. The response shows in `confirmations`. */
  probe(): void {
    this.wantsProbe = true
    // A round whose message was lost would hold up the probe, so make sure that it gets retried.
    if (this.rounds.size > 0) this.scheduleRepeat()
  }

  // Asking for a read index

  /** Called at the end of each turn of the event loop. Begins one round for all reads that arrived since the last. */
  flush(): void {
    if (this.waiting.length === 0 && !this.wantsProbe) return
    if (this.rounds.size > 0 && !this.mayBeginAnotherRound()) return

    const { options, status, faultModel } = this.core
    const { leading, term } = status
    const leader = faultModel.isByzantine ? options.self : status.leader
    if (leader === undefined) {
      this.scheduleRepeat()
      return
    }

    this.wantsProbe = false
    const id = this.nextId()
    const sentAt = this.core.ports.clock.now()
    const dueAt = sentAt + this.retry + roundTripsVia(this.core, leader)
    this.rounds.set(id, { lastRead: this.lastReadNumber, leader, term, sentAt, dueAt })

    if (leading || faultModel.isByzantine) this.askOwnEngine(id)
    else this.askLeader(leader, term, id)
  }

  /**
   * Whether to begin a round while others are in flight.
   *
   * Between nearby members, new reads simply wait for the current round to end. Between distant members, that would add
   * up to a whole round trip to each read, so rounds overlap, and begin at regular intervals.
   */
  private mayBeginAnotherRound(): boolean {
    let newest: Round | undefined
    for (const round of this.rounds.values()) newest = round
    if (newest === undefined) return false

    const coversAllReads = newest.lastRead === this.lastReadNumber
    if (coversAllReads || this.rounds.size >= roundsMax) return false

    const roundTrips = roundTripsVia(this.core, newest.leader)
    // The round trips between nearby members are reported as 0.
    if (roundTrips === 0) return false

    // The lower limit `spacingMin` lets a round still collect several reads.
    const spacing = Math.max(spacingMin, (spreadOverRoundTrips * roundTrips) / roundsMax)
    const wait = newest.sentAt + spacing - this.core.ports.clock.now()
    // If it is too early, the timer `departure` causes another `flush` at the right time.
    if (wait > 0) this.core.timers.ensureWithin('departure', wait)
    return wait <= 0
  }

  /** IDs are unique even across restarts, because a response to an earlier process may still arrive. */
  private nextId(): ReadId {
    return this.core.sequences.requestId(++this.usedIdCount)
  }

  private askOwnEngine(id: ReadId): void {
    if (this.core.engine.read(id)) return

    // The engine cannot confirm a read index now. The reads keep waiting, and get a new round later.
    this.rounds.delete(id)
    this.scheduleRepeat()
  }

  private askLeader(leader: NodeId, term: number, id: ReadId): void {
    const { status, links } = this.core
    // With a `confirmingRead`, this member also confirms that it has not voted in a later term, which can save the
    // leader a round trip. A member that has lost part of its journal cannot confirm that.
    const confirms = !status.repairing && links.isConnected(leader)
    this.core.transmit(leader, { type: confirms ? 'confirmingRead' : 'read', term, id })
    this.scheduleRepeat()
  }

  // Responding to followers

  /** On the leader: handles a follower's request for a read index. */
  handleRequest(
    from: NodeId,
    { type, term, id }: Extract<PeerMessage<never>, { type: 'read' | 'confirmingRead' }>,
  ): void {
    const { status, engine } = this.core
    // A `confirmingRead` shows that the follower was still in this term after its reads arrived. If the follower and
    // this leader are a quorum, no later leader existed at that time, so nobody else needs to be asked.
    if (type === 'confirmingRead' && status.term === term && engine.isConfirmedBy?.(from) === true) {
      this.sendReadIndex(from, id, status.decided)
      return
    }

    // Different members may use the same ID, so the engine gets a new one.
    const localId = this.nextId()
    this.followerRounds.set(localId, { from, id })
    const mayAskEngine = status.leading && status.term === term && this.followerRounds.size <= this.limit
    if (mayAskEngine && this.core.engine.read(localId)) return

    this.followerRounds.delete(localId)
    this.core.transmit(from, { type: 'unreadable', id })
  }

  private sendReadIndex(to: NodeId, id: ReadId, index: Index): void {
    // The follower cannot apply the entry at `index` until it knows that the entry is committed. The notice of that may
    // have been held back, so send it now.
    this.core.deferredMessages.sendNow(to)
    this.core.transmit(to, { type: 'readable', id, index })
  }

  // Receiving a read index

  /** Handles a peer's response. It serves reads only if it comes from the member that was asked in this round. */
  handleAnswer(from: NodeId, id: ReadId, index: Index): void {
    const round = this.rounds.get(id) ?? this.overdueRounds.get(id)
    if (round?.leader === from) {
      this.readable(id, index)
    } else if (from === this.core.status.leader) {
      // The round is unknown, but the response still shows the health check that the leader can hear this member.
      this.countConfirmation(index)
    }
  }

  /**
   * The engine, or the leader that was asked, has confirmed `index` for this round. If the round is a follower's, the
   * index is passed on to that follower.
   */
  readable(id: ReadId, index: Index): void {
    const followerRound = this.followerRounds.get(id)
    if (followerRound === undefined) {
      this.confirmOwnRound(id, index)
    } else {
      this.followerRounds.delete(id)
      this.sendReadIndex(followerRound.from, followerRound.id, index)
    }
  }

  /** Moves the reads that the round covers from `waiting` to `confirmed`. */
  private confirmOwnRound(id: ReadId, index: Index): void {
    const round = this.rounds.get(id) ?? this.overdueRounds.get(id)
    if (round === undefined) return

    this.rounds.delete(id)
    this.overdueRounds.delete(id)
    this.countConfirmation(index)

    // Reads that arrived after the request was sent must wait for a later round.
    const firstUncovered = this.waiting.findIndex(({ number }) => number > round.lastRead)
    const covered = this.waiting.splice(0, firstUncovered < 0 ? this.waiting.length : firstUncovered)
    const oldest = covered[0]
    if (oldest === undefined) return

    const oldestArrival = oldest.deadline - this.patience
    this.confirmed.push({
      opened: oldestArrival,
      asked: round.sentAt,
      confirmed: this.core.ports.clock.now(),
      reads: covered.length,
      index,
      waiting: covered,
    })
    this.confirmed.sort((a, b) => a.index - b.index)

    // The state machine may have reached the index already.
    this.applied()
  }

  private countConfirmation(index: Index): void {
    this.confirmations.count++
    this.confirmations.index = Math.max(this.confirmations.index, index)
  }

  /** The engine, or the leader that was asked, could not confirm a read index. The reads wait for the next round. */
  unreadable(id: ReadId): void {
    const followerRound = this.followerRounds.get(id)
    if (followerRound === undefined) {
      this.rounds.delete(id)
      this.scheduleRepeat()
    } else {
      this.followerRounds.delete(id)
      this.core.transmit(followerRound.from, { type: 'unreadable', id: followerRound.id })
    }
  }

  /** Called when the state machine has applied more entries. Serves the reads whose index it has reached. */
  applied(): void {
    while (this.confirmed[0] !== undefined && this.canServe(this.confirmed[0].index)) {
      const ready = this.confirmed[0]
      this.confirmed.shift()
      for (const { context } of ready.waiting) {
        this.unansweredCount--
        this.core.machine.read(context)
      }
      // The group is empty if all of its reads have timed out.
      if (ready.waiting.length > 0) this.core.hooks.served?.(ready)
    }
  }

  /** The state machine must have reached the read index, and must not be in the middle of an entry. */
  private canServe(index: Index): boolean {
    return index <= this.core.state.applied && this.core.state.allows.reads
  }

  // Retries and failures

  /** Called when the leader or the term has changed. Abandons the rounds to which the old leader will not respond. */
  leaderChanged(): void {
    // In a Byzantine cluster, the rounds do not go to the leader.
    if (this.core.faultModel.isByzantine) return
    const { leader, term } = this.core.status

    for (const [id, round] of this.rounds) {
      if (round.leader !== leader || round.term !== term) this.rounds.delete(id)
    }
    this.overdueRounds.clear()
  }

  /**
   * Called by the retry timer. Handles overdue rounds, and fails the reads whose deadline is at or before the time
   * `expired`. Returns true if it needs to be called again.
   */
  repeat(now: Milliseconds, expired: Milliseconds = now): boolean {
    for (const [id, round] of this.rounds) {
      if (round.dueAt <= now) this.handleOverdueRound(id, round)
    }

    this.waiting = this.expire(this.waiting, expired)
    this.confirmed = this.confirmed.map((group) => ({ ...group, waiting: this.expire(group.waiting, expired) }))
    for (const [id, { sentAt }] of this.overdueRounds) {
      if (sentAt + this.patience <= now) this.overdueRounds.delete(id)
    }

    // Even without reads, a probe's round may be lost on its way to the leader, and have to be repeated. That cannot
    // happen in a Byzantine cluster, where rounds go to this member's own engine.
    const mayHaveToResend = !this.core.faultModel.isByzantine && this.rounds.size > 0
    return this.unansweredCount > 0 || mayHaveToResend
  }

  private handleOverdueRound(id: ReadId, round: Round): void {
    const { counters, faultModel, options } = this.core
    if (id > this.lastSlowId) counters.slowReadIndexes++
    this.lastSlowId = Math.max(this.lastSlowId, id)

    if (faultModel.isByzantine) {
      // A Byzantine engine asks its peers for the read index, and a faulty one may name an index that the log never
      // reaches. So propose an empty batch. It is ordered after all earlier decisions, so its index can serve as the
      // read index. That is worth a write only if a client is waiting, and not for a health probe.
      if (this.unansweredCount > 0) this.proposals.proposeNothing()
    } else if (round.leader !== options.self) {
      // The request or its response may be lost. With this round out of the way, the next `flush` begins a new one.
      this.rounds.delete(id)
      this.overdueRounds.set(id, round)
    }
  }

  /** Fails the reads whose deadline is at or before the time `expired`, and returns the others. */
  private expire(reads: readonly Waiting<Context>[], expired: Milliseconds): Waiting<Context>[] {
    return reads.filter(({ context, deadline }) => {
      if (deadline > expired) return true
      this.unansweredCount--
      this.fail(context, new Unknown('the read timed out', { code: 'timeout' }))
      return false
    })
  }

  /** Fails all reads, because the member is stopping. */
  stop(): void {
    const confirmed = this.confirmed.flatMap(({ waiting }) => waiting)
    for (const { context } of [...this.waiting, ...confirmed]) {
      this.fail(context, new Rejected('the member is stopping', { code: 'stopping' }))
    }

    this.waiting = []
    this.rounds.clear()
    this.confirmed = []
    this.unansweredCount = 0
  }

  private fail(context: Context, error: Failure): void {
    this.core.counters.readsFailed++
    this.core.fail(context, error)
  }

  /** Starts the retry timer, which calls `repeat`, unless it is already running. */
  private scheduleRepeat(): void {
    this.core.timers.ensure('repeat', this.retry)
  }
}
