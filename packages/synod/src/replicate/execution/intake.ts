/**
 * Receives the calls of all members on the leader, and gives each one to the `Executor` as a job, or refuses it.
 *
 * 1. `receive` takes a peer's message, and checks that the leader's code can run each `ReceivedAttempt` in it.
 * 2. `accept` makes one `CallJob` for all attempts of a call. The leader's own calls begin here.
 * 3. The executor calls `CallJob.start`, which runs the command, and later `applied` or `dropped`.
 * 4. `refuse` tells the sender of an attempt that it will never be applied. Outcomes travel through the log instead.
 *
 * @module
 */
import { isInstance, Rejected, Writer, type Failure, type NodeId, type Term } from '../../core/index.ts'
import type { CallIdentity, CommandOperation, Handlers } from '../../machine/index.ts'
import type { LocalMember } from '../base/local-member.ts'
import { nameOf } from '../base/names.ts'
import type { Signals } from '../base/signals.ts'
import { tooSlow } from './abandonment.ts'
import { CallMap } from './call-map.ts'
import { checkedCommand, type CheckContext } from './code-check.ts'
import { notLeading, type Executor } from './executor.ts'
import type { Job, JobOperation, Turn } from './job.ts'
import { writeRefusal, type Refusal, type Request, type Requests } from './messages.ts'

interface IntakeParts {
  readonly member: Pick<LocalMember, 'self' | 'status' | 'now' | 'enter' | 'sendToPeer'>
  readonly handlers: Handlers
  readonly executor: Pick<Executor, 'add'>
  /** Gives this member's forwarder the refusal of one of its calls, which needs no message. */
  readonly refuseOwn: (refusal: Refusal) => void
  readonly signals: Signals
  readonly commandTimeLimit: number
}

/** One sending of a call, as it has reached the leader. */
interface ReceivedAttempt {
  /** The member that has sent the call. */
  readonly origin: NodeId
  /** The number that the origin gave this attempt. */
  readonly attempt: number
  readonly command: CommandOperation
  /** When the caller stops waiting, by the leader's clock. */
  readonly until: number
  /** Whether an earlier leader has had the call. */
  readonly isSuspect: boolean
}

/**
 * A refusal promises that one attempt will never be applied. The sender numbers its attempts in ascending order.
 *
 * Suppose that the network delivered an attempt twice, and that the first copy was accepted. Refusing the second copy
 * would then be a false promise. So the intake ignores an attempt unless it is sure to be the first to see it:
 *
 * - The attempt must be addressed to the last term in which this incarnation has led. An attempt for another term may
 *   have been accepted by another leader, or by this member before a restart.
 * - Its number must be higher than all that have arrived from its sender in that term.
 */
export class Intake {
  readonly commandTimeLimit: number
  readonly overruns: Overruns
  private readonly parts: IntakeParts
  /** The buffer in which refusals are encoded. */
  private readonly out = new Writer(256)
  /** The calls that were accepted, and are not yet applied or dropped. */
  private readonly jobs = new CallMap<CallJob>()
  /** The last term in which this incarnation was seen to lead. */
  private ledTerm: Term | undefined
  /** For each sender's session, the highest attempt number that has arrived in `ledTerm`. */
  private readonly highestAttempts = new Map<number, number>()

  constructor(parts: IntakeParts) {
    this.parts = parts
    this.overruns = new Overruns(parts.member.now)
    this.commandTimeLimit = parts.commandTimeLimit
    parts.signals.statusChanged.on(() => this.noteLeadership())
  }

  private noteLeadership(): void {
    const { leading, term } = this.parts.member.status
    if (!leading || term === this.ledTerm) return

    this.ledTerm = term
    this.highestAttempts.clear()
  }

  /** Handles a peer's message. Ignoring a request is safe, because the peer sends it again. */
  receive(origin: NodeId, { term, attempt: attemptNumber, codeVersion, isSuspect, requests }: Requests): void {
    const { member, handlers } = this.parts
    this.noteLeadership()
    if (term !== this.ledTerm) return

    const unseen = requests.filter(({ command }) => attemptNumber > (this.highestAttempts.get(command.session) ?? 0))
    for (const { command } of unseen) this.highestAttempts.set(command.session, attemptNumber)

    const context = { handlers, senderVersion: codeVersion, leader: nameOf(member.self, member.status.membership) }
    const now = member.now()
    for (const request of unseen) {
      const { command, timeLeft } = request
      const attempt: ReceivedAttempt = { origin, attempt: attemptNumber, command, until: now + timeLeft, isSuspect }
      this.checkAndAccept(attempt, request, context)
    }
  }

  /** Accepts or refuses a peer's call, depending on whether the leader's code can run it. */
  private checkAndAccept(attempt: ReceivedAttempt, request: Request, context: CheckContext): void {
    const { member } = this.parts

    // If the call has a job, an earlier attempt has passed the check already.
    if (this.jobs.get(attempt.command) !== undefined) return this.accept(attempt)

    try {
      const command = checkedCommand(request, context)
      if (!isInstance(command, Promise)) return this.accept({ ...attempt, command })

      // The promise settles outside the member's handling of events.
      void command.then(
        (checked: CommandOperation) => member.enter(() => this.accept({ ...attempt, command: checked })),
        (error: unknown) => member.enter(() => this.refuseOrRethrow(attempt, error)),
      )
    } catch (error) {
      this.refuseOrRethrow(attempt, error)
    }
  }

