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
 * A leader must ignore a term notice, even one with its own term: it responds to a request that the member sent in an
 * earlier term, perhaps before a restart. Earlier releases put that request's round into the notice. Rounds start at 0
 * in each process, so the leader would take it for the response to a round that has not begun, and confirm reads alone.
 */
export function isTermNotice({ rejection }: Appended): boolean {
  return rejection?.prevLogIndex === 0
}
