import { isJoint, type Index, type Membership, type NodeId } from '../../core/index.ts'
import type { RaftNode, WatchedState } from '../../protocols/raft/index.ts'
import type { Situation } from '../../simulator/index.ts'
import { whenever } from '../simulation/situations.ts'
import { onTransition, termAt } from './transitions.ts'

// Coverage goals, or "situations", that at least one simulated Raft run must reach. The simulator tests each goal after
// every event, on the node that has handled the event. `whenever` declares a goal that looks at the current state, and
// `onTransition` declares one that compares the states before and after the event.

/**
 * The additional goals for runs that change the membership. Raft changes the voters in two steps. The first log entry
 * begins a _joint phase_, in which the old and the new voters must both agree, and the second entry ends that phase.
 */
export const membershipSituations: readonly Situation<RaftNode>[] = [
  whenever('a joint phase was entered', ({ state }) => {
    const newest = newestMembership(state)
    return newest !== undefined && isJoint(newest)
  }),
  whenever('a joint phase was left by another leader than it was entered by', ({ state }) =>
    hasEndedInheritedJointPhase(state),
  ),
  whenever('a leader removed itself', ({ id, state }) => {
    const newest = newestMembership(state)
    if (state.role !== 'leader' || newest === undefined) return false
    // `outgoing` lists the old voters during a joint phase.
    return !newest.voters.includes(id) && !newest.outgoing.includes(id) && !newest.learners.includes(id)
  }),
  whenever('a learner was made a voter', ({ state }) => {
    const newest = newestMembership(state)
    const previous = previousMembership(state)
    if (newest === undefined || previous === undefined) return false
    return previous.learners.some((id) => newest.voters.includes(id))
  }),
  onTransition(
    'a newcomer was caught up by a snapshot',
    (before, after) => before.lastIndex === 0 && after.compacted.index > 0,
  ),
  { name: 'a change of the membership was taken back', watch: watchForOverwrittenMembership },
]

/**
 * The name of one more goal. The goals above see only running nodes, so the class that drives the run (`StoreRun`) has
 * to test this one itself.
 */
export const removedStopped = 'a removed member stopped'

/** Whether this node is a leader that has ended a joint phase which a leader of an earlier term began. */
function hasEndedInheritedJointPhase(state: WatchedState): boolean {
  const ending = state.memberships.at(-1)
  const beginning = state.memberships.at(-2)
  if (state.role !== 'leader' || ending === undefined || beginning === undefined) return false
  if (isJoint(ending.membership) || !isJoint(beginning.membership)) return false

  const endingTerm = termAt(state, ending.index)
  const beginningTerm = termAt(state, beginning.index)
  return endingTerm === state.currentTerm && beginningTerm !== undefined && beginningTerm < state.currentTerm
}

/**
 * Returns a test for one run, which detects that a node's newest membership entry was overwritten. Nothing else can
 * lower the log index of the newest membership while the node keeps running.
 */
function watchForOverwrittenMembership(): (node: RaftNode) => boolean {
  const lastSeen = new Map<NodeId, { readonly incarnation: number; readonly index: Index }>()

  return ({ id, state, incarnation }) => {
    const index = state.memberships.at(-1)?.index ?? 0
    const before = lastSeen.get(id)
    const isSameIncarnation = before !== undefined && before.incarnation === incarnation
    if (isSameIncarnation && index === before.index) return false

    lastSeen.set(id, { incarnation, index })
    return isSameIncarnation && index < before.index
  }
}

function newestMembership({ memberships }: WatchedState): Membership | undefined {
  return memberships.at(-1)?.membership
}

/** Returns the membership before the newest one, or undefined if there is none or compaction has discarded it. */
function previousMembership({ memberships }: WatchedState): Membership | undefined {
  return memberships.at(-2)?.membership
}
