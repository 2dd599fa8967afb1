import { Rejected, type Failure } from '../../../core/index.ts'
import { isLoopback } from '../../../runtime/member-addresses.ts'
import { parseAddress } from '../dial.ts'
import { Link, type LinkEnd } from '../link.ts'
import type { RouterOptions } from '../router.ts'
import type { Overview } from './overview.ts'
import { readAnswer, type Answer, type Question } from './statements.ts'
import { witnessesOf, type Voters } from './tally.ts'

export interface PanelOptions extends RouterOptions {
  readonly voters: Voters
}

/** Receives the one response to a question. */
export interface Asker {
  /** Whether it still needs an answer. Otherwise the signature is not verified. */
  isWaiting(): boolean
  answered(answer: Answer): void
  /** Errors are not signed, so a failure proves nothing. */
  failed(failure: Failure): void
}

/** An address, and the attempts to use it. */
interface Target {
  link: Link | undefined
  isWelcomed: boolean
  /** Why the last connection or question has failed. */
  problem: LinkEnd | undefined
  failures: number
  dialAt: number
}

const silenceMs = 2000
/** The pause before an address is dialed again doubles with each failure, between these limits. */
const pauseMinMs = 25
const pauseMaxMs = 2000
/** A member that does not read must not make the client keep everything that it sends. */
const unsentMax = 64 * 2 ** 20

/**
 * The connections of a `VouchedClient`, the client that trusts no single PBFT member: one to every member. A _question_
 * asks a member for the outcomes of a batch of calls. The panel passes on only the answers that a current voter has
 * signed for this cluster. An _overview_ is the cluster's ID and its voters, on which enough members have agreed.
 */
export class Panel {
  voters: Voters
  /** Undefined until the first overview, unless it is given. */
  private cluster: string | undefined
  private readonly options: PanelOptions
  private readonly changed: () => void
  private readonly targets = new Map<string, Target>()
  /** Since when the client has had work, and so has needed connections. */
  private neededSince: number | undefined
  private hasReachedMember = false

  /** `changed` is called when a connection has become usable, or has ended. */
  constructor(options: PanelOptions, changed: () => void) {
    this.options = options
    this.changed = changed
    this.voters = options.voters
    this.cluster = options.cluster
    for (const address of options.addresses) this.targets.set(address, newTarget())
  }

  /** The connections that take questions. */
  get links(): Link[] {
    return [...this.targets.values()].flatMap(({ link, isWelcomed }) => (link !== undefined && isWelcomed ? link : []))
  }

  /**
   * With `proposes`, the member also proposes the batch. Returns the ID with which the link can cancel the question.
   */
  ask(link: Link, question: Question, proposes: boolean, asker: Asker): number {
    const target = this.targets.get(link.address)
    const failed = (failure: Failure): void => {
      const kind = failure.detail.code === 'denied' ? 'denied' : 'closed'
      if (target?.link === link) target.problem = { kind, reason: failure.message }
      asker.failed(failure)
    }

    if (link.channel.unsent > unsentMax) link.close('it does not read its requests')
    return link.request({ type: 'vouch', about: question.about, proposes }, question.text, {
      failed,
      text: (text) => {
        if (!asker.isWaiting()) return

        const answer = readAnswer(question, text, this.voters)
        if (answer === undefined) return failed(unsigned())

        const cluster = this.cluster ?? answer.cluster
        if (answer.cluster !== cluster) return failed(ofOtherCluster(answer.cluster, cluster))

        if (target !== undefined) Object.assign(target, { problem: undefined, failures: 0 })
        asker.answered(answer)
      },
    })
  }

  /** Follows a membership for which enough members have vouched. The given addresses are always kept. */
  adopt({ cluster, voters }: Overview): void {
    const added = voters.filter(({ key }) => !this.options.voters.has(key))
    const learned = added.flatMap(({ address }) => (address !== undefined && this.mayDial(address) ? address : []))
    const addresses = new Set([...this.options.addresses, ...learned])

    this.cluster ??= cluster
    this.voters = new Map(voters.map(({ key, name }) => [key, name]))
    for (const address of addresses) if (!this.targets.has(address)) this.targets.set(address, newTarget())

    for (const [address, { link }] of this.targets) {
      if (addresses.has(address)) continue
      this.targets.delete(address)
      link?.close('it is no longer a member')
    }
  }

