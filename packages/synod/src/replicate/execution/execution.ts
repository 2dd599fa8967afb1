import type { CommandOperation, MachineContext } from '../../machine/index.ts'

/** A command that the proposer has numbered. It gets one response: `applied` or `failed`. */
export interface SentCommand extends MachineContext {
  readonly session: number
  readonly sequence: number
  /** The deadline. After this time the command is not sent, or sent again. */
  readonly until: number
  /**
   * The encoded command as the caller gave it, before validation, so that the leader can check it with its own schema.
   * Undefined if no schema may check it again.
   */
  readonly unvalidated: string | undefined
}

/** A way to get commands into the state: `OnEveryMember` or `OnLeader`. README.md compares the two. */
export interface Execution {
  /**
   * Sends a command, whose outcome goes to `sent`. Returns about how many bytes it takes. Call it inside the member.
   */
  send(command: CommandOperation, sent: SentCommand): number
  /**
   * Whether the command still waits in this member's queue, so that it will never be applied if its caller gives up
   * now.
   */
  isQueued(sent: SentCommand): boolean
  /** On the leader: fires up to this many of the timers that are due. Resolves with false if that has failed. */
  fire(count: number): Promise<boolean>
}
