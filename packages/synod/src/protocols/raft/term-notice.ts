import type { Term } from '../../core/index.ts'
import type { Appended } from './messages.ts'

/**
 * The response to a request from an earlier term (Figure 2). It tells the sender the current term, and nothing else. It
 * is encoded as a rejection at index 0, where all logs match, so no other response looks like it.
 */
export function termNotice(term: Term): Appended {
  const rejection = { prevLogIndex: 0, conflictTerm: undefined, conflictIndex: 1 }
  return { type: 'appended', term, matchIndex: 0, rejection, round: 0 }
}

/**
 * Whether a response is a term notice. A leader must otherwise ignore it, even if it has the leader's own term: it
 * responds to a request that the leader sent in an earlier term, perhaps before a restart.
 *
 * Its `round`, the number of the heartbeat that it answers, is especially dangerous. `termNotice` sends 0, but a peer
 * that runs an older release echoes the old request's round. Rounds start at 0 in each process, so the leader could
 * take it for the response to a round that has not begun, and serve reads without having heard from a quorum.
 */
export function isTermNotice({ rejection }: Appended): boolean {
  return rejection?.prevLogIndex === 0
}
