import { Unknown } from '../../core/index.ts'

/**
 * When a leader is lost while it has a command, the sender normally sends the command again to the next leader. But the
 * command may be the very reason why the leader hung or crashed, and it would then bring down one leader after another.
 * So members and clients abandon a command once it has lost this many leaders. With 2, a call survives one failover.
 */
export const lostLeadersMax = 2

/** Returns the error for an abandoned command. It is `Unknown`, because a lost leader may have applied the command. */
export function abandoned(): Unknown {
  return new Unknown(
    `${lostLeadersMax} leaders were lost while they had this command, so it is not sent again in case it blocks or ` +
      'crashes them: it may have been applied, or may still be',
    { code: 'abandoned' },
  )
}
