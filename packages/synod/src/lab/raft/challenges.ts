import type { NodeId, RandomState } from '../../core/index.ts'
import { lastPosition, type Message } from '../../protocols/raft/index.ts'
import { chance, pick, within } from '../../simulator/index.ts'
import type { ObservedRaft } from './observed-raft.ts'

/** Invents a message whose term and position are close to the member's own. It contains no entries. */
export function drawRaftChallenge({ state }: ObservedRaft, stream: RandomState): (sender: NodeId) => Message {
  const { currentTerm } = state
  const last = lastPosition(state)

  // A leader of the current term could only be the real one.
  if (currentTerm > 1 && chance(stream, 0.25)) {
    const position = { prevLogIndex: 0, prevLogTerm: 0, leaderCommit: 0 }
    return () => ({ type: 'appendEntries', term: currentTerm - 1, ...position, entries: [], round: 1 })
  }

  const term = Math.max(1, currentTerm + within(stream, 0, 1))
  const lastLogIndex = Math.max(0, last.index + pick(stream, [-1, 0, 1, 1]))
  const lastLogTerm = Math.max(0, last.term + pick(stream, [-1, 0, 0, 0, 1]))
  const preVote = chance(stream, 0.2)
  const transfer = !preVote && chance(stream, 0.5)
  return () => ({ type: 'requestVote', term, lastLogIndex, lastLogTerm, preVote, transfer })
}
