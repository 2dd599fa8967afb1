/**
 * The first and the last stage of a command, on the member that has its caller. The proposer gets each command applied
 * at most once, however often it is retried, and settles the caller's promise.
 *
 * 1. `propose` puts a `PendingCommand` into the queue `unsent`.
 * 2. `sendUnsent` makes it a `NumberedCommand`, and hands that to an `Execution`, which gets it into the log.
 * 3. The `Execution` calls either `applied` with the outcome, or `failed`.
 * 4. After a failure, `retryFailures` sends the command again with the same number, or gives it up.
 *
 * @module
 */
import { assert, hasGivenUp, isError, Queue, Rejected, Unknown, type Caller, type Failure } from '../../core/index.ts'
import { encodeValue, fingerprintOf, isClientCall, isName, rejectionOf } from '../../machine/index.ts'
import type { ClientCall, MachineState, Outcome, Thrown } from '../../machine/index.ts'
import type { Rejections } from '../agreement/rejections.ts'
import { abortedBefore, abortedMeanwhile } from '../base/abort.ts'
import type { Alarm } from '../base/alarm.ts'
import type { ClusterClock } from '../base/cluster-clock.ts'
import { asRejected, type LocalMember } from '../base/local-member.ts'
import type { Signals } from '../base/signals.ts'
import type { ReplicaState } from '../base/states.ts'
import { commandLagMaxMs, type TimeRefresher } from '../base/time-refresher.ts'
import type { ExecutionChoice } from '../execution/choice.ts'
import type { Execution, SentCommand } from '../execution/execution.ts'
import { CallStats } from './call-stats.ts'
import type { PeerFailures } from '../base/peer-failures.ts'
import type { Transitions } from '../transitions.ts'
import { hasDialects } from '../upgrade/libraries.ts'
import { checkCommandSize } from '../base/command-size.ts'

interface ProposerParts {
  readonly member: Pick<
    LocalMember,
    'self' | 'status' | 'incarnation' | 'now' | 'enter' | 'alarm' | 'submit' | 'refusal' | 'explained'
  >
  readonly machine: Pick<MachineState, 'version' | 'isSupported'>
  readonly execution: Pick<ExecutionChoice, 'current'>
  readonly state: ReplicaState
  readonly signals: Signals
  readonly transitions: Pick<Transitions, 'obstacle'>
  readonly peerFailures: Pick<PeerFailures, 'explain'>
  readonly rejections: Pick<Rejections, 'isFinal'>
  readonly clock: Pick<ClusterClock, 'read' | 'reading'>
  readonly timeRefresher: Pick<TimeRefresher, 'isRecent'>
  readonly isByzantine: boolean
  /** How long a call may take, in milliseconds. */
  readonly timeout: number
  /** How long the members remember an idempotency key. */
  readonly keyRetention: number
}

export interface ProposalOptions {
  readonly signal?: AbortSignal | undefined
  /** An idempotency key. A command whose key was used before is not applied again. */
  readonly key?: string | undefined
  /** The encoded command before validation. If it is given, a repeated `key` must match it instead of the command. */
  readonly unvalidated?: string
  /** Says that the command has passed no schema, and so is its own `unvalidated`. */
  readonly isUnvalidated?: boolean
  /** The client's ID and its own number for the call, by which a repetition at any member is recognized. */
  readonly client?: ClientCall | undefined
  /** The client in another process that waits for the result. */
  readonly remote?: Caller | undefined
  /** Whether that client has sent the command before, and got no outcome. */
  readonly isRetry?: boolean | undefined
  /** Gets the call into the log in place of the usual `Execution`. A transaction makes its own run. */
  readonly via?: Pick<Execution, 'send'> | undefined
  /** Replaces the member's timeout, in milliseconds. */
  readonly timeout?: number | undefined
}

/** The replicated state remembers the outcomes of a session's commands, and so recognizes one that is sent again. */
interface Session {
  readonly number: number
  lastSequence: number
}

/** Limits on the commands in flight. They leave capacity within the member's own limits for all other operations. */
const inFlightMax = 5000
const bytesInFlightMax = 32 * 1024 * 1024

/** The version of a machine that declares none. The commands of such a machine carry no time. */
const unversioned = 0

/**
 * Commands are sent in the order of their calls, and wait here while too many are in flight. Every command passes
 * through this class, so the usual path creates no promise but the caller's.
 *
 * The member calls `applied` and `failed` in the middle of its own work, so they must not call the member to send
 * anything. They set the alarm instead, which runs `advance` once that work is over.
 */
