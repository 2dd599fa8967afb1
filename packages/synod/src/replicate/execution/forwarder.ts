import { hasGivenUp, Rejected, Unknown, type Failure, type Term } from '../../core/index.ts'
import type { CallIdentity, CommandOperation, Handlers, MachineState, Outcome } from '../../machine/index.ts'
import { retryMs, type Alarm } from '../base/alarm.ts'
import type { LocalMember } from '../base/local-member.ts'
import type { Signals } from '../base/signals.ts'
import { abandoned, lostLeadersMax } from './abandonment.ts'
import { CallMap } from './call-map.ts'
import type { SentCommand } from './execution.ts'
import { inDoubt, lostLeaders, oldestAttemptAt, sessionExpired, timeLeftOf, type Call } from './forwarded-call.ts'
import type { Intake } from './intake.ts'
import type { Refusal } from './messages.ts'
import { Outbox } from './outbox.ts'

interface ForwarderParts {
  readonly member: Pick<
    LocalMember,
    'self' | 'status' | 'now' | 'electionTimeout' | 'alarm' | 'enter' | 'closingRefusal' | 'requestTick' | 'sendToPeer'
  >
  readonly machine: Pick<MachineState, 'rules'>
  readonly handlers: Handlers
  readonly intake: Pick<Intake, 'accept' | 'ownCallRefused'>
  readonly signals: Signals
  readonly commandTimeLimit: number
}

/**
 * How many election timeouts a call still waits after it has lost too many leaders, and `commandTimeLimit` has passed.
 * A leader that was only slow refuses the call meanwhile, or gets its result committed.
 */
const abandonAfterTimeouts = 5

/** The codes of refusals that may be temporary: another leader, or the same one later, may accept the call. */
const transientCodes = new Set(['no-leader', 'overloaded', 'stopping', 'version-pending'])

/**
 * With `execution: 'leader'`, only the leader runs commands. The forwarder sends this member's commands to the leader's
 * `Intake`, and waits until their outcomes arrive through the log.
 *
 * A `Call` tracks one command until then. Each sending of the command is an _attempt_, which may lead to an outcome, be
 * refused by the leader, or get no response. So `review` sends the command again after a pause, and to each new leader.
 *
 * `call.attempts` lists the attempts that may still be applied: the `Outbox`, which does the sending, adds each one,
 * and a refusal removes it. A command can fail as `Rejected`, which promises that it is never applied, only while that
 * list is empty.
 *
 * A leader is _lost_ to a call if it was replaced without refusing the call. The command itself may have crashed it, so
 * a call that has lost too many leaders is abandoned.
 */
export class Forwarder {
  private readonly member: ForwarderParts['member']
  private readonly commandTimeLimit: number
  private readonly alarm: Alarm
  private readonly calls = new CallMap<Call>()
  private readonly outbox: Outbox
  /** The last term with a known leader. */
  private term: Term | undefined
  private isReviewScheduled = false

  constructor(parts: ForwarderParts) {
    const { member, intake, signals } = parts
    this.member = member
    this.commandTimeLimit = parts.commandTimeLimit
    // Code that gives the member work must run as one of the member's events, which `enter` arranges.
    this.alarm = member.alarm(() => member.enter(() => this.review()))
    this.outbox = new Outbox(parts, {
      isUnfinished: (call) => this.calls.get(call.command) === call,
      fail: (call, reason) => this.fail(call, reason),
    })

    signals.concluded.on(({ call, outcome }) => this.concluded(call, outcome))
    // When this member is the leader, its own intake refuses a call through this signal.
    intake.ownCallRefused.on((refusal) => this.refused(refusal))
    signals.statusChanged.on(() => this.followLeader())
    // A snapshot has replaced the state, so this member may have skipped the log entries with its calls' outcomes.
    // Sending the calls again makes the leader repeat those outcomes.
    signals.replaced.on(() => this.resendAll())
  }