  private refuseOrRethrow(attempt: ReceivedAttempt, error: unknown): void {
    if (!(error instanceof Rejected)) throw error
    this.refuse(attempt, error)
  }

  /**
   * Creates a job for a call whose command the leader's code can run, or adds the attempt to the call's existing job.
   */
  accept(attempt: ReceivedAttempt): void {
    const known = this.jobs.get(attempt.command)
    if (known !== undefined) return known.join(attempt)
    if (!this.parts.member.status.leading) return this.refuse(attempt, notLeading())

    const job = new CallJob(this, attempt)
    this.jobs.set(attempt.command, job)
    this.parts.executor.add(job)
  }

  /** Called by a job when it has been applied or dropped. */
  finished(command: CommandOperation): void {
    this.jobs.delete(command)
  }

  /** Tells the member that has sent an attempt that the attempt will never be applied. */
  refuse({ origin, attempt: attemptNumber, command }: ReceivedAttempt, reason: Rejected): void {
    const { member } = this.parts
    const { session, sequence } = command
    const refusal: Refusal = { type: 'refusal', session, sequence, attempt: attemptNumber, reason }
    if (origin === member.self) return this.parts.refuseOwn(refusal)

    const { out } = this
    out.reset()
    writeRefusal(out, refusal)
    member.sendToPeer(origin, out.written)
  }
}

/** A call on the leader, from its first accepted attempt until it is applied or dropped. */
class CallJob implements Job {
  readonly until: number
  isSuspect: boolean
  private readonly intake: Intake
  private readonly command: CommandOperation
  private readonly attempts: ReceivedAttempt[]

  constructor(intake: Intake, first: ReceivedAttempt) {
    this.until = first.until
    this.isSuspect = first.isSuspect
    this.intake = intake
    this.command = first.command
    this.attempts = [first]
  }

  get text(): string {
    return this.command.text
  }

  /** Adds a later attempt of the same call. The command does not run again for it. */
  join(attempt: ReceivedAttempt): void {
    this.attempts.push(attempt)
    this.isSuspect ||= attempt.isSuspect
  }

  /** Runs the command if it is new, and returns the operation to put into the log. */
  start({ state, uncommitted, speculation }: Turn): JobOperation | undefined {
    const { command } = this

    // A call must not run twice. If it has run before, a `repeat` operation delivers the outcome of that earlier run.
    const hasRunBefore = !state.isNew(command) || uncommitted.hasRunOf(command)
    if (hasRunBefore) return { type: 'repeat', command }

    const overrun = this.intake.overruns.reasonOf(command)
    if (overrun !== undefined) {
      this.refuseAttempts(overrun)
      return undefined
    }

    return speculation.runCall(command)
  }

  overran(tookMs: number): JobOperation {
    const reason = tooSlow(tookMs, this.intake.commandTimeLimit)
    this.intake.overruns.add(this.command, reason, this.until)
    this.refuseAttempts(reason)

    // The peers may have closed their connections meanwhile, so that the refusals are lost. They are therefore sent
    // again when this operation lands, which needs the connections.
    return { type: 'repeat', command: this.command }
  }

  applied(): void {
    this.intake.finished(this.command)
  }

  /** Ends a job that the executor has given up, and refuses its attempts unless silence is the better response. */
  dropped(reason: Failure): void {
    this.intake.finished(this.command)

    // If the outcome is unknown, the command may still be applied, so a refusal would be a false promise. The origin
    // hears nothing, sends the call again, and remembers that this attempt may have been applied.
    if (!(reason instanceof Rejected)) return

    this.refuseAttempts(this.intake.overruns.reasonOf(this.command) ?? reason)
  }

  private refuseAttempts(reason: Rejected): void {
    for (const attempt of this.attempts) this.intake.refuse(attempt, reason)
  }
}

/**
 * The calls that have exceeded the time limit on this leader. While such a command blocks the leader, its sender tries
 * again, and a client does so through other members. Those attempts must be refused without running the command.
 */
class Overruns {
  private readonly byCall = new Map<string, { readonly reason: Rejected; readonly until: number }>()
  private readonly now: () => number

  constructor(now: () => number) {
    this.now = now
  }

  /** Remembers the call at least until its deadline. */
  add(call: CallIdentity, reason: Rejected, until: number): void {
    const now = this.now()
    for (const [key, earlier] of this.byCall) if (earlier.until < now) this.byCall.delete(key)

    this.byCall.set(keyOf(call), { reason, until })
  }

  /** Returns the error of a call that has exceeded the limit, and undefined for any other. */
  reasonOf(call: CallIdentity): Rejected | undefined {
    return this.byCall.size === 0 ? undefined : this.byCall.get(keyOf(call))?.reason
  }
}

function keyOf({ session, sequence, client }: CallIdentity): string {
  return client === undefined ? `session ${session} ${sequence}` : `client ${client.id} ${client.sequence}`
}
