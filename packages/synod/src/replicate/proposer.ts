import { hasGivenUp, isError, Rejected, Unknown, type Caller, type Failure } from '../core/index.ts'
import { encodeValue, fingerprintOf, isClientCall, isName, rejectionOf } from '../machine/index.ts'
import type { ClientCall, MachineContext, Outcome, Thrown } from '../machine/index.ts'
import { abortedBefore, abortedMeanwhile } from './abort.ts'
import type { ClusterClock } from './cluster-clock.ts'
import { asRejected, deferred, type LocalMember } from './local-member.ts'
import { CallStats } from './monitoring/call-stats.ts'
import type { Rejections } from './rejections.ts'
import type { Upgrades } from './upgrades.ts'

interface ProposerParts {
  readonly member: Pick<
    LocalMember,
    'self' | 'incarnation' | 'now' | 'enter' | 'submit' | 'send' | 'isQueued' | 'refusal' | 'explained'
  >
  readonly rejections: Pick<Rejections, 'isFinal'>
  readonly upgrades: Pick<Upgrades, 'isReady' | 'ready' | 'timestamp'>
  /** See `markCommand`. */
  readonly mark: (text: string) => string
  /** Returns why commands must wait instead of being sent, if so. */
  readonly obstacle: (hasKeys: boolean) => string | undefined
  readonly clock: Pick<ClusterClock, 'reading'>
  readonly state: { readonly isFinalized: boolean }
  readonly timeout: number
  readonly keyRetention: number
}

export interface ProposalOptions {
  readonly signal?: AbortSignal | undefined
  readonly key?: string | undefined
  /** The encoded request that a repeated `key` must match. Default: the command. */
  readonly request?: string
  readonly client?: ClientCall | undefined
  /** The client in another process that waits for the result. */
  readonly remote?: Caller | undefined
}

/** Limits on the commands in flight. They leave capacity within the member's own limits for all other operations. */
const inFlightMax = 5000
const bytesInFlightMax = 32 * 1024 * 1024

/** The proposer's view of its session. */
interface Session {
  readonly number: number
  last: number
}

/** A proposal with its sequence number, which it keeps for all attempts. */
class Numbered implements MachineContext {
  readonly proposal: Proposal
  readonly session: Session
  readonly sequence: number
  /** The command as it is written to the log. */
  readonly text: string
  /** The size of its operation. */
  bytes = 0
  /** Set if an attempt may still be applied. */
  unknown: Unknown | undefined
  /** Whether it will never be sent again. */
  isRetired = false
  private readonly proposer: Proposer

  constructor(proposer: Proposer, proposal: Proposal, session: Session, text: string) {
    this.text = text
    this.proposer = proposer
    this.proposal = proposal
    this.session = session
    this.sequence = ++session.last
  }

  get caller(): Caller {
    return this.proposal
  }

  /** Whether it may have been applied, or may still be even if its caller gives up now. */
  get mayBeApplied(): boolean {
    return this.unknown !== undefined || !this.proposer.isQueued(this)
  }

  applied(outcome: Outcome | undefined): void {
    this.proposer.applied(this, outcome)
  }

  readable(): void {}

  failed(failure: Failure): void {
    this.proposer.failed(this, failure)
  }
}

/**
 * Proposes commands so that each is applied at most once, however often it is retried. Each command has a sequence
 * number within a session that all members remember. Commands are sent in the order of their calls, and wait here while
 * too many are in flight.
 *
 * Every command passes through this class, so the usual path creates no promise but the caller's.
 */
export class Proposer {
  /** Calls `advance` soon. It may be called inside the member. */
  readonly schedule: () => void = deferred(() => this.advance())
  readonly stats: CallStats
  private readonly parts: ProposerParts
  private readonly member: ProposerParts['member']
  private readonly unsent = new Queue<Proposal>()
  /** In the order of their sequence numbers. The first one is never retired. */
  private readonly sent = new Queue<Numbered>()
  private readonly failures: (readonly [Numbered, Failure])[] = []
  private inFlight = 0
  private bytesInFlight = 0
  private session: Session | undefined
  private isOpening = false
  /** Whether a command has had a key, which needs the time even at version 0. */
  private hasKeys = false

