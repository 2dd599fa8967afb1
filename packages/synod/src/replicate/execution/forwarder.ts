import {
  hasGivenUp,
  present,
  Rejected,
  Unknown,
  Writer,
  type Failure,
  type NodeId,
  type Term,
} from '../../core/index.ts'
import type { CallIdentity, CommandOperation, Handlers, MachineState, Outcome } from '../../machine/index.ts'
import { retryMs, type Alarm } from '../alarm.ts'
import { largeCommandBytes } from '../calls/command-size.ts'
import type { LocalMember } from '../local-member.ts'
import type { Signals } from '../signals.ts'
import { abandoned, lostLeadersMax } from './abandonment.ts'
import { CallMap } from './call-map.ts'
import { ownUseOf } from './code-check.ts'
import type { SentCommand } from './execution.ts'
import type { Intake } from './intake.ts'
import { beginRequests, writeRequest, type Refusal } from './messages.ts'

interface ForwarderParts {
  readonly member: Pick<
    LocalMember,
    'self' | 'status' | 'now' | 'electionTimeout' | 'alarm' | 'enter' | 'memberRefusal' | 'requestTick' | 'sendToPeer'
  >
  readonly machine: Pick<MachineState, 'rules'>
  readonly handlers: Handlers
  readonly intake: Pick<Intake, 'accept' | 'refusedHere'>
  readonly signals: Signals
}

interface Call {
  readonly command: CommandOperation
  readonly sent: SentCommand
  /** The attempts that were not refused, with the term of their leader. Each may have been applied, or may still be. */
  attempts: { readonly number: number; readonly term: Term }[]
  /** When to send it again, if it has no outcome by then and the leader is the same. */
  resendAt: number
  /** When to give up. Infinity until `lostLeadersMax` leaders were lost while they had the call. */
  abandonAt: number
  /** Whether it is in `waiting`. */
  isWaiting: boolean
  /** Why the last attempt was refused. */
  refusal: Rejected | undefined
}

/**
 * How many election timeouts a call still waits after it has lost too many leaders. A leader that was only slow may get
 * the command's result committed meanwhile.
 */
const abandonAfter = 5
/** A message is sent once it has this size. */
const messageBytes = 256 * 1024
/**
 * A large command takes long to arrive, so its pause before a resend grows by half an election timeout per this size.
 */
const bytesPerInterval = 256 * 1024

/**
 * Takes this member's commands to the leader's `Intake`, and waits until their outcomes arrive through the log.
 *
 * Each time that a command is sent is an _attempt_. An attempt ends with an outcome, with a refusal by the leader, or not
 * at all, so `review` sends a command again after a pause and to each new leader. A command fails as `Rejected` only if all
 * of its attempts were refused.
 */
export class Forwarder {
  private readonly parts: ForwarderParts
  private readonly member: ForwarderParts['member']
  private readonly alarm: Alarm
  private readonly calls = new CallMap<Call>()
  private readonly out = new Writer(1024)
  /** The calls to send at the end of this tick, so that they share a message. */
  private waiting: Call[] = []
  private lastAttempt = 0
  /** The last term with a known leader. */
  private term: Term | undefined
  private isReviewDue = false

  constructor(parts: ForwarderParts) {
    const { member, intake, signals } = parts
    this.parts = parts
    this.member = member
    this.alarm = member.alarm(() => member.enter(() => this.review()))

    signals.concluded.on(({ call, outcome }) => this.concluded(call, outcome))
    intake.refusedHere.on((refusal) => this.refused(refusal))
    signals.statusChanged.on(() => this.followLeader())
    // The snapshot may contain outcomes, which the leader then repeats.
    signals.replaced.on(() => this.resendAll())
  }

  get isIdle(): boolean {
    return this.calls.isEmpty
  }

  /** Called inside the member. */
  send(command: CommandOperation, sent: SentCommand): void {
    const { memberRefusal } = this.member
    if (memberRefusal !== undefined) return sent.failed(memberRefusal)

    const call = { command, sent, attempts: [], resendAt: 0, abandonAt: Infinity, isWaiting: false, refusal: undefined }
    this.calls.set(command, call)
    this.scheduleReview()

    // The executor runs commands at the end of this tick, so a leader gives it the call at once. The rule `runs` says
    // that the cluster level allows commands to run on the leader.
    const { leading, term } = this.member.status
    if (leading && this.waiting.length === 0 && this.parts.machine.rules.runs) this.handOver(call, term)
    else this.sendSoon(call)
  }

