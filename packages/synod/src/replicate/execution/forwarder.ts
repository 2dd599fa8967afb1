/**
 * Sends this member's commands to the leader's `Intake`, and waits until their outcomes arrive through the log.
 *
 * 1. `send` makes a `ForwardedCall`, and puts it into the outbox.
 * 2. At the end of the tick, `sendWaiting` sends the outbox to the leader. Each sending of a call is an _attempt_.
 * 3. An attempt leads to an outcome (`concluded`), is refused by the leader (`refused`), or gets no response.
 * 4. So `review` sends the call again after a delay, and to each new leader, until it gives the call up.
 *
 * A call can fail as `Rejected`, which promises that it is never applied, only if all its attempts were refused.
 *
 * A leader is _lost_ to a call if it was replaced without refusing the call. The command itself may have crashed it, so
 * a call that has lost too many leaders is abandoned.
 *
 * @module
 */
import { assert, hasGivenUp, present, Rejected, Unknown, Writer } from '../../core/index.ts'
import type { Failure, NodeId, Term } from '../../core/index.ts'
import type { CallIdentity, CommandOperation, Handlers, Outcome } from '../../machine/index.ts'
import { retryMs, type Alarm } from '../base/alarm.ts'
import type { LocalMember } from '../base/local-member.ts'
import type { Signals } from '../base/signals.ts'
import { largeCommandBytes } from '../base/command-size.ts'
import { abandoned, lostLeadersMax } from './abandonment.ts'
import { CallMap } from './call-map.ts'
import { ownUseOf } from './code-check.ts'
import type { SentCommand } from './execution.ts'
import type { Intake } from './intake.ts'
import { beginRequests, writeRequest, type Refusal } from './messages.ts'

interface ForwarderParts {
  readonly member: Pick<
    LocalMember,
    'self' | 'status' | 'now' | 'electionTimeout' | 'alarm' | 'enter' | 'closingRefusal' | 'requestTick' | 'sendToPeer'
  >
  readonly handlers: Handlers
  readonly intake: Pick<Intake, 'accept'>
  readonly signals: Signals
  readonly commandTimeLimit: number
}

/**
 * The number of the message that carried an attempt. A refusal repeats it, to say which attempt is meant. If calls A
 * and B are sent in message 7, and B again in message 8, then A has the attempt 7, and B has the attempts 7 and 8.
 */
type AttemptNumber = number

/** A command of this member, from when the proposer hands it over until it has an outcome or has failed. */
interface ForwardedCall {
  readonly command: CommandOperation
  readonly sent: SentCommand
  /** The attempts that were not refused, oldest first, each with the term of its leader. Any of them may be applied. */
  attempts: { readonly number: AttemptNumber; readonly term: Term; readonly sentAt: number }[]
  /** The term of the first attempt, even if that was refused. */
  firstTerm: Term | undefined
  /** When to send the call again, if it has no outcome by then and the leader is the same. */
  resendAt: number
  /** When to give up. It is Infinity until too many leaders have been lost while they had the call. */
  abandonAt: number
  isInOutbox: boolean
  /** Why the last attempt was refused. */
  refusal: Rejected | undefined
}

/** Once a message has this size, further calls go into the next one. */
const messageBytes = 256 * 1024

/** A large command takes long to arrive. Each this many bytes delay its resend by half an election timeout. */
const bytesPerHalfTimeout = 256 * 1024

/**
 * How many election timeouts a call still waits after it has lost too many leaders, and `commandTimeLimit` has passed.
 * A leader that was only slow refuses the call meanwhile, or gets its result committed.
 */
const abandonAfterTimeouts = 5

/** The codes of refusals that may be temporary: another leader, or the same one later, may accept the call. */
const transientCodes = new Set(['no-leader', 'overloaded', 'stopping', 'version-pending'])

export class Forwarder {
  private readonly parts: ForwarderParts
  private readonly member: ForwarderParts['member']
  private readonly alarm: Alarm
  private readonly calls = new CallMap<ForwardedCall>()
  /** The calls to send at the end of this tick. */
  private outbox: ForwardedCall[] = []
  /** The buffer in which messages are encoded. */
  private readonly out = new Writer(1024)
  private lastAttempt: AttemptNumber = 0
  /** The last term with a known leader. */
  private term: Term | undefined
  private isReviewScheduled = false

