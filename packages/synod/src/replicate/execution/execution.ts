import type { CommandOperation, MachineContext } from '../../machine/index.ts'

/**
 * The proposer's `NumberedCommand`, as an `Execution` sees it. Each time it is sent, it gets exactly one response, as a
 * call of one of the inherited methods `applied` and `failed`.
 */
export interface SentCommand extends MachineContext {
  /** The session in which this member sends its commands. */
  readonly session: number
  /** The command's number within that session. */
  readonly sequence: number
  /** The deadline. After this time the command is not sent, or sent again. */
  readonly until: number
  /**
   * The encoded command as the caller gave it, before this member's schema validated it. The leader may have other
   * code, and validates this text with its own schema. Undefined if the command must not be validated again.
   */
  readonly unvalidated: string | undefined
  /** Whether a client has sent the command to another member before, and got no outcome. */
  readonly isRetry: boolean
}

/**
 * A way to run commands. `OnEveryMember` puts a command into the log, and every member runs it. `OnLeader` has the
 * leader run the command, and puts its writes into the log.
 */
export interface Execution {
  /**
   * Sends a command, and returns its approximate size in bytes. The outcome is reported to `sent` later. This must be
   * called within `member.enter`, like everything that changes the member.
   */
  send(command: CommandOperation, sent: SentCommand): number

  /** Whether the command has not left this member yet. If its caller gives up now, it will never be applied. */
  isQueued(sent: SentCommand): boolean

  /** On the leader: fires up to `count` of the timers that are due. Resolves with whether that has succeeded. */
  fire(count: number): Promise<boolean>
}