  constructor(parts: ProposerParts) {
    this.parts = parts
    this.member = parts.member
    this.stats = new CallStats(parts.member.now)
  }

  /** Number of commands that are in flight or wait to be sent. */
  get count(): number {
    return this.inFlight + this.unsent.length
  }

  /**
   * Returns the state machine's response. Throws `Rejected`, `Unknown`, or `NotPlain` if the command cannot be encoded.
   */
  propose(command: unknown, { signal, key, request, client, remote }: ProposalOptions = {}): Promise<unknown> {
    return new Promise((resolve, reject) => {
      if (key !== undefined && !isName(key))
        throw new Rejected('`key` must be a string of 1 to 256 characters', { code: 'malformed' })
      if (client !== undefined && !isClientCall(client))
        throw new Rejected('the client has sent an invalid ID or sequence number', { code: 'malformed' })
      this.hasKeys ||= key !== undefined
      const began = this.member.now()
      const text = encodeValue(command, 'command')
      const proposal = new Proposal(
        text,
        began,
        began + this.parts.timeout,
        this.member.now,
        this.stats,
        resolve,
        reject,
      )
      if (key !== undefined) proposal.key = { name: key, fingerprint: fingerprintOf(request ?? proposal.text) }
      proposal.client = client
      proposal.remote = remote
      if (signal !== undefined) proposal.abortWith(signal)
      this.unsent.push(proposal)
      this.schedule()
    })
  }

  isQueued(numbered: Numbered): boolean {
    return this.member.isQueued(numbered)
  }

  /** Sends what can be sent. Also called periodically, outside the member. */
  advance(): void {
    if (this.failures.length > 0) this.retryFailures()
    const { refusal } = this.member
    if (refusal !== undefined) return this.end(refusal)
    if (this.unsent.length === 0) return
    const { session } = this
    // Until the member has read its directory, a session would look like one of an earlier start, and expire at once.
    if (session === undefined) return this.isOpening || this.member.incarnation() === 0 ? undefined : void this.open()
    const obstacle = this.parts.obstacle(this.hasKeys)
    if (obstacle !== undefined)
      return this.rejectUnsent(this.member.now(), () => new Rejected(obstacle, { code: 'no-leader' }))
    this.member.enter(() => this.sendUnsent(session))
    if (this.unsent.length > 0) this.rejectUnsent(this.member.now(), overloaded)
  }

  private async open(): Promise<void> {
    this.isOpening = true
    const { upgrades, member } = this.parts
    const notReady = upgrades.isReady ? undefined : await upgrades.ready(this.unsent.first?.until ?? 0)
    const opened =
      notReady ?? (await member.submit({ type: 'open', member: member.self, opening: member.incarnation() }))
    this.isOpening = false
    // If the session was opened but the response was lost, it simply expires.
    if (isError(opened))
      this.rejectUnsent(isRetryable(opened) ? this.member.now() : Infinity, () =>
        opened instanceof Unknown ? asRejected(opened) : opened,
      )
    else this.session = { number: opened.session, last: 0 }
    this.advance()
  }

  private sendUnsent(session: Session): void {
    while (this.inFlight < inFlightMax && this.bytesInFlight < bytesInFlightMax) {
      const proposal = this.unsent.shift()
      if (proposal === undefined) return
      if (proposal.isSettled) continue
      const text = this.marked(proposal)
      if (text === undefined) continue
      const numbered = new Numbered(this, proposal, session, text)
      proposal.sentAs = numbered
      this.sent.push(numbered)
      this.inFlight++
      numbered.bytes = this.send(numbered)
      this.bytesInFlight += numbered.bytes
    }
  }