  constructor(parts: ForwarderParts) {
    const { member, signals } = parts
    this.parts = parts
    this.member = member
    this.alarm = member.alarm(() => member.enter(() => this.review()))

    signals.statusChanged.on(() => this.followLeader())
    // A snapshot has replaced the state, so this member may have skipped the log entries with its calls' outcomes.
    // Sending the calls again makes the leader repeat those outcomes.
    signals.replaced.on(() => this.resendAll())
  }

  get isIdle(): boolean {
    return this.calls.isEmpty
  }

  // 1. Taking a command

  /** Call it inside `member.enter`. */
  send(command: CommandOperation, sent: SentCommand): void {
    const isSameCall = command.session === sent.session && command.sequence === sent.sequence
    assert(isSameCall, 'a command is sent under its own number')

    const { closingRefusal } = this.member
    if (closingRefusal !== undefined) return sent.failed(closingRefusal)

    const call = {
      command,
      sent,
      attempts: [],
      firstTerm: undefined,
      resendAt: 0,
      abandonAt: Infinity,
      isInOutbox: false,
      refusal: undefined,
    }
    this.calls.set(command, call)
    this.scheduleReview()

    // A leader needs no message. It hands the call over at once, so that the command still runs at the end of this
    // tick, unless that would overtake calls in the outbox.
    const { leading, term } = this.member.status
    if (leading && this.outbox.length === 0) this.handOver(call, term)
    else this.sendSoon(call)
  }

  /** Whether the command is still here, and no attempt of it can be applied: none was made, or all were refused. */
  isQueued(sent: SentCommand): boolean {
    return this.calls.get(sent)?.attempts.length === 0
  }

  private sendSoon(call: ForwardedCall): void {
    if (call.isInOutbox) return

    call.isInOutbox = true
    this.outbox.push(call)
    this.member.requestTick()
  }

  // 2. Sending to the leader

  /** Empties the outbox at the end of a tick. A call that cannot be sent now is left to `review`. */
  sendWaiting(): void {
    if (this.outbox.length === 0) return

    const { leader, term } = this.member.status
    const canSend = leader !== undefined
    const calls: ForwardedCall[] = []
    for (const call of this.outbox) {
      call.isInOutbox = false
      if (canSend && this.maySend(call, term)) calls.push(call)
    }
    this.outbox = []
    if (leader === undefined) return

    if (leader === this.member.self) {
      for (const call of calls) this.handOver(call, term)
    } else {
      this.transmit(calls, leader, term)
    }
  }

  /** False if the call has ended, was cancelled, or may have crashed too many leaders. */
  private maySend(call: ForwardedCall, term: Term): boolean {
    const { caller } = call.sent
    if (this.calls.get(call.command) !== call || caller?.cancelled === true) return false

    // Each lost leader has had an attempt, so with fewer attempts there is no need to count.
    if (call.attempts.length < lostLeadersMax) return true
    return lostLeaders(call, term) < lostLeadersMax
  }

  /** Passes a call directly to the intake, because this member leads. */
  private handOver(call: ForwardedCall, term: Term): void {
    const attempt = ++this.lastAttempt
    const now = this.member.now()
    const until = now + timeLeftOf(call, now)

    this.noteAttempt(call, attempt, term, now)
    this.parts.intake.accept({
      origin: this.member.self,
      attempt,
      command: call.command,
      until,
      isSuspect: isSuspect(call, term),
    })
  }

  /** Sends calls to another member, in as many messages as they need. */
  private transmit(calls: readonly ForwardedCall[], leader: NodeId, term: Term): void {
    const { out } = this
    const now = this.member.now()
    const hasSuspects = calls.some((call) => isSuspect(call, term))

    let next = 0
    while (next < calls.length) {
      const attempt = ++this.lastAttempt
      out.reset()
      beginRequests(out, { term, attempt, codeVersion: this.parts.handlers.version, isSuspect: hasSuspects })

      const included: ForwardedCall[] = []
      while (next < calls.length && out.length < messageBytes) {
        const call = present(calls[next], 'the index is within the array')
        if (this.addToMessage(call, now)) included.push(call)
        next++
      }

      const isSent = included.length > 0 && this.member.sendToPeer(leader, out.written)
      for (const call of included) {
        if (isSent) this.noteAttempt(call, attempt, term, now)
        else call.resendAt = now + retryMs
      }
    }
  }

