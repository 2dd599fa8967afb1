import { present, Writer, type Failure, type NodeId, type Term } from '../../core/index.ts'
import type { Handlers, MachineState } from '../../machine/index.ts'
import { retryMs } from '../base/alarm.ts'
import { largeCommandBytes } from '../calls/command-size.ts'
import type { LocalMember } from '../base/local-member.ts'
import { lostLeadersMax } from './abandonment.ts'
import { ownUseOf } from './code-check.ts'
import {
  halfTimeoutsUntilResend,
  isSuspect,
  lostLeaders,
  timeLeftOf,
  tooLarge,
  type AttemptNumber,
  type Call,
} from './forwarded-call.ts'
import type { Intake } from './intake.ts'
import { beginRequests, writeRequest } from './messages.ts'

interface OutboxParts {
  readonly member: Pick<LocalMember, 'self' | 'status' | 'now' | 'electionTimeout' | 'requestTick' | 'sendToPeer'>
  readonly machine: Pick<MachineState, 'rules'>
  /** The commands that this member's code declares, and that code's version. */
  readonly handlers: Handlers
  /** The part of a leader that receives the calls of all members. It is used directly if this member leads. */
  readonly intake: Pick<Intake, 'accept'>
}

/** The `Forwarder`, which keeps each call until it has ended, and decides when to send it again. */
interface OutboxOwner {
  isUnfinished(call: Call): boolean
  fail(call: Call, reason: Failure): void
}

/** Once a message has this size, further calls go into the next one. */
const messageBytes = 256 * 1024

/**
 * With `execution: 'leader'`, only the leader runs commands. The outbox collects this member's calls during a tick (one
 * step of the member's work), and then sends them to the leader together.
 *
 * Each sending of a call is an _attempt_. The outbox numbers its messages, and an attempt has the number of the message
 * that carried it, so that the leader can say which attempt it refuses. If calls A and B are sent in message 7, and B
 * again in message 8, then A has the attempt 7, and B has the attempts 7 and 8.
 *
 * Besides its `command` and its `attempts`, a `Call` has the field `sent`, with its deadline and its caller.
 */
export class Outbox {
  private readonly parts: OutboxParts
  private readonly member: OutboxParts['member']
  private readonly owner: OutboxOwner
  /** The buffer in which messages are encoded. */
  private readonly out = new Writer(1024)
  private waiting: Call[] = []
  private lastAttempt: AttemptNumber = 0

  constructor(parts: OutboxParts, owner: OutboxOwner) {
    this.parts = parts
    this.member = parts.member
    this.owner = owner
  }

  sendNew(call: Call): void {
    // A leader needs no message. It hands the call over at once, so that the command still runs at the end of this
    // tick, unless that would overtake calls in the outbox.
    const { leading, term } = this.member.status
    if (leading && this.waiting.length === 0 && this.isEnabledInCluster) this.handOver(call, term)
    else this.sendSoon(call)
  }

  /** Commands can run on the leader only once all members have a Synod release that can, and the upgrade is final. */
  get isEnabledInCluster(): boolean {
    return this.parts.machine.rules.runs
  }

  sendSoon(call: Call): void {
    if (call.isInOutbox) return

    call.isInOutbox = true
    this.waiting.push(call)
    this.member.requestTick()
  }

  /** Empties the outbox at the end of a tick. A call that cannot be sent now is sent again later by the owner. */
  flush(): void {
    if (this.waiting.length === 0) return

    const { leader, term } = this.member.status
    const canSend = leader !== undefined && this.isEnabledInCluster
    const calls: Call[] = []
    for (const call of this.waiting) {
      call.isInOutbox = false
      if (canSend && this.maySend(call, term)) calls.push(call)
    }
    this.waiting = []
    if (leader === undefined) return

    if (leader === this.member.self) {
      for (const call of calls) this.handOver(call, term)
    } else {
      this.transmit(calls, leader, term)
    }
  }

  /** False if the call has ended, was cancelled, or may have crashed too many leaders. */
  private maySend(call: Call, term: Term): boolean {
    const { caller } = call.sent
    if (!this.owner.isUnfinished(call) || caller?.cancelled === true) return false

    // A leader is _lost_ if it was replaced while it had the call. The command itself may have crashed it, so the call
    // is held back after `lostLeadersMax` of them. Each took an attempt, so with fewer attempts there cannot be enough.
    if (call.attempts.length < lostLeadersMax) return true
    return lostLeaders(call, term) < lostLeadersMax
  }

  /** Passes a call directly to the intake, because this member leads. */
  private handOver(call: Call, term: Term): void {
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
  private transmit(calls: readonly Call[], leader: NodeId, term: Term): void {
    const { out } = this
    const now = this.member.now()
    const hasSuspects = this.parts.machine.rules.slowCommands && calls.some((call) => isSuspect(call, term))

    let next = 0
    while (next < calls.length) {
      const attempt = ++this.lastAttempt
      out.reset()
      beginRequests(out, { term, attempt, codeVersion: this.parts.handlers.version, isSuspect: hasSuspects })

      const included: Call[] = []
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
  private addToMessage(call: Call, now: number): boolean {
    const { out } = this
    const { command } = call
    // The command as the caller gave it, before a schema filled in defaults or dropped fields. If the two forms differ,
    // both are sent.
    const { unvalidated } = call.sent
    const start = out.length

    // `use` says which fields of the input this member's code uses. The leader may have older code, and can then check
    // that it would not ignore one of them.
    const use = ownUseOf(this.parts.handlers, command.text, unvalidated)
    writeRequest(out, { command, timeLeft: timeLeftOf(call, now), unvalidated, use })
    // `largeCommandBytes` is the limit for a command alone. A request has more fields, so it gets a margin on top.
    if (out.length - start <= largeCommandBytes + messageBytes) return true

    // Fail the call, and cut its request off the message again.
    this.owner.fail(call, tooLarge(out.length - start))
    out.length = start
    return false
  }

  /** Records that a call was sent, and plans when to send it again. */
  private noteAttempt(call: Call, number: AttemptNumber, term: Term, now: number): void {
    // The pause starts at half an election timeout. It doubles with each attempt, and is longer for a large command.
    const pauseMs = (halfTimeoutsUntilResend(call) * this.member.electionTimeout) / 2

    call.attempts.push({ number, term, sentAt: now })
    call.firstTerm ??= term
    call.resendAt = now + pauseMs
    // The leader's refusal of the previous attempt, if there was one, does not apply to this one.
    call.refusal = undefined
  }
}
