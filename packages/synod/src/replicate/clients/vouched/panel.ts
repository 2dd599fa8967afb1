// Up to f members of a PBFT cluster may be malicious, so its client (`VouchedClient`) trusts no single one. The client
// sends each request, called a _question_, to all members. It believes a result only when f + 1 voters have signed
// matching _answers_, because at least one of those voters must be honest.
//
// This file manages the client's connections, and discards answers with a bad signature. The caller counts the rest.

import { Rejected, type Failure } from '../../../core/index.ts'
import { isLoopback } from '../../../runtime/member-addresses.ts'
import { refuseIfOtherLineage } from '../calling/cluster-identity.ts'
import { parseAddress } from '../calling/dial.ts'
import { Link } from '../calling/link.ts'
import type { RouterOptions } from '../calling/router.ts'
import { newEndpoint, problemText, recordEndedConnection, toleratedSilenceMs, type Endpoint } from './endpoint.ts'
import type { Overview } from './overview.ts'
import { sizeAllowanceMs } from './proposer-choice.ts'
import { readAnswer, type Answer, type Question } from './statements.ts'
import { answersNeededFrom, type Voters } from './tally.ts'

/** The connection options of any client, such as the members' addresses, together with the members' keys. */
export interface PanelOptions extends RouterOptions {
  /** The voters that the application has configured: each one's name, by its public key. */
  readonly voters: Voters
}

/** The callbacks for one question to one member. */
export interface Asker {
  /** Returns false if the answer is no longer needed. The panel then drops it, and saves verifying the signature. */
  isWaiting(): boolean
  /** Called with an answer that a current voter has signed for this cluster. */
  answered(answer: Answer): void
  /** Called with an error. Errors are not signed, so an error proves nothing about the request's outcome. */
  failed(failure: Failure): void
}

/**
 * The limit for a connection's send buffer. Without it, a member that stops reading could exhaust the client's memory.
 */
const unsentBytesMax = 64 * 2 ** 20

/** An error message quotes at most this many characters about each address. */
const reasonLengthMax = 300

/** A client's connections to all members of a PBFT cluster. */
export class Panel {
  /** The current voters. They begin as the configured ones, and `adopt` replaces them. */
  voters: Voters
  /** The cluster's ID. If the application has not configured it, it is unknown until the first call of `adopt`. */
  private cluster: string | undefined
  /**
   * The first overview, whose lineage the client keeps to. A member's own report of its lineage is not signed, but a
   * false one excludes only that member.
   */
  private firstOverview: Overview | undefined
  private readonly options: PanelOptions
  private readonly onLinksChanged: () => void
  /** For each address: its connection (`link`) if it has one, its latest `problem`, and when to connect again. */
  private readonly endpoints = new Map<string, Endpoint>()
  /** When the client began to need connections, or undefined while it is idle. */
  private busySince: number | undefined
  private hasEverConnected = false

  /** `onLinksChanged` is called whenever a connection becomes usable or ends. */
  constructor(options: PanelOptions, onLinksChanged: () => void) {
    this.options = options
    this.onLinksChanged = onLinksChanged
    this.voters = options.voters
    this.cluster = options.cluster
    for (const address of options.addresses) this.endpoints.set(address, newEndpoint())
  }

  /**
   * The connections that are ready for questions: their member has completed the handshake with a welcome message, and
   * has reported the cluster's lineage.
   */
  get links(): Link[] {
    return [...this.endpoints.values()].flatMap(({ link, isWelcomed }) =>
      link !== undefined && isWelcomed && this.hasLineage(link) ? link : [],
    )
  }

  private hasLineage({ status }: Link): boolean {
    if (this.firstOverview === undefined) return true

    // Synod's members always report a generation. Another program that speaks this protocol may say nothing about its
    // history. Refusing it would gain nothing, because it could as well claim the right lineage.
    const describesHistory = status.generation !== undefined
    return !describesHistory || status.lineage === this.firstOverview.lineage
  }

  /** Called with each status of a member, which may make its connection usable, or show that it never will be. */
  private onStatus(link: Link): void {
    if (!this.hasLineage(link)) refuseIfOtherLineage(link, this.firstOverview?.lineage)
    this.onLinksChanged()
  }

  /** Connects to each address that has no connection, once its pause is over. A busy client calls this periodically. */
  connect(now: number): void {
    this.busySince ??= now
    for (const [address, endpoint] of this.endpoints)
      if (endpoint.link === undefined && now >= endpoint.nextDialAt) this.dial(address, endpoint)
  }

  private dial(address: string, endpoint: Endpoint): void {
    const { tls, client } = this.options

    endpoint.link = new Link({
      address,
      client,
      tls: tls?.(),
      silenceMs: toleratedSilenceMs(endpoint),
      welcomed: (link) => {
        endpoint.isWelcomed = true
        this.hasEverConnected = true
        this.onStatus(link)
      },
      changed: (link) => this.onStatus(link),
      ended: (_link, end) => {
        recordEndedConnection(endpoint, end)
        this.onLinksChanged()
      },
    })
  }

