import type { CommandOperation, MachineContext } from '../../machine/index.ts'

/** A command that the proposer has numbered. It gets one response: `applied` or `failed`. */
export interface SentCommand extends MachineContext {
  readonly session: number
  readonly sequence: number
  /** It is not sent, or sent again, after this time. */
  readonly until: number
  /** The encoded command before its schema has seen it. Undefined if no schema may check it again. */
  readonly unvalidated: string | undefined
}

/** A way to get commands into the state: `OnEveryMember` or `OnLeader`. README.md compares the two. */
export interface Execution {
  /** Returns about how many bytes the command takes. Call it inside the member. */
  send(command: CommandOperation, sent: SentCommand): number
  /** Whether a command that was sent will never be applied if its caller gives up now. */
  isQueued(sent: SentCommand): boolean
  /** On the leader: fires up to this many of the timers that are due. Resolves with false if that has failed. */
  fire(count: number): Promise<boolean>
}
