import type { RaftNode, WatchedState } from '../../protocols/raft/index.ts'
import type { Situation } from '../../simulator/index.ts'
import { whenever } from '../simulation/situations.ts'
import { lastIndexOf, onTransition, termAt, type Before } from './transitions.ts'

// The coverage goals of simulated Raft runs. A goal is a situation that at least one run of a test campaign must reach.
// For example, passing all checks would prove little if no run had ever deposed a leader.
//
// The simulator tests each goal after every event, on the node that has handled the event. `whenever` declares a goal
// that looks at the current state, and `onTransition` declares one that compares the states before and after the event.

/** The coverage goals for all Raft runs. */
export const raftSituations: readonly Situation<RaftNode>[] = [
  onTransition('a leader was deposed', (before, after) => before.role === 'leader' && after.role !== 'leader'),
  whenever('two led at once, in different terms', ({ state }, nodes) => {
    if (state.role !== 'leader') return false
    return nodes.some((other) => other.state.role === 'leader' && other.state.currentTerm !== state.currentTerm)
  }),
  whenever('two campaigned in one term', ({ state }, nodes) => {
    if (state.role !== 'candidate') return false
    const candidatesInTerm = nodes.filter(
      (other) => other.state.role === 'candidate' && other.state.currentTerm === state.currentTerm,
    )
    return candidatesInTerm.length > 1
  }),
  onTransition(
    'a follower cut off what a deposed leader had sent it',
    (before, after) => lastIndexOf(after) < before.lastIndex,
  ),
  onTransition('an entry of an older term was committed by one of the own (Figure 8)', hasCommittedOlderTerm),
  // `progress` is what the leader knows about each follower, including how it currently sends to it.
  whenever('a leader offered a snapshot', ({ state }) => {
    for (const follower in state.progress) if (state.progress[follower]?.mode === 'snapshot') return true
    return false
  }),
  // `compacted` is the last entry that was dropped from the log because a snapshot covers it. If that lies beyond the
  // log's previous end, the snapshot must have come from a peer.
  onTransition('a snapshot replaced a log', (before, after) => after.compacted.index > before.lastIndex),
  onTransition('a log was compacted', (before, after) => after.compacted.index > before.compactedIndex),
  whenever('a read waited for a quorum', ({ state }) => state.reads.length > 0),
  whenever('leadership was handed over', ({ state }) => state.transfer !== undefined),
  // A hole is a stretch of records that the node's disk has lost. `repair` is set until its peers have restored them.
  whenever('a hole was found in a log', ({ state }) => state.repair !== undefined),
  onTransition(
    'a hole was repaired by the peers',
    (before, after) => before.wasRepairing && after.repair === undefined,
  ),
  // `incarnation` counts the node's starts.
  whenever('a restart found a log', ({ state, incarnation }) => incarnation > 1 && state.log.length > 0),
]

/**
 * Whether a leader has just committed an entry from an earlier term. As Figure 8 of the Raft paper shows, it may do so
 * only by committing a later entry from its own term.
 */
function hasCommittedOlderTerm(before: Before, after: WatchedState): boolean {
  if (before.role !== 'leader' || after.role !== 'leader') return false
  if (after.commitIndex <= before.commitIndex) return false
  // If the same event has compacted the log, the entry may be gone.
  if (after.compacted.index !== before.compactedIndex) return false

  const firstCommittedTerm = termAt(after, before.commitIndex + 1)
  return firstCommittedTerm !== undefined && firstCommittedTerm < after.currentTerm
}