  /** Appends the call to the message. Returns false if it is too large, in which case the call has failed. */
  private addToMessage(call: ForwardedCall, now: number): boolean {
    const { out } = this
    const { command } = call
    const { unvalidated } = call.sent
    const start = out.length

    const use = ownUseOf(this.parts.handlers, command.text, unvalidated)
    writeRequest(out, { command, timeLeft: timeLeftOf(call, now), unvalidated, use })
    // `largeCommandBytes` is the limit for a command alone. A request has more fields, so it gets a margin on top.
    if (out.length - start <= largeCommandBytes + messageBytes) return true

    // Fail the call, and cut its request off the message again.
    this.fail(call, tooLarge(out.length - start))
    out.length = start
    return false
  }

  /** Records that a call was sent, and plans when to send it again. */
  private noteAttempt(call: ForwardedCall, number: AttemptNumber, term: Term, now: number): void {
    assert(number > (call.attempts.at(-1)?.number ?? 0), 'attempt numbers rise, so that a refusal names only one')

    const delay = (halfTimeoutsUntilResend(call) * this.member.electionTimeout) / 2

    call.attempts.push({ number, term, sentAt: now })
    call.firstTerm ??= term
    call.resendAt = now + delay
    // The leader's refusal of the previous attempt, if there was one, does not apply to this one.
    call.refusal = undefined
  }

  // 3. Responses

  /** Called when the log has decided a call. `outcome` is undefined if the call came after its session had expired. */
  concluded(identity: CallIdentity, outcome: Outcome | undefined): void {
    const call = this.calls.get(identity)
    if (call === undefined) return

    this.calls.delete(identity)

    // If the session has expired, this attempt was not applied, and `applied(undefined)` lets the command be sent again
    // in a new session. But after several attempts, another one may have been applied before the session expired, so
    // the outcome is unknown.
    if (outcome === undefined && call.attempts.length > 1) call.sent.failed(sessionExpired())
    else call.sent.applied(outcome, identity.session)
  }

  /** Called when a leader has promised that one attempt of a call will never be applied. */
  refused(refusal: Refusal): void {
    const call = this.calls.get(refusal)
    if (call === undefined) return

    const { reason } = refusal
    call.attempts = call.attempts.filter(({ number }) => number !== refusal.attempt)
    call.refusal = reason

    // A permanent refusal ends the call. After a transient one, the call stays, and `review` sends it again.
    if (!transientCodes.has(reason.detail.code)) this.fail(call, reason)
  }

  /** Ends a call with a failure. A rejection becomes `Unknown` if an earlier attempt may still have been applied. */
  private fail(call: ForwardedCall, reason: Failure): void {
    const isInDoubt = reason instanceof Rejected && call.attempts.length > 0

    this.calls.delete(call.command)
    call.sent.failed(isInDoubt ? inDoubt(reason) : reason)
  }

  // 4. Sending again, or giving up

  /** Sends all calls again when a new leader becomes known. */
  private followLeader(): void {
    const { leader, term } = this.member.status
    if (leader === undefined || term === this.term) return

    this.term = term
    this.resendAll()
  }

  private resendAll(): void {
    if (this.calls.isEmpty) return

    for (const call of this.calls.values()) call.resendAt = 0
    this.alarm.soon()
  }

  private scheduleReview(): void {
    if (this.isReviewScheduled) return

    this.isReviewScheduled = true
    this.alarm.after(retryMs)
  }

  /** Runs periodically while there are calls. Ends those that are overdue, and sends others again. */
  private review(): void {
    const now = this.member.now()
    const { term } = this.member.status
    this.isReviewScheduled = false

    for (const call of this.calls.values()) {
      this.updateAbandonAt(call, term, now)

      if (now >= call.abandonAt) this.abandon(call, now)
      else if (this.isOverdue(call, now)) this.fail(call, this.overdueFailure(call))
      else if (now >= call.resendAt) this.sendSoon(call)
    }

    if (!this.calls.isEmpty) this.scheduleReview()
  }

