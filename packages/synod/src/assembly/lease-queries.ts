import { longestRoundTrip, type Milliseconds, type NodeId } from '../core/index.ts'
import { Member, type MemberCore, type PeerMessage, type RequestTracker } from '../member/index.ts'

type Core = Pick<
  MemberCore,
  'ports' | 'options' | 'state' | 'engine' | 'status' | 'faultModel' | 'timers' | 'sequences' | 'links' | 'transmit'
>

type QueryMessage = Extract<PeerMessage<never>, { type: 'leaseQuery' }>

interface Pending {
  readonly responded: (seconds: number | undefined) => void
  readonly until: Milliseconds
}

/** With more voters, the leader and one follower are not a majority. */
const pairVotersMax = 3

/**
 * Carries the store's lease queries from a follower to the leader as peer messages. A query renews a lease or asks for
 * its remaining time. The store's lessor, which manages the leases, sends and answers them. Nothing is resent.
 *
 * A renewal holds only if no later leader was elected before the client's request. A query names its sender's term, and
 * only the leader of that term responds. Such a response rules out a later leader in two cases: if the sender has
 * completed a linearizable read since the request (`followsRead`), or if the sender and the leader are a quorum, as
 * they are among three voters.
 */
class LeaseQueries implements RequestTracker {
  /**
   * The leader's lessor sets this. It returns the lease's remaining seconds, or undefined to decline the query. Until
   * it is set, all queries are declined.
   */
  responder: ((query: QueryMessage['query']) => number | undefined) | undefined
  /**
   * Gets a renewal that `responder` has declined. It returns true if it will record the renewal in the log and then
   * call `renewed`, or false to decline it too.
   */
  recorder: ((query: QueryMessage['query'], renewed: (seconds: number) => void) => boolean) | undefined
  private readonly core: Core
  private readonly pending = new Map<number, Pending>()
  private sent = 0

  constructor(core: Core) {
    this.core = core
  }

  get outstanding(): number {
    return this.pending.size
  }

  /**
   * Returns false if the query was not sent. Otherwise `responded` gets the lease's remaining seconds, or undefined if
   * the leader declines or does not respond in time.
   */
  send(query: QueryMessage['query'], responded: Pending['responded']): boolean {
    const { status, faultModel, options, state, ports } = this.core
    const { leader, term } = status
    if (faultModel.isByzantine || state.phase !== 'running' || leader === undefined || leader === options.self)
      return false
    // Without a read, this member and the leader must be a quorum. That does not hold for a member that has lost part
    // of its journal, because it may have forgotten a vote in a later term.
    if (!query.followsRead && (status.repairing || status.membership.voters.length > pairVotersMax)) return false

    // The ID is unique across restarts, because responses to the queries from before one may still arrive.
    const id = this.core.sequences.requestId(++this.sent)
    if (!this.core.transmit(leader, { type: 'leaseQuery', term, id, query })) return false

    this.pending.set(id, { responded, until: ports.clock.now() + this.timeout(leader) })
    this.core.timers.ensure('repeat', options.retry)
    return true
  }

  /** A renewal may wait for two commits: the record of lease times that is in flight, and then its own. */
  private timeout(leader: NodeId): Milliseconds {
    const { options, links, status } = this.core
    const commitTime = longestRoundTrip(links, status.membership.voters)
    return options.retry + links.roundTrip(leader) + 2 * commitTime
  }

  handleQuery(from: NodeId, message: QueryMessage): void {
    const respond = (seconds: number | undefined): void => {
      this.core.transmit(from, { type: 'leaseTime', id: message.id, seconds })
    }
    if (!this.mayRespond(from, message)) {
      respond(undefined)
      return
    }

    const seconds = this.responder?.(message.query)
    const respondsLater = seconds === undefined && this.recorder?.(message.query, respond) === true
    if (!respondsLater) respond(seconds)
  }

  private mayRespond(from: NodeId, { term, query }: QueryMessage): boolean {
    const { status, engine, state } = this.core
    if (!status.leading || status.term !== term) return false
    // Another member may already have reported that the lease was revoked, or granted again with a shorter TTL.
    if (state.applied < status.decided) return false
    return query.followsRead || engine.isConfirmedBy?.(from) === true
  }

  /** Passes the leader's response, or undefined for none, to whoever sent the query. */
  settle(id: number, seconds: number | undefined): void {
    const pending = this.pending.get(id)
    this.pending.delete(id)
    pending?.responded(seconds)
  }

  /** Called periodically. Gives up the queries that the links may have dropped. Returns true if any are left. */
  repeat(now: Milliseconds): boolean {
    const overdue = [...this.pending].filter(([, { until }]) => until <= now)
    for (const [id] of overdue) this.settle(id, undefined)
    return this.pending.size > 0
  }

  leaderChanged(): void {
    this.stop()
  }

  /** Gives up all queries, as if they had timed out. */
  stop(): void {
    this.repeat(Infinity)
  }
}

/** A member for the key-value store. Its `leaseQueries` are the `LeaseQueryLink` of the store's lessor. */
export class MemberWithLeases<Message, Durable, Context> extends Member<Message, Durable, Context> {
  readonly leaseQueries: LeaseQueries = this.requests.track(new LeaseQueries(this.core))

  protected override dispatch(from: NodeId, message: PeerMessage<Message>): void {
    if (message.type === 'leaseQuery') this.leaseQueries.handleQuery(from, message)
    else if (message.type === 'leaseTime') this.leaseQueries.settle(message.id, message.seconds)
    else super.dispatch(from, message)
  }
}
