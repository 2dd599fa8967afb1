import { Unknown } from '../../core/index.ts'

/**
 * A command may itself be the reason why a leader hangs or crashes, so neither a member nor a client sends it again once
 * this many leaders were lost while they had it. A call therefore survives one failover.
 */
export const lostLeadersMax = 2

export function abandoned(): Unknown {
  return new Unknown(
    `${lostLeadersMax} leaders were lost while they had this command, so it is not sent again in case it blocks or ` +
      'crashes them: it may have been applied, or may still be',
    { code: 'abandoned' },
  )
}