export class Proposer {
  readonly stats: CallStats
  private readonly parts: ProposerParts
  private readonly member: ProposerParts['member']
  private readonly alarm: Alarm
  private readonly unsent = new Queue<PendingCommand>()
  private readonly inFlight = new CommandsInFlight()
  /** Attempts that have failed inside the member. `advance` retries them outside it. */
  private readonly failures: (readonly [NumberedCommand, Failure])[] = []
  /** Outcomes that have arrived while this member's state was in doubt, oldest first. Their commands stay in flight. */
  private readonly withheld = new Queue<readonly [NumberedCommand, Outcome]>()
  /** Undefined until a session has been opened through the log, and again after it has expired. */
  private session: Session | undefined
  private isOpening = false
  /** When the machine's current step began to report results. They share this reading, for the statistics. */
  private appliedAt: number | undefined
  /** Why the last attempt to open a session has failed. */
  private openFailure: Rejected | undefined
  /** Whether any command has had an idempotency key. See `readTimeIfNeeded`. */
  private hasSeenKey = false

  constructor(parts: ProposerParts) {
    this.parts = parts
    this.member = parts.member
    this.stats = new CallStats()
    this.alarm = parts.member.alarm(() => this.advance())

    const { state, signals } = parts
    // The machine has finished a step, so the next one needs a new reading of the clock.
    signals.applied.on(() => {
      this.appliedAt = undefined
    })

    // Any of these may let waiting commands go on.
    signals.opened.on(this.alarm.soon)
    signals.clockChecked.on(this.alarm.soon)
    state.changed.on(() => {
      // A member that has stopped may be in the middle of failing its requests. Let it finish that first.
      if (state.name === 'stopped') queueMicrotask(() => this.advance())
      else this.alarm.soon()
    })
  }

  /** Number of commands that are in flight or wait to be sent. */
  get count(): number {
    return this.inFlight.count + this.unsent.length
  }

  // 1. Queueing

  /**
   * Returns the command's result. Throws `Rejected`, `Unknown`, or `NotPlain` if the command cannot be encoded.
   */
  propose(command: unknown, options: ProposalOptions = {}): Promise<unknown> {
    const { signal, key, unvalidated, client, remote } = options

    return new Promise((resolve, reject) => {
      if (key !== undefined && !isName(key))
        throw new Rejected('`key` must be a string of 1 to 256 characters', { code: 'malformed' })
      if (client !== undefined && !isClientCall(client))
        throw new Rejected('the client has sent an invalid ID or sequence number', { code: 'malformed' })
      const { refusal } = this.member
      if (refusal !== undefined) throw refusal

      this.hasSeenKey ||= key !== undefined
      const began = this.member.now()
      const text = encodeValue(command, 'command')
      const until = began + (options.timeout ?? this.parts.timeout)
      const pending = new PendingCommand(text, began, until, this.member.now, this.stats, resolve, reject)

      if (key !== undefined) pending.key = { name: key, fingerprint: fingerprintOf(unvalidated ?? pending.text) }
      pending.unvalidated = options.isUnvalidated === true ? text : unvalidated
      pending.client = client
      pending.remote = remote
      pending.isRetry = options.isRetry === true
      pending.via = options.via
      if (signal !== undefined) pending.rejectOnAbort(signal)

      this.unsent.push(pending)
      this.alarm.soon()
    })
  }

  // 2. Sending

  /** Sends what can be sent, and rejects what has waited too long. Called outside the member. */
  advance(): void {
    if (this.failures.length > 0) this.retryFailures()
    const { refusal } = this.member
    if (refusal !== undefined) return this.failAll(refusal)
    if (this.withheld.length > 0) this.reviewWithheld()
    if (this.unsent.length === 0) return

    const { session } = this
    if (session === undefined) {
      this.openIfPossible()
    } else if (this.parts.state.allows.calls) {
      const hasTime = this.readTimeIfNeeded()
      if (hasTime) this.member.enter(() => this.sendUnsent(session))
    }
    if (this.unsent.length === 0) return

    // Some commands must keep waiting. Reject those that have timed out, and wake up when the next one does.
    this.rejectUnsent(this.member.now(), () => this.parts.peerFailures.explain(this.whyUnsent()))
    this.alarm.at(this.unsent.first?.until ?? Infinity)
  }