  /**
   * Starts the countdown to abandoning a call that has lost too many leaders. A late refusal from one of those leaders
   * shows that it was not lost after all, and stops the countdown.
   */
  private updateAbandonAt(call: ForwardedCall, term: Term, now: number): void {
    if (lostLeaders(call, term) < lostLeadersMax) {
      call.abandonAt = Infinity
      return
    }

    // The first of those leaders may still be running a command that is within the limit.
    const limitEnd = oldestAttemptAt(call) + this.parts.commandTimeLimit
    const countdownEnd = Math.max(now, limitEnd) + abandonAfterTimeouts * this.member.electionTimeout

    // A countdown that is already running keeps its earlier end, and none outlasts the call's deadline.
    call.abandonAt = Math.min(call.abandonAt, countdownEnd, call.sent.until)
  }

  private abandon(call: ForwardedCall, now: number): void {
    const waitedMs = now - oldestAttemptAt(call)
    this.fail(call, abandoned({ waitedMs, commandTimeLimit: this.parts.commandTimeLimit }))
  }

  /** Whether it is time to stop trying: the deadline has come, or the caller no longer waits. */
  private isOverdue(call: ForwardedCall, now: number): boolean {
    const { until, caller } = call.sent
    if (now >= until || (caller !== undefined && hasGivenUp(caller))) return true

    // The leader has refused the call because a deployment is unfinished. Shortly before the deadline, stop trying:
    // another attempt might still be unanswered at the deadline, which would turn a certain rejection into `Unknown`.
    const waitsForCode = call.refusal?.detail.code === 'version-pending'
    return waitsForCode && timeLeftOf(call, now) < this.member.electionTimeout
  }

  /** Explains why an overdue call has no outcome. */
  private overdueFailure(call: ForwardedCall): Failure {
    if (call.refusal !== undefined) return call.refusal
    if (call.attempts.length > 0)
      return new Unknown('timed out: the command may have been applied, or may still be', { code: 'timeout' })
    return new Rejected('no leader can be reached', { code: 'no-leader' })
  }
}

// What follows from a call's attempts

/**
 * Returns how many half election timeouts to wait for a response to the call's next attempt. The first delay is one. It
 * doubles with each attempt, so that a leader that is merely busy gets few copies.
 */
function halfTimeoutsUntilResend({ attempts, command }: ForwardedCall): number {
  return 2 ** attempts.length + Math.floor(command.text.length / bytesPerHalfTimeout)
}

/** Counts the leaders before `term` that have had the call, and have not refused it. */
function lostLeaders({ attempts }: ForwardedCall, term: Term): number {
  const earlierTerms = attempts.map((attempt) => attempt.term).filter((earlier) => earlier < term)
  return new Set(earlierTerms).size
}

/** Returns when the oldest attempt that may still be applied was sent. */
function oldestAttemptAt({ attempts }: ForwardedCall): number {
  return present(attempts[0], 'the call has an attempt').sentAt
}

/** Whether a leader before the one of `term` may have had the call. Its command may be why that leader is gone. */
function isSuspect({ sent, firstTerm }: ForwardedCall, term: Term): boolean {
  return sent.isRetry || (firstTerm !== undefined && firstTerm < term)
}

/** Returns how many milliseconds the caller still waits, as a safe non-negative integer that a message can encode. */
function timeLeftOf({ sent }: ForwardedCall, now: number): number {
  // The command has its own deadline, `until`. If it has a `caller`, that may give up earlier.
  const left = Math.min(sent.until - now, sent.caller?.timeLeft ?? Infinity)
  return Math.min(Math.max(0, Math.ceil(left)), Number.MAX_SAFE_INTEGER)
}

// Errors

/** Turns the rejection of one attempt into the error for a call whose earlier attempts may still be applied. */
function inDoubt({ message, detail }: Rejected): Unknown {
  // After a timeout, the command is sent again. That must not happen to one that is too slow.
  const code = detail.code === 'too-slow' ? 'too-slow' : 'timeout'
  return new Unknown(`an earlier attempt of the command may have been applied: ${message}`, { code })
}

function sessionExpired(): Unknown {
  return new Unknown('the session expired before the result arrived: the command may have been applied', {
    code: 'forgotten',
  })
}

/** `bytes` is the size of the whole request. If validation has changed the command, that includes both of its forms. */
function tooLarge(bytes: number): Rejected {
  return new Rejected(
    `the command has ${bytes} bytes before and after its validation together, but the limit is ${largeCommandBytes}: ` +
      'split it into smaller ones',
    { code: 'too-large' },
  )
}