  /** Needs an open session, by which time this member knows its peers. Returns undefined if it rejects the command. */
  private marked(proposal: Proposal): string | undefined {
    try {
      if ((proposal.key ?? proposal.client) !== undefined && !this.parts.state.isFinalized) throw notFinalized()
      return this.parts.mark(proposal.text)
    } catch (error) {
      if (!(error instanceof Rejected)) throw error
      proposal.reject(error)
      return undefined
    }
  }

  private send(numbered: Numbered): number {
    const { session, sequence, text } = numbered
    const oldest = this.sent.first
    // Commands of an expired session may still be ahead of this session's.
    const lowest = oldest?.session === session ? oldest.sequence : 1
    const time = this.parts.upgrades.timestamp()
    const { key: given, client } = numbered.proposal
    const key = given && {
      name: given.name,
      fingerprint: given.fingerprint,
      time: this.parts.clock.reading,
      retention: this.parts.keyRetention,
    }
    return this.member.send(
      { type: 'command', session: session.number, sequence, lowest, text, time, key, client },
      numbered,
    )
  }

  /** Called inside the member. `outcome` is undefined if the session has expired. */
  applied(numbered: Numbered, outcome: Outcome | undefined): void {
    const { proposal } = numbered
    this.retire(numbered)
    if (outcome?.type === 'answer') return proposal.resolve(outcome.answer)
    if (outcome?.type === 'thrown') return void this.rejectOnceFinal(proposal, outcome)
    if (outcome?.type === 'refused')
      return proposal.reject(new Rejected(refusals[outcome.code], { code: outcome.code }))
    if (outcome !== undefined || numbered.unknown !== undefined) return proposal.reject(forgotten(outcome))
    // The command was not applied. Its next attempt has a new session.
    if (this.session === numbered.session) this.session = undefined
    proposal.sentAs = undefined
    this.unsent.push(proposal)
    this.schedule()
  }

  private async rejectOnceFinal(proposal: Proposal, thrown: Thrown): Promise<void> {
    const isFinal = await this.parts.rejections.isFinal(thrown, proposal.until)
    proposal.reject(isFinal ? rejectionOf(thrown) : unconfirmed(thrown))
  }

  /** Called inside the member. */
  failed(numbered: Numbered, failure: Failure): void {
    this.failures.push([numbered, failure])
    this.schedule()
  }

  private retryFailures(): void {
    const now = this.member.now()
    for (const [numbered, reported] of this.failures.splice(0)) {
      const { proposal } = numbered
      const failure = this.member.explained(reported)
      if (failure instanceof Unknown) numbered.unknown = failure
      if (isRetryable(failure) && now < proposal.until && !hasGivenUp(proposal)) {
        this.member.enter(() => this.send(numbered))
        continue
      }
      this.retire(numbered)
      // Whatever became of this attempt, an earlier one may still be applied.
      proposal.reject(numbered.unknown ?? failure)
    }
  }

  private retire(numbered: Numbered): void {
    numbered.isRetired = true
    this.inFlight--
    this.bytesInFlight -= numbered.bytes
    while (this.sent.first?.isRetired === true) this.sent.shift()
    if (this.unsent.length > 0) this.schedule()
  }

  /** Rejects the unsent commands whose timeout has passed at `time`. */
  private rejectUnsent(time: number, failure: () => Failure): void {
    while (this.unsent.first !== undefined && this.unsent.first.until <= time) this.unsent.shift()?.reject(failure())
  }

  /** The member has stopped, perhaps without responding. */
  private end(refusal: Rejected): void {
    this.rejectUnsent(Infinity, () => refusal)
    for (let oldest = this.sent.first; oldest !== undefined; oldest = this.sent.first) {
      this.retire(oldest)
      oldest.proposal.reject(new Unknown(refusal.message, { code: 'stopping' }))
    }
  }
}

const refusals = {
  'key-reused': 'this idempotency key was already used for a different command or input: give each request its own key',
  'too-many-keys':
    'the idempotency keys have reached their limit of 256 MiB, and none has expired yet: lower `keyRetention`, or return smaller results',
  expired: 'the cluster no longer remembers this client’s earlier calls',
} as const

