import { Rejected, Unknown } from '../../core/index.ts'

/**
 * When a leader is lost while it has a command, the sender normally sends the command again to the next leader. But the
 * command may be the very reason why the leader hung or crashed, and it would then bring down one leader after another.
 * So members and clients abandon a command once it has lost this many leaders. With 2, a call survives one failover.
 */
export const lostLeadersMax = 2

/** The default for the option `commandTimeLimit`, in milliseconds. */
export const defaultCommandTimeLimit = 10_000

/** Returns the default for the option `timeout`. A slow command may have to run twice, and then be replayed. */
export function defaultTimeout(commandTimeLimit: number = defaultCommandTimeLimit): number {
  return Math.max(30_000, 3 * commandTimeLimit)
}

/**
 * Returns the error for an abandoned command. It is `Unknown`, because a lost leader may have applied the command. A
 * member also says how long it has waited for those leaders. A client gives up only on leaders that have disconnected.
 */
export function abandoned(wait?: { readonly waitedMs: number; readonly commandTimeLimit: number }): Unknown {
  const times =
    wait === undefined
      ? ''
      : `. There is no outcome after ${Math.ceil(wait.waitedMs)} ms, and \`commandTimeLimit\` is ${wait.commandTimeLimit} ms`

  return new Unknown(
    `${lostLeadersMax} leaders were lost while they had this command, so it is not sent again. It or another ` +
      `command may block or crash them. It may have been applied, or may still be${times}`,
    { code: 'abandoned' },
  )
}

/** Returns the error for a command that has exceeded its time limit, and whose run was discarded. */
export function tooSlow(tookMs: number, commandTimeLimit: number): Rejected {
  return new Rejected(
    `the command took ${tookMs} ms, but \`commandTimeLimit\` is ${commandTimeLimit} ms: split its work into several ` +
      'commands, or raise the limit on all members',
    { code: 'too-slow' },
  )
}
