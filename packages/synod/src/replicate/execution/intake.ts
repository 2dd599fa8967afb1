import { isInstance, Rejected, Writer, type NodeId, type Term } from '../../core/index.ts'
import type { CommandOperation, Handlers } from '../../machine/index.ts'
import type { LocalMember } from '../local-member.ts'
import { nameIn } from '../names.ts'
import { Signal, type Signals } from '../signals.ts'
import { CallJob, type Attempt, type CallOwner } from './call-job.ts'
import { CallMap } from './call-map.ts'
import { checkedCommand, type Comparison } from './code-check.ts'
import { notLeading, type Executor } from './executor.ts'
import { writeRefusal, type Refusal, type Request, type Requests } from './messages.ts'

interface IntakeParts {
  readonly member: Pick<LocalMember, 'self' | 'status' | 'now' | 'enter' | 'sendToPeer'>
  readonly handlers: Handlers
  readonly executor: Pick<Executor, 'add'>
  readonly signals: Signals
}

/**
 * On the leader: accepts the calls that the members' `Forwarder`s send, and gives them to the `Executor` as jobs. It tells
 * a member of each attempt that it refuses.
 *
 * A refusal is a promise that the attempt will never be applied. So only the process that has led the attempt's term may
 * refuse it, and only the first time that it sees it.
 */
export class Intake implements CallOwner {
  /** Emitted for this member's own calls. A peer gets a message. */
  readonly refusedHere: Signal<Refusal> = new Signal()
  private readonly parts: IntakeParts
  private readonly out = new Writer(256)
  /** The calls that wait or are in flight here. */
  private readonly jobs = new CallMap<CallJob>()
  /** The last term in which this process was seen to lead, and the highest attempt of each session in it. */
  private ledTerm: Term | undefined
  private readonly highestAttempts = new Map<number, number>()

  constructor(parts: IntakeParts) {
    this.parts = parts
    parts.signals.statusChanged.on(() => this.noteLeadership())
  }

  private noteLeadership(): void {
    const { leading, term } = this.parts.member.status
    if (!leading || term === this.ledTerm) return

    this.ledTerm = term
    this.highestAttempts.clear()
  }

  /** Handles a peer's message. Its sender repeats whatever is ignored here. */
  receive(origin: NodeId, { term, attempt, codeVersion, requests }: Requests): void {
    const { member, handlers } = this.parts
    this.noteLeadership()
    if (term !== this.ledTerm) return

    // Attempt numbers only grow, so a request with an old one is a duplicate, which must not be refused.
    const unseen = requests.filter(({ command }) => attempt > (this.highestAttempts.get(command.session) ?? 0))
    for (const { command } of unseen) this.highestAttempts.set(command.session, attempt)

    const comparison = { handlers, codeVersion, leader: nameIn(member.self) }
    const now = member.now()
    for (const request of unseen) {
      const { command, timeLeft } = request
      this.check({ origin, attempt, command, until: now + timeLeft }, request, comparison)
    }
  }

  /** Accepts or refuses a peer's call, depending on whether the leader's code can run it. */
  private check(attempt: Attempt, request: Request, comparison: Comparison): void {
    const { member } = this.parts
    // Another attempt of this call has passed the check already.
    if (this.jobs.get(attempt.command) !== undefined) return this.accept(attempt)

    try {
      const command = checkedCommand(request, comparison)
      if (!isInstance(command, Promise)) return this.accept({ ...attempt, command })

      void command.then(
        (checked: CommandOperation) => member.enter(() => this.accept({ ...attempt, command: checked })),
        (error: unknown) => member.enter(() => this.refuseFor(attempt, error)),
      )
    } catch (error) {
      this.refuseFor(attempt, error)
    }
  }

  private refuseFor(attempt: Attempt, error: unknown): void {
    if (!(error instanceof Rejected)) throw error
    this.refuse(attempt, error)
  }

  /** Takes a call whose command this code can run. */
  accept(attempt: Attempt): void {
    const known = this.jobs.get(attempt.command)
    if (known !== undefined) return known.join(attempt)
    if (!this.parts.member.status.leading) return this.refuse(attempt, notLeading())

    const job = new CallJob(this, attempt)
    this.jobs.set(attempt.command, job)
    this.parts.executor.add(job)
  }

  finished(command: CommandOperation): void {
    this.jobs.delete(command)
  }

  refuse({ origin, attempt, command }: Attempt, reason: Rejected): void {
    const { member } = this.parts
    const refusal: Refusal = { type: 'refusal', session: command.session, sequence: command.sequence, attempt, reason }
    if (origin === member.self) return this.refusedHere.emit(refusal)

    const { out } = this
    out.reset()
    writeRefusal(out, refusal)
    member.sendToPeer(origin, out.control.subarray(0, out.length))
  }
}