function notFinalized(): Rejected {
  return new Rejected(
    'idempotency keys and clients need a finalized upgrade: run this Synod release on all members, and finalize it',
    { code: 'malformed' },
  )
}

function overloaded(): Rejected {
  return new Rejected('timed out while earlier commands were in flight: the command was not applied', {
    code: 'overloaded',
  })
}

function forgotten(outcome: Outcome | undefined): Unknown {
  const message =
    outcome === undefined
      ? 'the session expired before the result arrived: the command may have been applied'
      : 'the command was applied, but its result was too large to be kept for a retry'
  return new Unknown(message, { code: 'forgotten' })
}

function unconfirmed({ message }: Thrown): Unknown {
  return new Unknown(
    `\`apply\` threw an error on this member, but a majority has not confirmed the rejection: ${message}`,
    { code: 'timeout' },
  )
}

/** Whether the same operation may succeed at the next attempt. */
function isRetryable({ detail }: Failure): boolean {
  if (detail.code === 'overloaded') return detail.limit === 'queue'
  return detail.code === 'timeout' || detail.code === 'no-leader'
}

/** One call of `propose`: its command, and the promise that its caller waits for. */
class Proposal implements Caller {
  /** The encoded command. */
  readonly text: string
  /** The command is not sent, or sent again, after this time. */
  readonly until: number
  key: { readonly name: string; readonly fingerprint: number } | undefined
  client: ClientCall | undefined
  remote: Caller | undefined
  /** Set once the member has the command. */
  sentAs: Numbered | undefined
  /** Whether the caller has its response. */
  isSettled = false
  private readonly began: number
  private readonly now: () => number
  private readonly stats: CallStats
  private readonly onAnswer: (answer: unknown) => void
  private readonly onFailure: (failure: Failure) => void
  private signal: AbortSignal | undefined

  constructor(
    text: string,
    began: number,
    until: number,
    now: () => number,
    stats: CallStats,
    resolve: (answer: unknown) => void,
    reject: (failure: Failure) => void,
  ) {
    this.text = text
    this.began = began
    this.until = until
    this.now = now
    this.stats = stats
    this.onAnswer = resolve
    this.onFailure = reject
  }

  get cancelled(): boolean {
    return this.isSettled || this.remote?.cancelled === true
  }

  /** A remote caller has its own timeout, and sends the command again if this member's is shorter. */
  get timeLeft(): number | undefined {
    return this.remote === undefined ? this.until - this.now() : this.remote.timeLeft
  }

  abortWith(signal: AbortSignal): void {
    this.signal = signal
    if (signal.aborted) this.handleEvent()
    else signal.addEventListener('abort', this)
  }

  /** Called by the signal. */
  handleEvent(): void {
    const { signal } = this
    if (signal === undefined) return

    const mayBeApplied = this.sentAs?.mayBeApplied === true
    this.reject(mayBeApplied ? abortedMeanwhile(signal) : abortedBefore(signal))
  }

  resolve(answer: unknown): void {
    if (!this.isSettled) this.stats.succeeded(this.began)
    this.settle()
    this.onAnswer(answer)
  }

  reject(failure: Failure): void {
    if (!this.isSettled) this.stats.failed(failure)
    this.settle()
    this.onFailure(failure)
  }

  private settle(): void {
    this.isSettled = true
    this.signal?.removeEventListener('abort', this)
  }
}

/** A first-in, first-out queue. `Array.shift` would copy a long array on each call. */
class Queue<Item> {
  private items: (Item | undefined)[] = []
  private start = 0

  get first(): Item | undefined {
    return this.items[this.start]
  }

  get length(): number {
    return this.items.length - this.start
  }

  push(item: Item): void {
    this.items.push(item)
  }

  shift(): Item | undefined {
    if (this.length === 0) return undefined
    const item = this.items[this.start]
    this.items[this.start++] = undefined
    if (this.start >= 1024 && this.start >= this.length) {
      this.items = this.items.slice(this.start)
      this.start = 0
    }
    return item
  }
}
