import type { Invariant, NodeId } from '../../core/index.ts'
import { isLower } from './messages.ts'
import { describeBallot, type PaxosNode } from './paxos-node.ts'
import type { PaxosState } from './state.ts'

// The invariants of single-decree Paxos about what a node must remember after a crash. A proposer's `attempt` is its
// ballot in progress, with the `promises` collected so far. A learner's `votes` are the acceptances that it counts.
//
// An invariant's `watch` is called once per run, and holds what the invariant remembers. It returns the check, which is
// called after each event with the node that handled it, and returns a description of the violation or undefined.

/**
 * What `ballotsAreNew` remembers about a proposer. A ballot consists of a round and its proposer's ID.
 *
 * Suppose that a proposer has written round 3 to its disk, and then begins round 4. Now `begun` is 4, and `lastDurable`
 * is 3. If it crashes before the next write, it may begin round 4 again, but not round 3.
 */
interface RoundHistory {
  /** The last round that the proposer has begun in this incarnation, or 0 if none. */
  readonly begun: number
  /** The highest round that the proposer has begun and written to its disk, in any incarnation. */
  readonly lastDurable: number
  /** How often the node has started. */
  readonly incarnation: number
}

/** Brings a proposer's history up to date after an event. `durable` is the state that a crash would leave. */
function historyAfter(before: RoundHistory, { state, durable, incarnation }: PaxosNode): RoundHistory {
  const begunEarlier = incarnation === before.incarnation ? before.begun : 0
  const begun = state.attempt?.ballot.round ?? begunEarlier

  const isBegunDurable = begun > 0 && durable.round >= begun
  const lastDurable = isBegunDurable ? Math.max(begun, before.lastDurable) : before.lastDurable
  return { lastDurable, begun, incarnation }
}

/**
 * A proposer never reuses a round that other nodes may have seen, even after a restart. It sends nothing in a round
 * until that round is on its disk. So after a crash, it may reuse only a round that never got there.
 */
export const ballotsAreNew: Invariant<PaxosNode> = {
  name: 'ballots are new',
  watch: () => {
    const histories = new Map<NodeId, RoundHistory>()
    return (node) => {
      const { id, incarnation } = node
      const before = histories.get(id) ?? { lastDurable: 0, begun: 0, incarnation }
      histories.set(id, historyAfter(before, node))

      const ballot = node.state.attempt?.ballot
      if (ballot === undefined) return undefined
      if (ballot.id !== id) return `${id} uses the ballot ${describeBallot(ballot)}`

      // Without a restart, the proposer may stay in its round or go higher. After a restart, it must go above the last
      // durable round.
      const isRestarted = incarnation !== before.incarnation
      const lowestAllowed = isRestarted ? before.lastDurable + 1 : before.begun
      if (ballot.round >= lowestAllowed) return undefined
      return `${id} begins round ${ballot.round} again, after round ${before.lastDurable}`
    }
  },
}

/**
 * An acceptor's promised and accepted ballots never fall below what was once on its disk, and its promise is never
 * below the ballot that it has accepted. Both must hold for the state on disk and for the state in memory.
 */
export const promisesAreKept: Invariant<PaxosNode> = {
  name: 'promises are kept',
  watch: () => {
    /** What each acceptor had on its disk after its previous event. */
    const last = new Map<NodeId, Pick<PaxosState, 'promised' | 'accepted'>>()
    return ({ id, state, durable }) => {
      const before = last.get(id)
      last.set(id, { promised: durable.promised, accepted: durable.accepted })

      for (const { promised, accepted } of [durable, state]) {
        if (accepted !== undefined && isLower(promised, accepted.ballot))
          return `${id} has accepted ${describeBallot(accepted.ballot)}, but has promised only ${describeBallot(promised)}`
        if (before === undefined) continue

        if (isLower(promised, before.promised))
          return `${id} promised ${describeBallot(before.promised)}, but now remembers only ${describeBallot(promised)}`

        if (before.accepted === undefined) continue
        if (accepted === undefined || isLower(accepted.ballot, before.accepted.ballot))
          return `${id} accepted ${describeBallot(before.accepted.ballot)}, but has forgotten it`
      }
      return undefined
    }
  },
}

/** Every promise or acceptance that a proposer or learner counts is durable on the acceptor. */
export const durableQuorum: Invariant<PaxosNode> = {
  name: 'durable before sent',
  watch: () => (node, nodes) => {
    const { attempt, votes } = node.state
    const diskOf = (id: NodeId): PaxosState | undefined => nodes.find((each) => each.id === id)?.durable

    if (attempt !== undefined) {
      for (const id of Object.keys(attempt.promises)) {
        const promised = diskOf(id)?.promised
        if (promised !== undefined && isLower(promised, attempt.ballot))
          return `${node.id} counts ${id}'s promise in ${describeBallot(attempt.ballot)}, which is not durable`
      }
    }

    for (const { ballot, from } of votes) {
      for (const id of from) {
        const stored = diskOf(id)
        if (stored === undefined) continue
        if (stored.accepted === undefined || isLower(stored.accepted.ballot, ballot))
          return `${node.id} counts ${id}'s vote in ${describeBallot(ballot)}, which is not durable`
      }
    }
    return undefined
  },
}
