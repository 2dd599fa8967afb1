import type { Term } from '../../core/index.ts'
import type { Appended } from './messages.ts'

/**
 * Creates a _term notice_: the response to a leader whose term is out of date. It tells that leader the current term,
 * and nothing else.
 *
 * It has no message type of its own. It is encoded as the rejection of an append at index 0. All logs match at index 0,
 * so no real rejection looks like it.
 */
export function termNotice(term: Term): Appended {
  const rejection = { prevLogIndex: 0, conflictTerm: undefined, conflictIndex: 1 }
  return { type: 'appended', term, matchIndex: 0, rejection, round: 0 }
}

/**
 * Whether a response is a term notice. The receiver must use only its term, and ignore the other fields.
 *
 * That holds even if the receiver is by now the leader of the notice's term, because the notice responds to a request
 * from an earlier term. The danger is in `round`, with which a leader numbers its heartbeats to confirm reads:
 *
 * 1. A leader sends heartbeat 50, restarts, and is elected again. It now counts rounds from 0.
 * 2. A peer responds to the old heartbeat with a term notice. Suppose that it echoes round 50, as 0.1.0 does.
 * 3. If the leader believed that, it would take the next 50 rounds for confirmed by this peer, and could serve reads
 *    without having heard from a quorum.
 */
export function isTermNotice({ rejection }: Appended): boolean {
  return rejection?.prevLogIndex === 0
}
