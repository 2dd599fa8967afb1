import type { Index, NodeId } from '../../core/index.ts'
import type { RaftNode, WatchedState } from '../../protocols/raft/index.ts'
import type { Situation } from '../../simulator/index.ts'

// Lets a coverage goal of simulated Raft runs compare a node's states before and after an event, and read its log.

/** The parts of a node's state that are remembered from one event to the next. */
export interface Before {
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

/** Declares a goal that compares a node's state before and after an event. A restart does not count as a transition. */
export function onTransition(
  name: string,
  isReached: (before: Before, after: WatchedState) => boolean,
): Situation<RaftNode> {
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
export function lastIndexOf({ compacted, log }: WatchedState): Index {
  return compacted.index + log.length
}

/** Returns the term of the entry at `index`, or undefined if the log does not hold that entry. */
export function termAt({ compacted, log }: WatchedState, index: Index): number | undefined {
  const firstIndex = compacted.index + 1
  return log[index - firstIndex]?.term
}
