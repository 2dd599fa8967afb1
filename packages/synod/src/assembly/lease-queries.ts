import { longestRoundTrip, type Milliseconds, type NodeId } from '../core/index.ts'
import { Member, type MemberCore, type PeerMessage, type RequestTracker } from '../member/index.ts'
import { RenewalLink } from './renewal-link.ts'

type Core = Pick<
  MemberCore,
  'ports' | 'options' | 'state' | 'status' | 'faultModel' | 'timers' | 'sequences' | 'links' | 'transmit'
>

type QueryMessage = Extract<PeerMessage<never>, { type: 'leaseQuery' }>
type Query = Omit<QueryMessage['query'], 'followsRead'>

/** A query that waits for the leader's response. */
interface Pending {
  readonly responded: (seconds: number | undefined) => void
  /** When the query times out. */
  readonly until: Milliseconds
}

/**
 * Carries lease queries from a follower to the leader, as direct messages that bypass the log. A query renews a lease
 * or asks for its remaining time. Queries are made and answered by the lessor, the part of the store that times the
 * leases. A query that is lost is not sent again, but times out. A Byzantine cluster does not use these queries.
 * A renewal takes the `RenewalLink` first, and a query only if that fails.
 *
 * The danger is a leader that has been replaced without knowing it. For example, a and b are cut off from c, d and e,
 * which elect a new leader. If a still acknowledged b's renewals, the new leader would expire a lease that the client
 * believes it holds.
 *
 * So a query names its sender's term, and only the leader of that term responds. In addition, the sender must have
 * completed a linearizable read since the client's request. That proves that no later leader had been elected by then.
 */
class LeaseQueries implements RequestTracker {
  /**
   * The leader's lessor sets this. It returns the lease's remaining seconds, or undefined to decline the query. Until
   * it is set, all queries are declined.
   */
  responder: ((query: Query) => number | undefined) | undefined
  /**
   * The leader's lessor sets this too. It gets the queries that `responder` has declined, because some renewals must be
   * recorded in the log first. It returns true if it will do that and then call `renewed`, and false to decline.
   */
  recorder: ((query: Query, renewed: (seconds: number) => void) => boolean) | undefined
  private readonly core: Core
  private readonly pending = new Map<number, Pending>()
  private queriesSent = 0

  constructor(core: Core) {
    this.core = core
  }

  get outstanding(): number {
    return this.pending.size
  }

  /**
   * Call this only after a linearizable read. Returns false if the query was not sent. Otherwise `responded` gets the
   * lease's remaining seconds, or undefined if the leader declines or does not respond in time.
   */
  send(query: Query, responded: Pending['responded']): boolean {
    const { status, faultModel, options, state, ports } = this.core
    const { leader, term } = status
    if (faultModel.isByzantine || state.phase !== 'running') return false
    const followsLeader = leader !== undefined && leader !== options.self
    if (!followsLeader) return false

    // `requestId` makes the number unique across restarts, since a response from before a restart may still arrive.
    const id = this.core.sequences.requestId(++this.queriesSent)
    if (!this.core.transmit(leader, { type: 'leaseQuery', term, id, query: { ...query, followsRead: true } }))
      return false

    this.pending.set(id, { responded, until: ports.clock.now() + this.timeout(leader) })
    // This timer calls `repeat` on all request trackers. Here, that checks for timeouts.
    this.core.timers.ensure('repeat', options.retry)
    return true
  }

  /**
   * How long to wait for a response. The leader may have to record the renewal in the log, after an earlier record that
   * is still in flight, so the timeout allows for two commits.
   */
  private timeout(leader: NodeId): Milliseconds {
    const { options, links, status } = this.core
    const commitTime = longestRoundTrip(links, status.membership.voters)
    return options.retry + links.roundTrip(leader) + 2 * commitTime
  }

  handleQuery(from: NodeId, message: QueryMessage): void {
    const respond = (seconds: number | undefined): void => {
      this.core.transmit(from, { type: 'leaseTime', id: message.id, seconds })
    }
    if (!this.mayRespond(message)) {
      respond(undefined)
      return
    }

    const seconds = this.responder?.(message.query)
    if (seconds !== undefined) {
      respond(seconds)
      return
    }

    const respondsLater = this.recorder?.(message.query, respond) === true
    if (!respondsLater) respond(undefined)
  }

  private mayRespond({ term, query }: QueryMessage): boolean {
    const { status, state } = this.core
    if (!status.leading || status.term !== term) return false

    // The leader must have applied everything that is committed. Otherwise, another member may already have told a
    // client that the lease was revoked, or granted again with a shorter TTL.
    if (state.applied < status.decided) return false

    // A follower of 0.5.0 may try without a read first. It makes the read once it is declined.
    return query.followsRead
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
    // At the end of time, every query is overdue.
    this.repeat(Infinity)
  }
}

/** A `Member` that also carries the lease queries and renewals of the key-value store. */
export class MemberWithLeases<Message, Durable, Context> extends Member<Message, Durable, Context> {
  readonly leaseQueries: LeaseQueries = this.requests.track(new LeaseQueries(this.core))
  /** @internal */
  readonly renewalLink: RenewalLink = this.requests.track(new RenewalLink(this.core))

  protected override dispatch(from: NodeId, message: PeerMessage<Message>): void {
    if (message.type === 'leaseQuery') this.leaseQueries.handleQuery(from, message)
    else if (message.type === 'leaseTime') this.leaseQueries.settle(message.id, message.seconds)
    else if (message.type === 'leaseRenewal') this.renewalLink.handleRenewal(from, message)
    else if (message.type === 'leaseRenewed') this.renewalLink.settle(message.id, message.response)
    else super.dispatch(from, message)
  }
}