  /**
   * Updates `clock.reading` if commands need the time. Returns false if they must wait, because the clock must first be
   * checked against the other members.
   *
   * An unversioned machine needs the clock only for idempotency keys, because they expire.
   */
  private readTimeIfNeeded(): boolean {
    const { machine, clock } = this.parts
    const needsTime = machine.version !== unversioned || this.hasSeenKey
    return needsTime ? clock.read() : true
  }

  /** Whether the next command must wait, because under PBFT the cluster's time is too far behind its call. */
  private awaitsRecentTime(): boolean {
    const next = this.unsent.first
    return next !== undefined && !this.parts.timeRefresher.isRecent(next.began, commandLagMaxMs)
  }

  /** A session is opened while the replica is still starting, so that its first command need not wait for that too. */
  private openIfPossible(): void {
    // Until the member has read its directory, a session would look like one of an earlier incarnation, and would
    // expire at once.
    if (this.isOpening || this.member.incarnation() === 0) return

    // The cluster recognizes a restored backup by its lack of sessions, so no session may be opened before the migration.
    if (this.parts.machine.isSupported) void this.open()
  }

  private async open(): Promise<void> {
    const { member } = this
    this.isOpening = true
    const opened = await member.submit({ type: 'open', member: member.self, opening: member.incarnation() })
    this.isOpening = false

    if (isError(opened)) {
      // An unknown outcome can be reported as a rejection, because no command was sent. If the session was opened after
      // all, it simply expires.
      const failure = opened instanceof Unknown ? asRejected(opened) : opened
      this.openFailure = failure
      if (!isRetryable(opened)) this.rejectUnsent(Infinity, () => failure)
    } else {
      this.session = { number: opened.session, lastSequence: 0 }
      this.openFailure = undefined
    }
    this.advance()
  }

  private sendUnsent(session: Session): void {
    while (this.inFlight.hasCapacity && !this.awaitsRecentTime()) {
      const pending = this.unsent.shift()
      if (pending === undefined) return
      if (pending.isSettled) continue
      assert(pending.numbered === undefined, 'a queued command has no number, so it cannot be applied under two')

      if (this.rejectIfTooLarge(pending)) continue

      const numbered = new NumberedCommand(this, pending, session, hasDialects(this.member.status.membership))
      pending.numbered = numbered
      // `send` looks for the lowest sequence number in flight, so this command must be among them first.
      this.inFlight.add(numbered)
      const sentBytes = this.send(numbered)
      this.inFlight.countBytes(numbered, sentBytes)
    }
  }

  /** Returns whether it has rejected the command. */
  private rejectIfTooLarge(pending: PendingCommand): boolean {
    try {
      checkCommandSize(pending.text, /* allowsLarge */ !this.parts.isByzantine)
      return false
    } catch (error) {
      if (!(error instanceof Rejected)) throw error
      pending.reject(error)
      return true
    }
  }

  /** Starts an attempt, and returns the size of its operation. */
  private send(numbered: NumberedCommand): number {
    assert(!numbered.isRetired, 'a retired command is not sent again, since the members may forget its outcome')

    const { machine, clock, execution, keyRetention } = this.parts
    const { pending, session, sequence, isAmongDialects } = numbered
    const { text, client } = pending

    const lowest = this.inFlight.lowestSequenceIn(session)
    const time = machine.version === unversioned ? undefined : clock.reading
    const key = pending.key && { ...pending.key, time: clock.reading, retention: keyRetention }

    const command = {
      type: 'command',
      session,
      sequence,
      lowest,
      text,
      time,
      key,
      client,
      isStrict: true,
      isAmongDialects,
    } as const
    if (pending.via !== undefined) return pending.via.send(command, numbered)

    numbered.execution = execution.current
    return numbered.execution.send(command, numbered)
  }

  // 3. Reporting the outcome

  /** Called inside the member. `outcome` is undefined if the session has expired. */
  applied(numbered: NumberedCommand, outcome: Outcome | undefined): void {
    if (outcome === undefined) return this.onSessionExpired(numbered)
    if (!this.parts.state.isDoubted) return this.report(numbered, outcome)

    this.withheld.push([numbered, outcome])
    this.alarm.soon()
  }

