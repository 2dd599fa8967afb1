import type { Caller, Failure, Unknown } from '../../core/index.ts'
import type { CommandRules, Outcome } from '../../machine/index.ts'
import type { Execution, SentCommand } from '../execution/execution.ts'
import type { Proposal } from './proposal.ts'

// What the `Proposer` knows about a command from when it first sends it, until the command has a result.

/**
 * The replicated state remembers the outcomes of a session's commands, and so recognizes a command that is sent again.
 */
export interface Session {
  readonly number: number
  lastSequence: number
}

/** Receives the result of each attempt. The `Proposer` implements this. */
interface AttemptListener {
  applied(numbered: NumberedCommand, outcome: Outcome | undefined): void
  failed(numbered: NumberedCommand, failure: Failure): void
}

/**
 * A `Proposal` is a caller's command, with its deadline and its promise. This class adds the sequence number that the
 * command gets when it is first sent. It keeps that number each time it is sent again, which is called an _attempt_.
 */
export class NumberedCommand implements SentCommand {
  readonly proposal: Proposal
  readonly session: number
  readonly sequence: number
  /** Flags that the log records with the command, such as whether it may contain values beyond JSON. */
  readonly rules: CommandRules
  /** The way in which its latest attempt was sent: straight to the log, or to the leader, which runs it first. */
  execution: Execution | undefined
  /** Its approximate size as it was sent. */
  bytes = 0
  /** The failure of an earlier attempt whose outcome is unknown. If this is set, that attempt may still be applied. */
  unknown: Unknown | undefined
  /** Whether it will never be sent again. */
  isRetired = false
  private readonly proposer: AttemptListener

  /** Takes the session's next sequence number. */
  constructor(proposer: AttemptListener, proposal: Proposal, session: Session, rules: CommandRules) {
    this.rules = rules
    this.proposer = proposer
    this.proposal = proposal
    this.session = session.number
    session.lastSequence++
    this.sequence = session.lastSequence
  }

  /** Lets the member see whether anybody still waits for the result. */
  get caller(): Caller {
    return this.proposal
  }

  /** The deadline, after which the command is not sent again. */
  get until(): number {
    return this.proposal.until
  }

  /** The encoded command as the caller passed it, before a schema filled in defaults or converted values. */
  get unvalidated(): string | undefined {
    return this.proposal.unvalidated
  }

  get isRetry(): boolean {
    return this.proposal.isRetry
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