  /**
   * Sends a question to one member, and returns an ID for `link.cancel`. If `proposes` is true, this member also
   * submits the question's commands or queries to the cluster. Otherwise it only reports their outcomes.
   */
  ask(link: Link, question: Question, proposes: boolean, asker: Asker): number {
    const endpoint = this.endpoints.get(link.address)

    const onFailure = (failure: Failure): void => {
      // A denial can make the client give up (see `reasonToGiveUp`). Any other error counts like a closed connection.
      const kind = failure.detail.code === 'denied' ? 'denied' : 'closed'
      if (endpoint?.link === link) endpoint.problem = { kind, reason: failure.message }
      asker.failed(failure)
    }

    const onResponse = (text: string): void => {
      if (!asker.isWaiting()) return

      // The result is undefined unless one of the voters has signed it.
      const answer = readAnswer(question, text, this.voters)
      if (answer === undefined) return onFailure(badSignatureError())

      // While the cluster's ID is still unknown, any ID is accepted.
      const cluster = this.cluster ?? answer.cluster
      if (answer.cluster !== cluster) return onFailure(wrongClusterError(answer.cluster, cluster))

      // A valid answer clears the address's problem, and resets the pause that grows with each ended connection.
      if (endpoint !== undefined) {
        endpoint.problem = undefined
        endpoint.endedConnections = 0
      }
      asker.answered(answer)
    }

    // If this closes the link, the request below fails like any other request on a closed link.
    if (link.channel.unsent > unsentBytesMax) link.close('it does not read its requests')
    return link.request({ type: 'vouch', about: question.about, proposes }, question.text, {
      failed: onFailure,
      text: onResponse,
      // A connection that was closed too early would cost the member yet another copy of the question.
      busyMs: sizeAllowanceMs(question.text.length),
    })
  }

  /**
   * Switches to the cluster ID and the voters in an overview, which is the members' own description of their cluster.
   * The caller must have received the same one from f + 1 members. The panel keeps all configured addresses, and adds
   * the published addresses of voters that the configuration does not list.
   */
  adopt(overview: Overview): void {
    const { cluster, voters } = overview
    const wantedAddresses = new Set(this.options.addresses)
    for (const { key, address } of voters) {
      const isConfigured = this.options.voters.has(key)
      if (!isConfigured && address !== undefined && this.isUsableAddress(address)) wantedAddresses.add(address)
    }

    this.cluster ??= cluster
    this.firstOverview ??= overview
    this.voters = new Map(voters.map(({ key, name }) => [key, name]))

    for (const address of wantedAddresses) if (!this.endpoints.has(address)) this.endpoints.set(address, newEndpoint())

    for (const [address, { link }] of this.endpoints) {
      if (wantedAddresses.has(address)) continue
      this.endpoints.delete(address)
      link?.close('it is no longer a member')
    }
  }

  /**
   * A member may publish a loopback address, which on another host would lead to the wrong process. So such an address
   * is used only if the application has configured a loopback address too.
   */
  private isUsableAddress(address: string): boolean {
    if (parseAddress(address) === undefined) return false
    return !isOnLoopback(address) || this.options.addresses.some(isOnLoopback)
  }

  /**
   * Returns an error if the client should give up, and otherwise undefined. It gives up if so many members deny it that
   * f + 1 answers are impossible, or if it has never reached any member. The f faulty members alone can cause neither.
   */
  reasonToGiveUp(now: number): Rejected | undefined {
    const denying = [...this.endpoints.values()].filter(({ problem }) => problem?.kind === 'denied')
    const possibleAnswers = this.endpoints.size - denying.length
    const neededAnswers = answersNeededFrom(this.voters)
    if (possibleAnswers < neededAnswers) return this.failure('too few members accept this client', 'denied')

    // A client that has never reached any member is probably misconfigured, so it gives up after `firstContactMs`.
    if (this.hasEverConnected) return undefined
    const firstContactDeadline = (this.busySince ?? now) + this.options.firstContactMs
    return now >= firstContactDeadline ? this.failure('cannot connect to any member', 'unreachable') : undefined
  }

  /** Creates an error whose message also says what is wrong with each address that does not work. */
  failure(message: string, code: 'denied' | 'unreachable' | 'no-leader'): Rejected {
    const details = [...this.endpoints].flatMap(([address, endpoint]) => {
      const reason = problemText(endpoint)
      return reason === undefined ? [] : `${address}: ${reason.slice(0, reasonLengthMax)}`
    })
    return new Rejected(details.length === 0 ? message : `${message} (${details.join('; ')})`, { code })
  }

  /**
   * Called when the client becomes idle. It abandons the attempts to connect, which would keep the process alive. It
   * also forgets the problems and pauses, so that the client's next request tries every address at once.
   */
  rest(): void {
    this.busySince = undefined

    for (const endpoint of this.endpoints.values()) {
      if (!endpoint.isWelcomed) endpoint.link?.close('the connection is no longer needed')
      endpoint.problem = undefined
      endpoint.nextDialAt = 0
    }
  }

  close(): void {
    for (const { link } of this.endpoints.values()) link?.close('the client was closed')
  }
}

function isOnLoopback(address: string): boolean {
  return isLoopback(parseAddress(address)?.host ?? '')
}

function badSignatureError(): Rejected {
  return new Rejected('its response has no valid signature of a member: check `signing.publicKeys`', { code: 'denied' })
}

function wrongClusterError(found: string, expected: string): Rejected {
  return new Rejected(`it belongs to cluster ${found}, not to ${expected}`, { code: 'denied' })
}