  /** Gives a command's outcome to its caller. */
  private report(numbered: NumberedCommand, outcome: Outcome): void {
    const { pending } = numbered
    this.retire(numbered)

    switch (outcome.type) {
      case 'answer':
        this.appliedAt ??= this.member.now()
        return pending.resolve(outcome.answer, this.appliedAt)
      case 'thrown':
        return void this.rejectOnceFinal(pending, outcome)
      case 'refused':
        return pending.reject(refused(outcome.code))
      case 'forgotten':
        return pending.reject(forgotten(outcome))
    }
  }

  /** Reports an error of `apply` as a rejection only once a majority agrees. Otherwise the outcome is unknown. */
  private async rejectOnceFinal(pending: PendingCommand, thrown: Thrown): Promise<void> {
    // A rejection in a run is in the log already, and needs no vote.
    const isFinal = thrown.isLogged === true || (await this.parts.rejections.isFinal(thrown, pending.until))
    pending.reject(isFinal ? rejectionOf(thrown) : unconfirmed(thrown))
  }

  /** Reports the withheld outcomes once the doubt has ended. Until then, their callers wait up to their deadlines. */
  private reviewWithheld(): void {
    const { state, transitions } = this.parts
    const now = this.member.now()

    for (let oldest = this.withheld.first; oldest !== undefined; oldest = this.withheld.first) {
      const [numbered, outcome] = oldest
      const { pending } = numbered
      if (state.isDoubted && now < pending.until) return this.alarm.at(pending.until)

      this.withheld.shift()
      if (state.isDoubted) {
        this.retire(numbered)
        pending.reject(doubted(transitions.obstacle))
      } else {
        this.report(numbered, outcome)
      }
    }
  }

  /** This attempt was not applied. Unless an earlier one may have been, the command is queued for a new session. */
  private onSessionExpired(numbered: NumberedCommand): void {
    const { pending } = numbered
    this.retire(numbered)

    if (numbered.unknown !== undefined) return pending.reject(forgotten(undefined))

    if (this.session?.number === numbered.session) this.session = undefined
    pending.numbered = undefined
    this.unsent.push(pending)
    this.alarm.soon()
  }

  // 4. Retrying, or giving up

  /** Called inside the member. */
  failed(numbered: NumberedCommand, failure: Failure): void {
    this.failures.push([numbered, failure])
    this.alarm.soon()
  }

  private retryFailures(): void {
    const now = this.member.now()
    for (const [numbered, reported] of this.failures.splice(0)) {
      const { pending } = numbered
      const failure = this.member.explained(reported)
      if (failure instanceof Unknown) numbered.unknown = failure

      // A transaction has done its own retrying.
      if (pending.via === undefined && isRetryable(failure) && now < pending.until && !hasGivenUp(pending)) {
        this.member.enter(() => this.send(numbered))
        continue
      }

      this.retire(numbered)
      // Whatever became of this attempt, an earlier one may still be applied.
      const final = numbered.unknown ?? failure
      pending.reject(isRetryable(final) ? this.parts.peerFailures.explain(final) : final)
    }
  }

  /** Takes a command out of those in flight, which makes room for an unsent one. */
  private retire(numbered: NumberedCommand): void {
    this.inFlight.retire(numbered)
    if (this.unsent.length > 0) this.alarm.soon()
  }

  /** Rejects the unsent commands whose timeout has passed at `time`. With Infinity, that is all of them. */
  private rejectUnsent(time: number, failure: () => Failure): void {
    for (let oldest = this.unsent.first; oldest !== undefined && oldest.until <= time; oldest = this.unsent.first) {
      this.unsent.shift()
      oldest.reject(failure())
    }
  }

  private whyUnsent(): Rejected {
    const { obstacle } = this.parts.transitions
    if (obstacle !== undefined) return new Rejected(obstacle, { code: 'no-leader' })

    if (this.session === undefined)
      return this.openFailure ?? new Rejected('no quorum of the members responds', { code: 'no-leader' })
    if (!this.readTimeIfNeeded() || this.awaitsRecentTime())
      return new Rejected('no quorum of the members has confirmed the time', { code: 'no-leader' })
    return overloaded()
  }

  /** Fails all commands, because the member has stopped, perhaps without responding to them. */
  private failAll(refusal: Rejected): void {
    this.rejectUnsent(Infinity, () => refusal)
    for (let oldest = this.inFlight.oldest; oldest !== undefined; oldest = this.inFlight.oldest) {
      this.retire(oldest)
      oldest.pending.reject(new Unknown(refusal.message, { code: 'stopping' }))
    }
  }
}

