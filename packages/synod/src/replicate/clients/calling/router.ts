import { Rejected } from '../../../core/index.ts'
import { isLoopback } from '../../../runtime/member-addresses.ts'
import { ClusterIdentity } from './cluster-identity.ts'
import { parseAddress, type ClientSecurity } from './dial.ts'
import { Link, type LinkEnd } from './link.ts'
import { Target } from './target.ts'

export interface RouterOptions {
  readonly addresses: readonly string[]
  /** Returns the certificates or the keys for the next connection. */
  readonly tls: (() => ClientSecurity) | undefined
  /** The ID of this client. */
  readonly client: string
  /** The ID of the cluster that the members must belong to. If it is undefined, the first members to respond decide. */
  readonly cluster: string | undefined
  /** How long to try before the first member is reached, in milliseconds. */
  readonly firstContactMs: number
}

interface RouterEvents {
  /** `advance` should be called soon. */
  changed(): void
  /** It is useless to wait for a connection. */
  failed(failure: Rejected): void
}

/**
 * How useful a member is to a client. Higher is better. The rank follows from the `status` that the member has last
 * reported: its own name (`member`), the `leader` that it knows, and the `problem`, if any, that keeps it from serving.
 */
const ranks = { none: 0, unready: 1, leaderless: 2, follower: 3, leader: 4 }

function rankOf(link: Link | undefined): number {
  if (link === undefined) return ranks.none

  const { member, leader, problem } = link.status
  if (problem !== undefined) return ranks.unready
  if (leader === undefined) return ranks.leaderless
  return leader === member ? ranks.leader : ranks.follower
}

/**
 * Whether a member's calls in flight are worth waiting for. If only the leader runs commands, that includes a member
 * without a leader. It counts the leaders that each command has blocked, and another member would start that anew.
 */
function mayCompleteCalls(link: Link): boolean {
  const lowestRank = link.status.runsOnLeader === true ? ranks.leaderless : ranks.follower
  return rankOf(link) >= lowestRank
}

/** How long the router waits for an address that has not responded, before it goes on with another one. */
const dialStaggerMs = 200
/** The pause before an address is tried again doubles with each attempt, up to a maximum. */
const pauseMinMs = 25
const pauseMaxMs = 1000
/**
 * Replaces `pauseMaxMs` while a follower serves the client, because reaching the leader is then only an optimization.
 */
const pauseForLeaderMaxMs = 30_000

/**
 * Chooses the member to which a client's `Dispatcher` sends its calls, and keeps a connection to it. Every member
 * serves all calls, so the leader is only preferred: a connection is replaced once a better one is established.
 *
 * A connection, or _link_, goes through these stages, and may end in any of them:
 *
 * 1. Dialing: the handshake is in progress.
 * 2. Welcomed: the member has completed the handshake, and reported its status. The link waits in `welcomed`.
 * 3. Chosen: the link ranks higher than the current one, and becomes `link`. Otherwise it is closed.
 * 4. Draining: it was replaced or fell silent, and stays open in `draining` for its calls in flight.
 *
 * `advance` chooses among the welcomed links, learns the other members' addresses from the chosen one, and dials
 * further addresses until it has reached the leader.
 */
export class Router {
  /** The connection for new calls. */
  link: Link | undefined
  private readonly options: RouterOptions
  private readonly events: RouterEvents
  /**
   * The members' addresses, from the options and from what members have reported. Each has a `Target`, with:
   *
   * - `dialing`: its link in stage 1 or 2, if it has one.
   * - `attempts`: how often it was dialed since it last served a call, or since the leader changed.
   * - `end` and `endedAt`: why and when its last link ended.
   */
  private readonly targets = new Map<string, Target>()
  /** Replaced and silent connections, which stay open for their calls in flight. */
  private readonly draining = new Set<Link>()
  /** Connections that have completed their handshake, and are neither chosen nor closed yet. */
  private readonly welcomed = new Set<Link>()
  /** Scales this client's pauses, so that many clients do not all reconnect at the same moment. */
  private readonly jitter = 0.5 + Math.random() / 2
  /** Keeps the client with one cluster. */
  private readonly cluster: ClusterIdentity
  /** The status from which the addresses were last learned. Undefined if the client has never reached a member. */
  private learnedStatus: Link['status'] | undefined
  /** Since when the client has been looking for a connection, or for a better one. */
  private neededSince: number | undefined
  /** When the oldest connection in `welcomed` completed its handshake. */
  private firstWelcomeAt = 0
  /** When any address was last dialed. */
  private dialedAt = -Infinity