  /** Whether the command is still here, and no attempt of it can be applied. */
  isQueued(sent: SentCommand): boolean {
    return this.calls.get(sent)?.attempts.length === 0
  }

  private sendSoon(call: Call): void {
    if (call.isWaiting) return

    call.isWaiting = true
    this.waiting.push(call)
    this.member.requestTick()
  }

  // Sending

  /** Called inside the member, at the end of its tick. */
  sendWaiting(): void {
    if (this.waiting.length === 0) return

    const { leader, term } = this.member.status
    const isPossible = leader !== undefined && this.parts.machine.rules.runs
    const calls: Call[] = []
    for (const call of this.waiting) {
      call.isWaiting = false
      if (isPossible && this.maySend(call, term)) calls.push(call)
    }
    this.waiting = []
    if (leader === undefined) return

    if (leader !== this.member.self) return this.transmit(calls, leader, term)
    for (const call of calls) this.handOver(call, term)
  }

  /** False if the call has ended, was cancelled, or has lost too many leaders. */
  private maySend(call: Call, term: Term): boolean {
    const { caller } = call.sent
    if (this.calls.get(call.command) !== call || caller?.cancelled === true) return false
    return call.attempts.length < lostLeadersMax || lostLeaders(call, term) < lostLeadersMax
  }

  /** Passes a call directly to the intake, because this member leads. */
  private handOver(call: Call, term: Term): void {
    const attempt = ++this.lastAttempt
    const now = this.member.now()
    const until = now + timeLeftOf(call, now)

    this.noteAttempt(call, attempt, term, now)
    this.parts.intake.accept({ origin: this.member.self, attempt, command: call.command, until })
  }

  /** Sends calls to another member, in as many messages as they need. */
  private transmit(calls: readonly Call[], leader: NodeId, term: Term): void {
    const { out } = this
    const now = this.member.now()

    let next = 0
    while (next < calls.length) {
      const attempt = ++this.lastAttempt
      out.reset()
      beginRequests(out, { term, attempt, codeVersion: this.parts.handlers.version })

      const included: Call[] = []
      while (next < calls.length && out.length < messageBytes) {
        const call = present(calls[next], 'the index is within the array')
        if (this.addToMessage(call, now)) included.push(call)
        next++
      }

      // A writer's `control` is its buffer of encoded bytes.
      const isSent = included.length > 0 && this.member.sendToPeer(leader, out.control.subarray(0, out.length))
      for (const call of included) {
        if (isSent) this.noteAttempt(call, attempt, term, now)
        else call.resendAt = now + retryMs
      }
    }
  }

  /** Appends the call to the message. Returns false if it is too large, in which case the call has failed. */
  private addToMessage(call: Call, now: number): boolean {
    const { out } = this
    const { command, sent } = call
    const { unvalidated } = sent
    const start = out.length

    const use = ownUseOf(this.parts.handlers, command.text, unvalidated)
    writeRequest(out, { command, timeLeft: timeLeftOf(call, now), unvalidated, use })
    if (out.length - start <= largeCommandBytes + messageBytes) return true

    this.end(call, tooLarge(out.length - start))
    out.length = start
    return false
  }

  private noteAttempt(call: Call, number: number, term: Term, now: number): void {
    // The pauses grow, so that a leader that is merely busy gets few copies.
    const intervals = 2 ** call.attempts.length + Math.floor(call.command.text.length / bytesPerInterval)

    call.attempts.push({ number, term })
    call.resendAt = now + (intervals * this.member.electionTimeout) / 2
    call.refusal = undefined
  }

  // Responses

  /** Called when the log has given a call its outcome. That is undefined if the call's session has expired. */
  private concluded(identity: CallIdentity, outcome: Outcome | undefined): void {
    const call = this.calls.get(identity)
    if (call === undefined) return

    this.calls.delete(identity)

    // The session has expired, and an earlier attempt may have been applied before that.
    if (outcome === undefined && call.attempts.length > 1) call.sent.failed(sessionExpired())
    else call.sent.applied(outcome, identity.session)
  }