  get isIdle(): boolean {
    return this.calls.isEmpty
  }

  /**
   * Takes a new command. `sent` has its deadline (`until`), and gets exactly one response: `applied` or `failed`. Must
   * be called within `member.enter`.
   */
  send(command: CommandOperation, sent: SentCommand): void {
    // A member that is closing or has stopped takes no new commands.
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
    this.outbox.sendNew(call)
  }

  /** Whether the command is still here, and no attempt of it can be applied. */
  isQueued(sent: SentCommand): boolean {
    return this.calls.get(sent)?.attempts.length === 0
  }

  /** Called at the end of each of the member's ticks. Sends the calls that have collected during it. */
  sendWaiting(): void {
    this.outbox.flush()
  }

  // Responses

  /** Called when the log has decided a call. `outcome` is undefined if the call came after its session had expired. */
  private concluded(identity: CallIdentity, outcome: Outcome | undefined): void {
    const call = this.calls.get(identity)
    if (call === undefined) return

    this.calls.delete(identity)

    // A member numbers its commands within a _session_, which remembers their outcomes. If the session has expired,
    // this attempt was not applied, and `applied(undefined)` lets the command be sent again in a new session. But after
    // several attempts, another one may have been applied before the session expired, so the outcome is unknown.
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
  private fail(call: Call, reason: Failure): void {
    const isInDoubt = reason instanceof Rejected && call.attempts.length > 0

    this.calls.delete(call.command)
    call.sent.failed(isInDoubt ? inDoubt(reason) : reason)
  }

  // Sending again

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
      else if (now >= call.resendAt) this.outbox.sendSoon(call)
    }

    if (!this.calls.isEmpty) this.scheduleReview()
  }

  /**
   * Starts the countdown to abandoning a call that has lost too many leaders. A late refusal from one of those leaders
   * shows that it was not lost after all, and stops the countdown.
   */
  private updateAbandonAt(call: Call, term: Term, now: number): void {
    if (lostLeaders(call, term) < lostLeadersMax) {
      call.abandonAt = Infinity
      return
    }

    // The first of those leaders may still be running a command that is within the limit.
    const limitEnd = oldestAttemptAt(call) + this.commandTimeLimit
    const countdownEnd = Math.max(now, limitEnd) + abandonAfterTimeouts * this.member.electionTimeout

    // A countdown that is already running keeps its earlier end, and none outlasts the call's deadline.
    call.abandonAt = Math.min(call.abandonAt, countdownEnd, call.sent.until)
  }

  private abandon(call: Call, now: number): void {
    const waitedMs = now - oldestAttemptAt(call)
    this.fail(call, abandoned({ waitedMs, commandTimeLimit: this.commandTimeLimit }))
  }

  /** Whether it is time to stop trying: the deadline has come, or the caller no longer waits. */
  private isOverdue(call: Call, now: number): boolean {
    const { until, caller } = call.sent
    if (now >= until || (caller !== undefined && hasGivenUp(caller))) return true

    // The leader has refused the call because a deployment is unfinished. Shortly before the deadline, stop trying:
    // another attempt might still be unanswered at the deadline, which would turn a certain rejection into `Unknown`.
    const waitsForCode = call.refusal?.detail.code === 'version-pending'
    return waitsForCode && timeLeftOf(call, now) < this.member.electionTimeout
  }

  /** Explains why an overdue call has no outcome. */
  private overdueFailure(call: Call): Failure {
    if (call.refusal !== undefined) return call.refusal
    if (call.attempts.length > 0)
      return new Unknown('timed out: the command may have been applied, or may still be', { code: 'timeout' })
    if (this.outbox.isEnabledInCluster) return new Rejected('no leader can be reached', { code: 'no-leader' })

    return new Rejected(
      "`execution: 'leader'` needs a finalized upgrade: run this Synod release on all members, and call " +
        '`finalizeUpgrade()` if one has `holdUpgrade`',
      { code: 'version-pending' },
    )
  }
}