  constructor(options: RouterOptions, events: RouterEvents) {
    this.options = options
    this.events = events
    this.cluster = new ClusterIdentity(options.cluster)
    for (const address of options.addresses) this.targets.set(address, new Target())
  }

  /** Why a command cannot be sent now. */
  get obstacle(): Rejected | undefined {
    if (this.link === undefined) return this.unreachable('unreachable')
    const { member, problem } = this.link.status
    return problem === undefined ? undefined : new Rejected(`member ${member}: ${problem}`, { code: 'no-leader' })
  }

  private unreachable(code: 'unreachable' | 'denied'): Rejected {
    const reasons = [...this.targets].map(([address, { end }]) => `${address}: ${end?.reason ?? 'no response yet'}`)
    return new Rejected(`cannot connect to any member (${reasons.join('; ')})`, { code })
  }

  /** Called after `changed`, and periodically while the client has calls, in which case `isNeeded` is true. */
  advance(isNeeded: boolean): void {
    const now = performance.now()
    if (this.welcomed.size > 0) this.chooseAmongWelcomed(now)
    // Each new status from a member is a new object, so `!==` detects it.
    if (this.link !== undefined && this.link.status !== this.learnedStatus) this.learnAddresses(this.link)

    // Close a draining connection once its calls are done, or if its member can no longer complete them.
    for (const link of this.draining)
      if (link.isIdle || !mayCompleteCalls(link)) link.close(link.status.problem ?? 'it is not the leader')

    // Keep looking until the leader is connected.
    if (!isNeeded || rankOf(this.link) === ranks.leader) return
    this.neededSince ??= now
    const failure = this.link === undefined ? this.reasonToGiveUp(now - this.neededSince) : undefined
    if (failure === undefined) this.dialDueAddresses(now)
    else this.fail(failure)
  }

  /** Whether a handshake is in progress. */
  private get isDialing(): boolean {
    return [...this.targets.values()].some(({ dialing }) => dialing !== undefined && !this.welcomed.has(dialing))
  }

  /** Switches to a welcomed connection if it is better than the current one, and closes the others. */
  private chooseAmongWelcomed(now: number): void {
    if (!this.cluster.isKnown) {
      // The client does not know its cluster yet, so wait briefly for the other addresses. If one of them is wrong,
      // commands would otherwise go to whichever cluster responds first.
      if (this.isDialing && now < this.firstWelcomeAt + dialStaggerMs) return

      const conflict = this.cluster.learnFrom([...this.welcomed])
      if (conflict !== undefined) return this.fail(conflict)
    }

    for (const link of this.welcomed) {
      if (this.cluster.refuseIfForeign(link)) continue

      if (rankOf(link) > rankOf(this.link)) this.switchTo(link)
      else link.close(link.status.problem ?? 'it is not the leader')
    }
  }

  private switchTo(link: Link): void {
    const replaced = this.link
    this.link = link
    this.welcomed.delete(link)

    this.targets.get(link.address)?.noteChosen()
    if (replaced !== undefined) this.drain(replaced)
  }

  /** Keeps the link open for its calls in flight. Its streams are ended, so that they continue on another link. */
  private drain(link: Link): void {
    this.draining.add(link)
    link.interruptStreams()
  }

  /** Takes the members' addresses from a link's status. The addresses in the options are always kept. */
  private learnAddresses(link: Link): void {
    const { status } = link
    const addresses = new Set([...this.options.addresses, ...usableAddresses(link)])
    for (const address of addresses) if (!this.targets.has(address)) this.targets.set(address, new Target())

    for (const [address, target] of this.targets) {
      // After a change of leader, every address is worth trying again soon.
      if (status.leader !== this.learnedStatus?.leader) target.attempts = 0

      // Forget an address that is no longer listed, unless the member reports a problem: its list may then be outdated.
      if (addresses.has(address) || status.problem !== undefined) continue
      target.dialing?.close('it is no longer a member')
      this.targets.delete(address)
    }

    this.learnedStatus = status
  }