  refused(refusal: Refusal): void {
    const call = this.calls.get(refusal)
    if (call === undefined) return

    const { reason } = refusal
    call.attempts = call.attempts.filter(({ number }) => number !== refusal.attempt)
    call.refusal = reason

    // After a transient refusal, the call is sent again to the next leader, or to this one after a pause.
    if (!transientCodes.has(reason.detail.code)) this.end(call, reason)
  }

  /** Fails a call. `reason` holds only for the last attempt, so an earlier one may still leave the outcome unknown. */
  private end(call: Call, reason: Failure): void {
    const isInDoubt = reason instanceof Rejected && call.attempts.length > 0

    this.calls.delete(call.command)
    call.sent.failed(isInDoubt ? inDoubt(reason) : reason)
  }

  // Sending again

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
    if (this.isReviewDue) return

    this.isReviewDue = true
    this.alarm.after(retryMs)
  }

  /** Runs periodically while there are calls. Ends those that are overdue, and sends others again. */
  private review(): void {
    const now = this.member.now()
    const { term } = this.member.status
    this.isReviewDue = false

    for (const call of this.calls.values()) {
      const { until } = call.sent
      if (lostLeaders(call, term) < lostLeadersMax) call.abandonAt = Infinity
      else call.abandonAt = Math.min(call.abandonAt, now + abandonAfter * this.member.electionTimeout, until)

      if (now >= call.abandonAt) this.end(call, abandoned())
      else if (this.isOverdue(call, now)) this.end(call, this.whyLate(call))
      else if (now >= call.resendAt) this.sendSoon(call)
    }

    if (!this.calls.isEmpty) this.scheduleReview()
  }

  private isOverdue(call: Call, now: number): boolean {
    const { until, caller } = call.sent
    if (now >= until || (caller !== undefined && hasGivenUp(caller))) return true

    // A call that waits for a deployment ends early. One more attempt might still be in flight at the deadline, which
    // would turn a certain rejection into `Unknown`.
    const waitsForCode = call.refusal?.detail.code === 'version-pending'
    return waitsForCode && timeLeftOf(call, now) < this.member.electionTimeout
  }

  private whyLate(call: Call): Failure {
    if (call.refusal !== undefined) return call.refusal
    if (call.attempts.length > 0)
      return new Unknown('timed out: the command may have been applied, or may still be', { code: 'timeout' })
    if (this.parts.machine.rules.runs) return new Rejected('no leader can be reached', { code: 'no-leader' })

    return new Rejected(
      "`execution: 'leader'` needs a finalized upgrade: run this Synod release on all members, and call " +
        '`finalizeUpgrade()` if one has `holdUpgrade`',
      { code: 'version-pending' },
    )
  }
}

/** The refusals that another leader, or the same one later, may not repeat. */
const transientCodes = new Set(['no-leader', 'overloaded', 'stopping', 'version-pending'])

/** Counts the leaders before `term` that have had the call, and have not refused it. */
function lostLeaders({ attempts }: Call, term: Term): number {
  const earlierTerms = attempts.map((attempt) => attempt.term).filter((earlier) => earlier < term)
  return new Set(earlierTerms).size
}

function timeLeftOf({ sent }: Call, now: number): number {
  const left = Math.min(sent.until - now, sent.caller?.timeLeft ?? Infinity)
  return Math.min(Math.max(0, Math.ceil(left)), Number.MAX_SAFE_INTEGER)
}

function inDoubt({ message }: Rejected): Unknown {
  return new Unknown(`an earlier attempt of the command may have been applied: ${message}`, { code: 'timeout' })
}

function sessionExpired(): Unknown {
  return new Unknown('the session expired before the result arrived: the command may have been applied', {
    code: 'forgotten',
  })
}

function tooLarge(bytes: number): Rejected {
  return new Rejected(
    `the command has ${bytes} bytes before and after its validation together, but the limit is ${largeCommandBytes}: ` +
      'split it into smaller ones',
    { code: 'too-large' },
  )
}
