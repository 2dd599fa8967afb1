// The coverage goals of simulated Raft runs. A goal is a situation that at least one run of a test campaign must reach.
// For example, passing all checks would prove little if no run had ever deposed a leader.
//
// The simulator tests each goal after every event, on the node that has handled the event. `whenever` declares a goal
// that looks at the current state, and `onTransition` declares one that compares the states before and after the event.

import { isJoint, type Index, type Membership, type NodeId } from '../../core/index.ts'
import type { RaftNode, WatchedState } from '../../protocols/raft/index.ts'
import type { Situation } from '../../simulator/index.ts'
import { whenever } from '../simulation/situations.ts'

/** The parts of a node's state that are remembered from one event to the next. */
interface Before {
  /** How many times the node had started. */
  incarnation: number
  role: WatchedState['role']
  lastIndex: Index
  commitIndex: Index
  /** The entries up to this index had been discarded from the log, because a snapshot covers them. */
  compactedIndex: Index
  /** Whether the node was fetching entries that its disk had lost. */
  wasRepairing: boolean
}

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
  whenever('a leader offered a snapshot', ({ state }) => {
    for (const follower in state.progress) if (state.progress[follower]?.mode === 'snapshot') return true
    return false
  }),
  onTransition('a snapshot replaced a log', (before, after) => after.compacted.index > before.lastIndex),
  onTransition('a log was compacted', (before, after) => after.compacted.index > before.compactedIndex),
  whenever('a read waited for a quorum', ({ state }) => state.reads.length > 0),
  whenever('leadership was handed over', ({ state }) => state.transfer !== undefined),
  whenever('a hole was found in a log', ({ state }) => state.repair !== undefined),
  onTransition(
    'a hole was repaired by the peers',
    (before, after) => before.wasRepairing && after.repair === undefined,
  ),
  whenever('a restart found a log', ({ state, incarnation }) => incarnation > 1 && state.log.length > 0),
]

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

/** Declares a goal that compares a node's state before and after an event. A restart does not count as a transition. */
function onTransition(name: string, isReached: (before: Before, after: WatchedState) => boolean): Situation<RaftNode> {
  return {
    name,
    // The simulator calls `watch` once per run, and the returned function after every event.
    watch: () => {
      const beforeByNode = new Map<NodeId, Before>()

      return ({ id, state, incarnation }) => {
        const before = beforeByNode.get(id)
        if (before === undefined) {
          beforeByNode.set(id, createBefore(state, incarnation))
          return false
        }

        const wasReached = before.incarnation === incarnation && isReached(before, state)
        updateBefore(before, state, incarnation)
        return wasReached
      }
    },
  }
}

function createBefore(state: WatchedState, incarnation: number): Before {
  return {
    incarnation,
    role: state.role,
    lastIndex: lastIndexOf(state),
    commitIndex: state.commitIndex,
    compactedIndex: state.compacted.index,
    wasRepairing: state.repair !== undefined,
  }
}

/** Like `createBefore`, but reuses the object. This runs after every event, so it should not allocate. */
function updateBefore(before: Before, state: WatchedState, incarnation: number): void {
  before.incarnation = incarnation
  before.role = state.role
  before.lastIndex = lastIndexOf(state)
  before.commitIndex = state.commitIndex
  before.compactedIndex = state.compacted.index
  before.wasRepairing = state.repair !== undefined
}

/** The array `log` holds only the entries after `compacted.index`. */
function lastIndexOf({ compacted, log }: WatchedState): Index {
  return compacted.index + log.length
}

/** Returns the term of the entry at `index`, or undefined if the log does not hold that entry. */
function termAt({ compacted, log }: WatchedState, index: Index): number | undefined {
  const firstIndex = compacted.index + 1
  return log[index - firstIndex]?.term
}

function newestMembership({ memberships }: WatchedState): Membership | undefined {
  return memberships.at(-1)?.membership
}

/** Returns the membership before the newest one, or undefined if there is none or compaction has discarded it. */
function previousMembership({ memberships }: WatchedState): Membership | undefined {
  return memberships.at(-2)?.membership
}