/** Whether the same operation may succeed at the next attempt. */
export function isRetryable({ detail }: Failure): boolean {
  // The limit `queue` says only that the operation has waited for as long as the member allows. Its caller may have
  // time left.
  if (detail.code === 'overloaded') return detail.limit === 'queue'
  return detail.code === 'timeout' || detail.code === 'no-leader'
}

// What the proposer remembers about its commands

/** The member's own calls that have a signal count as one connection. This object stands for it. */
const ownCallsWithSignal = {}

/** A command from its call until its caller's promise is settled. */
class PendingCommand implements Caller {
  /** The encoded command. */
  readonly text: string
  /** When the call was made. */
  readonly began: number
  /** The command is not sent, or sent again, after this time. */
  readonly until: number
  /** The idempotency key (`name`), and a hash of the command, which reveals a reuse of the key for another command. */
  key: { readonly name: string; readonly fingerprint: number } | undefined
  // These five are the `ProposalOptions` of the same names.
  unvalidated: string | undefined
  client: ClientCall | undefined
  remote: Caller | undefined
  isRetry = false
  via: ProposalOptions['via']
  /** Undefined while the command waits in the proposer's queue. */
  numbered: NumberedCommand | undefined
  /** Whether the caller's promise has been resolved or rejected. */
  isSettled = false
  private readonly now: () => number
  private readonly stats: CallStats
  private readonly resolvePromise: (result: unknown) => void
  private readonly rejectPromise: (failure: Failure) => void
  private signal: AbortSignal | undefined

  constructor(
    text: string,
    began: number,
    until: number,
    now: () => number,
    stats: CallStats,
    resolve: (result: unknown) => void,
    reject: (failure: Failure) => void,
  ) {
    this.text = text
    this.began = began
    this.until = until
    this.now = now
    this.stats = stats
    this.resolvePromise = resolve
    this.rejectPromise = reject
  }

  /** Whether nobody waits for the result anymore. */
  get cancelled(): boolean {
    return this.isSettled || this.remote?.cancelled === true
  }

  /**
   * How much longer the caller will wait. For a client in another process, that is the client's own timeout: if this
   * member's timeout ends first, the client simply sends the command again.
   */
  get timeLeft(): number | undefined {
    return this.remote === undefined ? this.until - this.now() : this.remote.timeLeft
  }

  /** A call of the member's own that has no signal cannot be canceled, so other calls show nothing about it. */
  get connection(): object | undefined {
    if (this.remote !== undefined) return this.remote.connection
    return this.signal === undefined ? this : ownCallsWithSignal
  }

  get mayBeOvertaken(): boolean {
    return this.remote?.mayBeOvertaken === true
  }

  rejectOnAbort(signal: AbortSignal): void {
    this.signal = signal
    if (signal.aborted) this.handleEvent()
    else signal.addEventListener('abort', this)
  }

  /** Called when the signal is aborted. This object is its own event listener, which saves a closure. */
  handleEvent(): void {
    const { signal } = this
    if (signal === undefined) return

    const mayBeApplied = this.numbered?.mayBeApplied === true
    this.reject(mayBeApplied ? abortedMeanwhile(signal) : abortedBefore(signal))
  }

  /** `now` is passed in, so that many commands can share one reading of the clock. */
  resolve(result: unknown, now: number): void {
    if (!this.isSettled) this.stats.succeeded(now - this.began)
    this.settle()
    this.resolvePromise(result)
  }

  reject(failure: Failure): void {
    if (!this.isSettled) this.stats.failed(failure)
    this.settle()
    this.rejectPromise(failure)
  }

  private settle(): void {
    this.isSettled = true
    this.signal?.removeEventListener('abort', this)
  }
}

/**
 * A command from when it is first sent until it is retired. It keeps its sequence number each time it is sent again.
 * If its session expires, the same `PendingCommand` may get a new one of these.
 */
class NumberedCommand implements SentCommand {
  readonly pending: PendingCommand
  readonly session: number
  readonly sequence: number
  /** Whether the members' versions of SQLite differed when it was first sent. See `CommandRules`. */
  readonly isAmongDialects: boolean
  /** The way in which its latest attempt was sent: straight to the log, or to the leader, which runs it first. */
  execution: Execution | undefined
  /** Its approximate size as it was sent. */
  bytes = 0
  /** The failure of an earlier attempt whose outcome is unknown. If this is set, that attempt may still be applied. */
  unknown: Unknown | undefined
  /** Whether it will never be sent again. */
  isRetired = false
  private readonly proposer: Proposer