  /** Returns why it is useless to keep trying, if it is. A client that has never reached a member gives up sooner. */
  private reasonToGiveUp(waitedMs: number): Rejected | undefined {
    if (this.cluster.conflict !== undefined) return this.cluster.conflict

    // The `kind` of an address's `end` says how it failed, and is undefined if it has not. The kind `denied` means that
    // one side does not accept the other, so that trying again is useless.
    const kinds = [...this.targets.values()].map(({ end }) => end?.kind)
    if (this.welcomed.size > 0 || kinds.includes(undefined)) return undefined
    if (kinds.every((kind) => kind === 'denied')) return this.unreachable('denied')

    // Only a client that has never reached a member stops after `firstContactMs`. Any other keeps trying.
    const hasReachedMember = this.learnedStatus !== undefined
    if (hasReachedMember || waitedMs < this.options.firstContactMs) return undefined
    return this.unreachable(kinds.includes('denied') ? 'denied' : 'unreachable')
  }

  private fail(failure: Rejected): void {
    this.rest()
    this.events.failed(failure)
  }

  /**
   * Returns the addresses whose pause has passed, beginning with the one that has waited longest. If a follower is
   * already connected, only the leader's address is of interest.
   */
  private dueTargets(now: number): [address: string, target: Target][] {
    // The status of the connected member, if that is a follower. Its `addresses` are by member name.
    const follower = rankOf(this.link) === ranks.follower ? this.link?.status : undefined
    const leaderAddress = follower?.leader === undefined ? undefined : follower.addresses[follower.leader]
    const pauseMax = follower === undefined ? pauseMaxMs : pauseForLeaderMaxMs

    const due = [...this.targets].filter(([address, { dialing, endedAt, attempts }]) => {
      if (follower !== undefined && address !== leaderAddress) return false

      const pause = this.jitter * Math.min(pauseMax, pauseMinMs * 2 ** attempts)
      return dialing === undefined && now >= endedAt + pause
    })
    return due.toSorted(([, a], [, b]) => a.endedAt - b.endedAt)
  }

  private dialDueAddresses(now: number): void {
    for (const [address, target] of this.dueTargets(now)) {
      // Give a handshake in progress a head start before dialing the next address. The exception is a client that does
      // not know its cluster yet. It dials all addresses at once, to check that they lead to the same cluster.
      if (this.cluster.isKnown && this.isDialing && now < this.dialedAt + dialStaggerMs) return
      this.dialedAt = now
      this.dial(address, target)
    }
  }

  /**
   * Opens a link, which reports back through four callbacks:
   *
   * - `welcomed`: the handshake is complete.
   * - `changed`: the member has sent a new status, or the link accepts more output.
   * - `fellSilent`: calls are in flight, and the member has sent nothing for at least `silenceMs`.
   * - `ended`: the link is closed. This call is the last.
   */
  private dial(address: string, target: Target): void {
    target.attempts++
    target.dialing = new Link({
      address,
      tls: this.options.tls?.(),
      client: this.options.client,
      silenceMs: target.silenceMs,
      welcomed: (link) => {
        if (this.cluster.refuseIfOtherHistory(link)) return
        if (this.welcomed.size === 0) this.firstWelcomeAt = performance.now()
        this.welcomed.add(link)
        this.events.changed()
      },
      changed: (link) => {
        if (!this.cluster.refuseIfOtherHistory(link)) this.events.changed()
      },
      fellSilent: (link, end) => {
        this.stopUsing(link, target, end)
        this.drain(link)
      },
      ended: (link, end) => {
        this.stopUsing(link, target, end)
        this.draining.delete(link)
      },
    })
  }

  /** Called when a link has ended or fallen silent. Stops using it, and notes the failure in its target. */
  private stopUsing(link: Link, target: Target, end: LinkEnd): void {
    if (this.link === link) this.link = undefined
    this.welcomed.delete(link)
    target.noteEnded(link, end)
    this.events.changed()
  }

  /**
   * Called when the client is idle. Stops dialing, which would keep the process alive, and forgets earlier failures.
   */
  rest(): void {
    this.neededSince = undefined
    for (const target of this.targets.values()) {
      target.dialing?.close('the connection is no longer needed')
      target.end = undefined
    }
  }

  close(): void {
    this.rest()
    for (const link of [this.link, ...this.draining]) link?.close('the client was closed')
  }
}

/**
 * Returns the addresses from a member's status that this client can dial. Loopback addresses mean something else on
 * another host, or at this end of a forwarded port.
 */
function usableAddresses({ address, status: { member, addresses } }: Link): string[] {
  const dialed = parseAddress(address)
  // If the member was reached over loopback at the very port that it publishes, this client runs on the same host.
  const isLocal =
    dialed !== undefined && isLoopback(dialed.host) && dialed.port === parseAddress(addresses[member])?.port

  return Object.values(addresses).filter((text) => {
    const host = parseAddress(text)?.host
    return host !== undefined && (isLocal || !isLoopback(host))
  })
}
