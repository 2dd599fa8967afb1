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
  | 'transmit'
  | 'hooks'
>

interface Waiting<Context> {
  readonly context: Context
  readonly deadline: Milliseconds
}

interface Round<Context> {
  readonly reads: readonly Waiting<Context>[]
  /** The leader that was asked. After `until`, the request is resent with a new ID. */
  readonly leader: NodeId
  readonly term: number
  readonly until: Milliseconds
}

/** Reads whose index is confirmed, but perhaps not applied here yet. */
interface Confirmed<Context> extends ReadTimings {
  readonly index: Index
  readonly waiting: readonly Waiting<Context>[]
}

/**
 * Linearizable reads. All waiting reads share one read index request, which is sent to the leader after they arrived.
 * They are served once the state machine has applied the index that the leader confirmed (Ongaro §6.4).
 */
export class Reads<Context> implements RequestTracker {
  private readonly core: Core<Context>
  private readonly proposals: Pick<Proposals<Context>, 'proposeNothing'>
  readonly patience: Milliseconds
  /** How long to wait for the leader's response before resending the request. */
  readonly retry: Milliseconds
  readonly limit: number
  /** How often the leader has confirmed a read index, and the highest such index. */
  readonly confirmations = { count: 0, index: 0 }

  private waiting: Waiting<Context>[] = []
  private readonly rounds = new Map<ReadId, Round<Context>>()
  /** In the order of their indexes. */
  private confirmed: Confirmed<Context>[] = []
  /** On the leader: other members' requests, by the ID that was passed to the engine. */
  private readonly forwarded = new Map<ReadId, { readonly from: NodeId; readonly id: ReadId }>()
  private requests = 0
  /** The last request that was counted as slow. */
  private lastSlowId: ReadId | undefined = undefined
  private count = 0
  private wantsProbe = false

  constructor(core: Core<Context>, proposals: Pick<Proposals<Context>, 'proposeNothing'>) {
    const { proposals: limits, retry } = core.options
    this.proposals = proposals
    this.core = core
    this.patience = limits.patience
    this.retry = retry
    this.limit = limits.operations
  }

  /** IDs are above all those used before the restart, whose responses may still arrive. */
  private nextId(): ReadId {
    return this.core.sequences.first + ++this.requests
  }

  get outstanding(): number {
    return this.count
  }

  read(context: Context): Rejected | undefined {
    if (this.count >= this.limit)
      return new Rejected('too many reads are in flight: try again later', { code: 'overloaded' })
    this.count++
    this.waiting.push({ context, deadline: this.core.ports.clock.now() + this.patience })
    return undefined
  }

  /** Asks for a read index even if no read waits. The response shows in `confirmations`. */
  probe(): void {
    this.wantsProbe = true
    if (this.rounds.size > 0) this.scheduleRepeat()
  }

  /**
   * Called once per tick. Sends one request for all reads that arrived since the last one. Only one request is in
   * flight at a time.
   */
  flush(): void {
    if ((this.waiting.length === 0 && !this.wantsProbe) || this.rounds.size > 0) return
    const { options, status } = this.core
    const forwards = !this.core.faultModel.isByzantine
    const { leading, term } = status
    const leader = forwards ? status.leader : options.self
    if (leader === undefined) return this.scheduleRepeat()
    this.wantsProbe = false
    const id = this.nextId()
    this.rounds.set(id, { reads: this.waiting, leader, term, until: this.core.ports.clock.now() + this.retry })
    this.waiting = []
    if (!leading && forwards) {
      this.core.transmit(leader, { type: 'read', term, id })
      this.scheduleRepeat()
    } else if (!this.core.engine.read(id)) {
      this.requeue(id)
      this.scheduleRepeat()
    }
  }