  /** Takes the session's next sequence number. */
  constructor(proposer: Proposer, pending: PendingCommand, session: Session, isAmongDialects: boolean) {
    this.isAmongDialects = isAmongDialects
    this.proposer = proposer
    this.pending = pending
    this.session = session.number
    session.lastSequence++
    this.sequence = session.lastSequence
  }

  get caller(): Caller {
    return this.pending
  }

  get until(): number {
    return this.pending.until
  }

  get unvalidated(): string | undefined {
    return this.pending.unvalidated
  }

  get isRetry(): boolean {
    return this.pending.isRetry
  }

  /**
   * Whether the command may have been applied, or may still be even if its caller gives up now. That is ruled out only
   * if no earlier attempt has an unknown outcome, and the latest attempt has not left this member yet.
   */
  get mayBeApplied(): boolean {
    if (this.unknown !== undefined) return true

    const isStillOnThisMember = this.execution?.isQueued(this) === true
    return !isStillOnThisMember
  }

  applied(outcome: Outcome | undefined): void {
    this.proposer.applied(this, outcome)
  }

  /** The member calls this only for reads, but its interface for requests demands it of commands too. */
  readable(): void {}

  failed(failure: Failure): void {
    this.proposer.failed(this, failure)
  }
}

/** Counts the commands that were sent, and are not retired yet. */
class CommandsInFlight {
  count = 0
  private bytes = 0
  /** In the order in which they were first sent. A retired command stays until all before it are retired too. */
  private readonly sent = new Queue<NumberedCommand>()

  get hasCapacity(): boolean {
    return this.count < inFlightMax && this.bytes < bytesInFlightMax
  }

  get oldest(): NumberedCommand | undefined {
    return this.sent.first
  }

  /**
   * Returns a sequence number below which the session has no command in flight, so that the cluster may forget those
   * outcomes. If the oldest command belongs to an earlier, expired session, this returns 1, and nothing is forgotten.
   */
  lowestSequenceIn(session: number): number {
    const { oldest } = this
    return oldest?.session === session ? oldest.sequence : 1
  }

  add(numbered: NumberedCommand): void {
    this.sent.push(numbered)
    this.count++
  }

  /** Records the size of a command's operation, which is known only once it has been sent. */
  countBytes(numbered: NumberedCommand, bytes: number): void {
    numbered.bytes = bytes
    this.bytes += bytes
  }

  retire(numbered: NumberedCommand): void {
    numbered.isRetired = true
    this.count--
    this.bytes -= numbered.bytes
    while (this.sent.first?.isRetired === true) this.sent.shift()
  }
}

// Errors

/** The reasons for which the state machine refuses a command without running it, by error code. */
const refusals = {
  'key-reused': 'this idempotency key was already used for a different command or input: give each request its own key',
  'too-many-keys':
    'the idempotency keys have reached their limit of 256 MiB, and none has expired yet: lower `keyRetention` on all members. Smaller results let more keys fit',
  expired: 'the cluster no longer remembers this client’s earlier calls',
} as const

function refused(code: keyof typeof refusals): Rejected {
  return new Rejected(refusals[code], { code })
}

function overloaded(): Rejected {
  return new Rejected('timed out while earlier commands were in flight: the command was not applied', {
    code: 'overloaded',
  })
}

/**
 * The command's result is lost. Either `outcome` says that it was too large to keep, or there is no `outcome`, because
 * the session has expired.
 */
function forgotten(outcome: Outcome | undefined): Unknown {
  const message =
    outcome === undefined
      ? 'the session expired before the result arrived: the command may have been applied'
      : 'the command was applied, but its result was too large to be kept for a retry'
  return new Unknown(message, { code: 'forgotten' })
}

/**
 * `apply` has thrown on this member. That counts as a rejection only once a majority of the members agrees, and their
 * vote has not ended in time.
 */
function unconfirmed({ message }: Thrown): Unknown {
  return new Unknown(
    `\`apply\` threw an error on this member, but a majority has not confirmed the rejection: ${message}`,
    { code: 'timeout' },
  )
}

/** The command has an outcome on this member, but the member's state is still in doubt at the call's deadline. */
function doubted(why: string | undefined): Unknown {
  return new Unknown(`the command may have been applied, but its result is withheld: ${why}`, { code: 'timeout' })
}
