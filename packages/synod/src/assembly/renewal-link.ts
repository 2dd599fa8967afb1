import type { Milliseconds, NodeId } from '../core/index.ts'
import type { MemberCore, PeerMessage, RequestTracker } from '../member/index.ts'

type Core = Pick<
  MemberCore,
  'ports' | 'options' | 'state' | 'engine' | 'status' | 'faultModel' | 'timers' | 'sequences' | 'transmit'
>

type RenewalMessage = Extract<PeerMessage<never>, { type: 'leaseRenewal' }>
type ResponseMessage = Extract<PeerMessage<never>, { type: 'leaseRenewed' }>

/** Identifies the client of a forwarded renewal. */
export type RenewalCredentials = RenewalMessage['credentials']
/** The leader's response: the lease's TTL in seconds, 0 if the lease does not exist, or why it was not renewed. */
export type RenewalResponse = ResponseMessage['response']

/** A renewal as the leader receives it. */
export interface ForwardedRenewal extends Pick<RenewalMessage, 'lease' | 'credentials'> {
  /**
   * Whether the leader may act on its own state at once. Otherwise it must first complete a linearizable read, because
   * it may have been replaced, or may not have applied the lease's revocation yet.
   */
  readonly isConfirmed: boolean
}

interface Pending {
  readonly responded: (response: RenewalResponse | 'timed-out') => void
  readonly deadline: Milliseconds
}

/**
 * Carries lease renewals from a follower to the leader, on the channel for urgent messages. Unlike a lease query, a
 * forwarded renewal needs nothing from the follower's state or disk: the leader confirms its own leadership, and checks
 * the client's permissions. So it works at a follower that is far behind. A Byzantine cluster does not use it.
 */
export class RenewalLink implements RequestTracker {
  /** The host sets this, to serve renewals while this member leads. Until then, they are declined. */
  renewer: ((renewal: ForwardedRenewal, respond: (response: RenewalResponse) => void) => void) | undefined
  /** A stopping member does not wait for these renewals, since one that was lost stays pending until its deadline. */
  readonly outstanding: number = 0
  private readonly core: Core
  private readonly pending = new Map<number, Pending>()
  private renewalsSent = 0

  constructor(core: Core) {
    this.core = core
  }

  /**
   * Returns false if the renewal was not sent. Otherwise `responded` is called once, after this method has returned.
   * A renewal that is lost is not sent again, but times out like any other request.
   */
  forward(lease: bigint, credentials: RenewalCredentials, responded: Pending['responded']): boolean {
    const { status, faultModel, options, state, ports } = this.core
    const { leader, term } = status
    if (faultModel.isByzantine || state.phase !== 'running') return false
    if (leader === undefined || leader === options.self) return false

    // A member that is repairing a damaged journal may have forgotten a vote in a later term.
    const confirms = !status.repairing
    // `requestId` makes the number unique across restarts, since a response from before a restart may still arrive.
    const id = this.core.sequences.requestId(++this.renewalsSent)
    if (!this.core.transmit(leader, { type: 'leaseRenewal', term, id, lease, confirms, credentials })) return false

    this.pending.set(id, { responded, deadline: ports.clock.now() + options.proposals.patience })
    this.core.timers.ensure('repeat', options.retry)
    return true
  }

  handleRenewal(from: NodeId, { term, id, lease, confirms, credentials }: RenewalMessage): void {
    const { status, engine, state } = this.core
    const respond = (response: RenewalResponse): void => {
      this.core.transmit(from, { type: 'leaseRenewed', id, response })
    }
    if (!status.leading || this.renewer === undefined) return respond('declined')

    // The sender was still in this term after the client's request. If the two members are a quorum, no later leader
    // existed at that time.
    const isCurrentLeader = confirms && term === status.term && engine.isConfirmedBy?.(from) === true
    const isUpToDate = state.applied >= status.decided
    this.renewer({ lease, credentials, isConfirmed: isCurrentLeader && isUpToDate }, respond)
  }

  /** Passes the response to whoever forwarded the renewal. */
  settle(id: number, response: RenewalResponse | 'timed-out'): void {
    const pending = this.pending.get(id)
    this.pending.delete(id)
    pending?.responded(response)
  }

  repeat(_now: Milliseconds, expired: Milliseconds): boolean {
    const overdue = [...this.pending].filter(([, { deadline }]) => deadline <= expired)
    for (const [id] of overdue) this.settle(id, 'timed-out')
    return this.pending.size > 0
  }

  leaderChanged(): void {
    this.stop()
  }

  /** Gives up all renewals, as if the leader had declined them. */
  stop(): void {
    const ids = [...this.pending.keys()]
    for (const id of ids) this.settle(id, 'declined')
  }
}