  /** A member's loopback address means something else on another host. */
  private mayDial(address: string): boolean {
    if (parseAddress(address) === undefined) return false
    return !isOnLoopback(address) || this.options.addresses.some(isOnLoopback)
  }

  /** Called periodically while the client has work. */
  connect(now: number): void {
    this.neededSince ??= now
    for (const [address, target] of this.targets)
      if (target.link === undefined && now >= target.dialAt) this.dial(address, target)
  }

  private dial(address: string, target: Target): void {
    const { tls, client } = this.options

    target.link = new Link({
      address,
      client,
      tls: tls?.(),
      // A slow link or a busy member is eventually given enough time.
      silenceMs: silenceMs * (target.problem?.kind === 'silent' ? Math.min(1 + target.failures, 8) : 1),
      welcomed: () => {
        target.isWelcomed = true
        this.hasReachedMember = true
        this.changed()
      },
      ended: (_, end) => {
        const problem = target.isWelcomed ? explained(end) : end
        const pause = Math.min(pauseMaxMs, pauseMinMs * 2 ** target.failures)
        target.failures++
        Object.assign(target, { link: undefined, isWelcomed: false, problem, dialAt: performance.now() + pause })
        this.changed()
      },
    })
  }

  /** Returns why it is useless to wait for answers, if it is. The faulty members alone cannot cause such a failure. */
  finalFailure(now: number): Rejected | undefined {
    const denials = [...this.targets.values()].filter(({ problem }) => problem?.kind === 'denied')
    const others = this.targets.size - denials.length
    // The witnesses are the f + 1 members whose matching answers prove an outcome.
    if (others < witnessesOf(this.voters)) return this.failure('too few members accept this client', 'denied')

    // A client that has never reached a member is probably misconfigured, so it gives up sooner.
    const isHopeless = !this.hasReachedMember && now >= (this.neededSince ?? now) + this.options.firstContactMs
    return isHopeless ? this.failure('cannot connect to any member', 'unreachable') : undefined
  }

  /** Returns an error with this message, and with what is known about each address that does not work. */
  failure(message: string, code: 'denied' | 'unreachable' | 'no-leader'): Rejected {
    const reasons = [...this.targets].flatMap(([address, { isWelcomed, problem, link }]) => {
      const reason = problem?.reason ?? (isWelcomed ? link?.status.problem : 'no response yet')
      return reason === undefined ? [] : `${address}: ${reason.slice(0, 300)}`
    })
    return new Rejected(reasons.length === 0 ? message : `${message} (${reasons.join('; ')})`, { code })
  }

  /** Stops connecting, which would keep the process alive. The next call tries every address again. */
  rest(): void {
    this.neededSince = undefined

    for (const target of this.targets.values()) {
      if (!target.isWelcomed) target.link?.close('the connection is no longer needed')
      Object.assign(target, { problem: undefined, dialAt: 0 })
    }
  }

  close(): void {
    for (const { link } of this.targets.values()) link?.close('the client was closed')
  }
}

function newTarget(): Target {
  return { link: undefined, isWelcomed: false, problem: undefined, failures: 0, dialAt: 0 }
}

function isOnLoopback(address: string): boolean {
  return isLoopback(parseAddress(address)?.host ?? '')
}

/**
 * Adds a likely cause to a denial that follows a welcome. A release without signed answers welcomes this client, and
 * refuses the connection at its first question.
 */
function explained(end: LinkEnd): LinkEnd {
  if (end.kind !== 'denied') return end
  return { kind: 'denied', reason: `its Synod release may be too old for a client with \`signing\`: ${end.reason}` }
}

function ofOtherCluster(found: string, expected: string): Rejected {
  return new Rejected(`it belongs to cluster ${found}, not to ${expected}`, { code: 'denied' })
}

function unsigned(): Rejected {
  return new Rejected('its response has no valid signature of a member: check `signing.publicKeys`', { code: 'denied' })
}
