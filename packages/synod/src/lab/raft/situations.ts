import { isJoint, type Index, type Membership, type NodeId } from '../../core/index.ts'
import type { RaftNode, WatchedState } from '../../protocols/raft/index.ts'
import type { Situation } from '../../simulator/index.ts'
import { whenever } from '../simulation/situations.ts'

// The coverage goals of simulated Raft runs: situations that a campaign must reach at least once, or it would prove
// little. `whenever` tests a node's state after an event, and `between` compares it with the state before the event.

/** A node's state after its previous event. */
interface Before {
  incarnation: number
  role: WatchedState['role']
  /** The index of the last log entry. */
  last: Index
  commitIndex: Index
  compacted: Index
  repairing: boolean
}

/** A coverage goal that compares a node before and after an event, within one incarnation. */
function between(name: string, happened: (before: Before, state: WatchedState) => boolean): Situation<RaftNode> {
  return {
    name,
    watch: () => {
      const seen = new Map<NodeId, Before>()
      return ({ id, state, incarnation }) => {
        const before = seen.get(id)
        if (before === undefined) {
          seen.set(id, createBefore(state, incarnation))
          return false
        }

        const hasHappened = before.incarnation === incarnation && happened(before, state)
        updateBefore(before, state, incarnation)
        return hasHappened
      }
    },
  }
}

function createBefore(state: WatchedState, incarnation: number): Before {
  const before = { incarnation, role: state.role, last: 0, commitIndex: 0, compacted: 0, repairing: false }
  updateBefore(before, state, incarnation)
  return before
}

/** Changes the object in place, since this happens after every event. */
function updateBefore(before: Before, state: WatchedState, incarnation: number): void {
  before.incarnation = incarnation
  before.role = state.role
  before.last = state.compacted.index + state.log.length
  before.commitIndex = state.commitIndex
  before.compacted = state.compacted.index
  before.repairing = state.repair !== undefined
}

/** The coverage goals for Raft. */
export const raftSituations: readonly Situation<RaftNode>[] = [
  between('a leader was deposed', ({ role }, { role: after }) => role === 'leader' && after !== 'leader'),
  whenever('two led at once, in different terms', ({ state }, nodes) => {
    if (state.role !== 'leader') return false
    return nodes.some((other) => other.state.role === 'leader' && other.state.currentTerm !== state.currentTerm)
  }),
  whenever('two campaigned in one term', ({ state }, nodes) => {
    if (state.role !== 'candidate') return false
    const candidates = nodes.filter(
      (other) => other.state.role === 'candidate' && other.state.currentTerm === state.currentTerm,
    )
    return candidates.length > 1
  }),
  between(
    'a follower cut off what a deposed leader had sent it',
    ({ last }, { compacted, log }) => compacted.index + log.length < last,
  ),
  between(
    'an entry of an older term was committed by one of the own (Figure 8)',
    ({ commitIndex, role, compacted }, state) => {
      if (role !== 'leader' || state.role !== 'leader' || state.commitIndex <= commitIndex) return false
      if (compacted !== state.compacted.index) return false
      const firstNewlyCommitted = state.log[commitIndex - state.compacted.index]
      return firstNewlyCommitted !== undefined && firstNewlyCommitted.term < state.currentTerm
    },
  ),
  whenever('a leader offered a snapshot', ({ state }) => {
    for (const id in state.progress) if (state.progress[id]?.mode === 'snapshot') return true
    return false
  }),
  between('a snapshot replaced a log', ({ last }, { compacted }) => compacted.index > last),
  between('a log was compacted', ({ compacted }, state) => state.compacted.index > compacted),
  whenever('a read waited for a quorum', ({ state }) => state.reads.length > 0),
  whenever('leadership was handed over', ({ state }) => state.transfer !== undefined),
  whenever('a hole was found in a log', ({ state }) => state.repair !== undefined),
  between('a hole was repaired by the peers', ({ repairing }, { repair }) => repairing && repair === undefined),
  whenever('a restart found a log', ({ state, incarnation }) => incarnation > 1 && state.log.length > 0),
]

/** Returns a node's newest membership and, unless it was compacted, the previous one. */
function lastTwo({ memberships }: WatchedState): readonly [Membership | undefined, Membership | undefined] {
  return [memberships.at(-1)?.membership, memberships.at(-2)?.membership]
}

/** Additional coverage goals for runs with membership changes. */
export const membershipSituations: readonly Situation<RaftNode>[] = [
  whenever('a joint phase was entered', ({ state }) => {
    const [newest] = lastTwo(state)
    return newest !== undefined && isJoint(newest)
  }),
  whenever('a joint phase was left by another leader than it was entered by', ({ state }) => {
    const [newest, before] = lastTwo(state)
    if (state.role !== 'leader' || newest === undefined || before === undefined) return false
    if (isJoint(newest) || !isJoint(before)) return false

    const termOf = (logged: { readonly index: Index } | undefined): number | undefined =>
      state.log[(logged?.index ?? 0) - state.compacted.index - 1]?.term
    const leftIn = termOf(state.memberships.at(-1))
    const enteredIn = termOf(state.memberships.at(-2))
    return leftIn === state.currentTerm && enteredIn !== undefined && enteredIn < state.currentTerm
  }),
  whenever('a leader removed itself', ({ id, state }) => {
    const [newest] = lastTwo(state)
    if (state.role !== 'leader' || newest === undefined) return false
    return !newest.voters.includes(id) && !newest.outgoing.includes(id) && !newest.learners.includes(id)
  }),
  whenever('a learner was made a voter', ({ state }) => {
    const [newest, before] = lastTwo(state)
    return newest !== undefined && before !== undefined && before.learners.some((id) => newest.voters.includes(id))
  }),
  between('a newcomer was caught up by a snapshot', ({ last }, { compacted }) => last === 0 && compacted.index > 0),
  {
    name: 'a change of the membership was taken back',
    watch: () => {
      /** The index of each node's newest membership. It goes back only if that entry is overwritten. */
      const newest = new Map<NodeId, { readonly incarnation: number; readonly index: Index }>()
      return ({ id, state, incarnation }) => {
        const index = state.memberships.at(-1)?.index ?? 0
        const before = newest.get(id)
        // Remember the new index, and then compare it with the previous one.
        if (before?.index !== index || before.incarnation !== incarnation) newest.set(id, { incarnation, index })
        return before?.incarnation === incarnation && index < before.index
      }
    },
  },
]

/** Invariants do not see stopped nodes, so `StoreRun` checks this coverage goal itself. */
export const removedStopped = 'a removed member stopped'
