import { isJoint, type Index } from '../../core/index.ts'
import type { MultiPaxosNode, MultiPaxosState } from '../../protocols/multi-paxos/index.ts'
import type { Situation } from '../../simulator/index.ts'
import { onChange, whenever } from '../simulation/situations.ts'

// The coverage goals of simulated Multi-Paxos runs: situations that a series of runs must reach at least once, or it
// would prove little. `whenever` makes a goal from a condition on a node's state after an event. `onTransition` makes
// one from a condition on the states before and after the event.
//
// A _slot_ is a position in the log. A node's `promised` is the highest ballot that it has promised, so on a leader it
// is the leader's own ballot. A ballot's `round` plays the part of Raft's term.

/** What the goals remember of a node's state before an event. */
interface Before {
  /** How many times the node had started. */
  readonly incarnation: number
  readonly role: MultiPaxosState['role']
  /** The last slot in the log. */
  readonly last: Index
  /** The last slot that has been removed from the log, because a snapshot covers it. */
  readonly compacted: Index
  /** Whether the node had lost records of its journal, and was recovering them from its peers. */
  readonly repairing: boolean
}

function summarize({ state, incarnation }: MultiPaxosNode): Before {
  const { role, compacted, log, repair } = state
  const last = compacted + log.length
  return { incarnation, role, last, compacted, repairing: repair !== undefined }
}

/** A coverage goal that compares a node before and after an event. Restarts do not count as events. */
function onTransition(
  name: string,
  happened: (before: Before, state: MultiPaxosState) => boolean,
): Situation<MultiPaxosNode> {
  return onChange(
    name,
    summarize,
    (before, after, { state }) => before.incarnation === after.incarnation && happened(before, state),
  )
}

/**
 * The accepted values of slots that are not decided yet. A slot that has accepted nothing, a _hole_, is undefined.
 *
 * `log` begins after the slot `compacted`. For example, if that is 10 and the slots up to 13 are decided, the first
 * three elements are skipped.
 */
function undecidedSlots({ log, compacted, decided }: MultiPaxosState): MultiPaxosState['log'] {
  return log.slice(Math.max(0, decided - compacted))
}

/** The coverage goals for Multi-Paxos. */
export const multiPaxosSituations: readonly Situation<MultiPaxosNode>[] = [
  onTransition('a leader was deposed', (before, after) => before.role === 'leader' && after.role !== 'leader'),
  whenever('two led at once, in different ballots', ({ state }, nodes) => {
    const { role, promised } = state
    return (
      role === 'leader' &&
      nodes.some((other) => other.state.role === 'leader' && other.state.promised.round !== promised.round)
    )
  }),
  whenever('two were in phase 1 at once', ({ state }, nodes) => {
    return state.role === 'candidate' && nodes.filter((other) => other.state.role === 'candidate').length > 1
  }),
  whenever('a slot was accepted before the one in front of it', ({ state }) =>
    undecidedSlots(state).includes(undefined),
  ),
  whenever('a leader proposed again what an older ballot had proposed', ({ state }) => {
    const { role, promised } = state
    if (role !== 'leader') return false

    // A value's `term` is the round in which it was first proposed. It is 0 for a no-op that fills a hole.
    const isOlder = (term: number): boolean => term > 0 && term < promised.round
    return undecidedSlots(state).some(
      (accepted) => accepted?.ballot.round === promised.round && isOlder(accepted.value.term),
    )
  }),
  whenever('a hole was filled with a no-op', ({ state }) => {
    // The no-op that fills a hole has the term 0. A value with a membership is not a no-op.
    return undecidedSlots(state).some(
      (accepted) => accepted?.value.term === 0 && accepted.value.membership === undefined,
    )
  }),
  whenever('a candidate had to learn what others had decided', ({ state }) => {
    // `mustLearnThrough` is the highest slot that any promise to this candidate has reported as decided.
    return state.role === 'candidate' && state.mustLearnThrough > state.decided
  }),
  // A snapshot that reaches beyond the log's previous end must have come from a peer.
  onTransition('a snapshot replaced a log', (before, after) => after.compacted > before.last),
  onTransition('a log was compacted', (before, after) => after.compacted > before.compacted),
  whenever('a read waited for a quorum', ({ state }) => state.reads.length > 0),
  whenever('leadership was handed over', ({ state }) => state.transfer !== undefined),
  whenever('a part of a journal was lost', ({ state }) => state.repair !== undefined),
  onTransition(
    'what was lost was made good by the peers',
    (before, after) => before.repairing && after.repair === undefined,
  ),
  whenever('a restart found a log', ({ state, incarnation }) => incarnation > 1 && state.log.length > 0),
]

/** Additional coverage goals for runs with membership changes. */
export const membershipSituations: readonly Situation<MultiPaxosNode>[] = [
  // A change of voters takes effect (is `settled`) only α slots after the one in which it was chosen, where α is the
  // number of slots that may be open at a time. Until then the membership is joint: it has the old and the new voters.
  whenever(
    'a change of voters waited for α slots',
    ({ state }) => !state.activeMembership.settled && isJoint(state.activeMembership.membership),
  ),
  whenever('a leader removed itself', ({ id, state }) => {
    return state.role === 'leader' && !state.activeMembership.membership.voters.includes(id)
  }),
  onTransition('a newcomer was caught up by a snapshot', (before, after) => before.last === 0 && after.compacted > 0),
]