  /** On the leader: handles another member's request for a read index. */
  handleRequest(from: NodeId, { term, id }: Extract<PeerMessage<never>, { type: 'read' }>): void {
    const status = this.core.status
    const own = this.nextId()
    this.forwarded.set(own, { from, id })
    if (status.leading && status.term === term && this.forwarded.size <= this.limit && this.core.engine.read(own))
      return
    this.forwarded.delete(own)
    this.core.transmit(from, { type: 'unreadable', id })
  }

  /** The engine, or the leader that was asked, confirmed `index`. */
  readable(id: ReadId, index: Index): void {
    const question = this.forwarded.get(id)
    if (question !== undefined) {
      this.forwarded.delete(id)
      this.core.transmit(question.from, { type: 'readable', id: question.id, index })
      return
    }
    const round = this.rounds.get(id)
    if (round === undefined) return
    this.rounds.delete(id)
    this.countConfirmation(index)
    if (round.reads.length === 0) return
    const opened = (round.reads[0]?.deadline ?? this.patience) - this.patience
    const timings = {
      opened,
      asked: round.until - this.retry,
      confirmed: this.core.ports.clock.now(),
      reads: round.reads.length,
    }
    this.confirmed.push({ ...timings, index, waiting: round.reads })
    this.confirmed.sort((a, b) => a.index - b.index)
    this.applied()
  }

  /** A response counts only if it comes from the leader to which this request was sent. */
  handleAnswer(from: NodeId, id: ReadId, index: Index): void {
    if (this.rounds.get(id)?.leader === from) this.readable(id, index)
    // A late response serves no read, but shows that the leader can hear this member.
    else if (from === this.core.status.leader) this.countConfirmation(index)
  }

  private countConfirmation(index: Index): void {
    this.confirmations.count++
    this.confirmations.index = Math.max(this.confirmations.index, index)
  }

  unreadable(id: ReadId): void {
    const question = this.forwarded.get(id)
    if (question !== undefined) {
      this.forwarded.delete(id)
      this.core.transmit(question.from, { type: 'unreadable', id: question.id })
      return
    }
    this.requeue(id)
    this.scheduleRepeat()
  }

  /** Puts the reads back in the queue, for a request with a new ID. */
  private requeue(id: ReadId): void {
    const round = this.rounds.get(id)
    if (round === undefined) return
    this.rounds.delete(id)
    this.waiting = [...round.reads, ...this.waiting]
  }

  /** Called when the state machine has applied more entries. */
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
    for (const [id, round] of this.rounds) if (round.leader !== leader || round.term !== term) this.requeue(id)
  }

  /** Called periodically. Retries requests and fails reads that have timed out. Returns true if any are left. */
  repeat(now: Milliseconds): boolean {
    const { self } = this.core.options
    const forwards = !this.core.faultModel.isByzantine
    for (const [id, round] of this.rounds) {
      if (round.until > now) continue
      if (id !== this.lastSlowId) this.core.counters.slowReadIndexes++
      this.lastSlowId = id
      if (forwards && round.leader !== self) this.requeue(id)
      // A new decision shows the engine where the log ends. A health probe alone must not write.
      if (!forwards && this.count > 0) this.proposals.proposeNothing()
    }
    this.waiting = this.expire(this.waiting, now)
    this.confirmed = this.confirmed.map((one) => ({ ...one, waiting: this.expire(one.waiting, now) }))
    for (const [id, round] of this.rounds) this.rounds.set(id, { ...round, reads: this.expire(round.reads, now) })
    return this.count > 0 || (forwards && this.rounds.size > 0)
  }

  private expire(reads: readonly Waiting<Context>[], now: Milliseconds): Waiting<Context>[] {
    return reads.filter(({ context, deadline }) => {
      if (deadline > now) return true
      this.count--
      this.fail(context, new Unknown('the read timed out', { code: 'timeout' }))
      return false
    })
  }

  stop(): void {
    const rounds = [...this.rounds.values()].flatMap(({ reads }) => reads)
    const confirmed = this.confirmed.flatMap(({ waiting }) => waiting)
    for (const { context } of [...this.waiting, ...rounds, ...confirmed]) {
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
