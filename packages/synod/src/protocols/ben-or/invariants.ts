import type { Invariant, NodeId } from '../../core/index.ts'
import { exchanges, type Bit, type Choice } from './messages.ts'
import type { BenOrState, Votes } from './state.ts'

// An invariant's `watch` is called once for each run, and returns a check that may keep state. After every event, the
// check gets the node that has just acted, and all nodes. It returns a description of the violation, or undefined.
//
// In each round of Ben-Or's algorithm, a node casts up to three votes, each in an "exchange" with the other nodes: a
// report, a proposal and a confirmation. A vote is 0, 1, or '?' for no value. `said` holds a node's own votes, with
// those of round r at index r - 1. `heard` holds the votes that it has received.

/** The view of a node that invariants check. */
export interface BenOrNode {
  readonly id: NodeId
  readonly state: BenOrState
  /** The state that would survive a power failure. */
  readonly durable: BenOrState
  /** The number of times that the node has started. Volatile state may be lost when this increases. */
  readonly incarnation: number
}

/**
 * At most one value is proposed or confirmed in a round. Two values would need two majorities of reports, and
 * majorities intersect.
 */
const oneProposalPerRound: Invariant<BenOrNode> = {
  name: 'one value is proposed a round',
  watch: () => (_, nodes) => {
    const rounds = Math.max(0, ...nodes.map(({ state }) => state.said.length))
    for (let round = 1; round <= rounds; round++) {
      const values = new Set<Choice>()
      for (const { state } of nodes) {
        const { proposal = '?', confirmation = '?' } = state.said[round - 1] ?? {}
        values.add(proposal).add(confirmation)
      }
      if (values.has(0) && values.has(1)) return `both values are proposed in round ${round}`
    }
    return undefined
  },
}

/** Once a participant has decided in a round, all participants begin every later round with that value. */
const decisionsLock: Invariant<BenOrNode> = {
  name: 'a decision locks its value',
  watch: () => {
    // The decision with the lowest round so far, and the node that made it.
    let earliest: { readonly round: number; readonly value: Bit; readonly id: NodeId } | undefined
    return (_, nodes) => {
      for (const { id, durable } of nodes) {
        const { decided } = durable
        if (decided === undefined) continue
        if (earliest === undefined || decided.round < earliest.round) earliest = { ...decided, id }
      }
      if (earliest === undefined) return undefined

      const { round, value, id } = earliest
      for (const { id: other, state } of nodes) {
        // Index i holds the votes of round i + 1, so this searches the rounds after the decision.
        const laterIndex = state.said.findIndex(
          ({ report }, i) => i >= round && report !== undefined && report !== value,
        )
        if (laterIndex >= 0)
          return `${id} decided ${value} in round ${round}, but ${other} reports ${String(state.said[laterIndex]?.report)} in round ${laterIndex + 1}`
      }
      return undefined
    }
  },
}

/** A durable vote never changes. */
const votesAreKept: Invariant<BenOrNode> = {
  name: 'votes are kept',
  watch: () => {
    const durableVotesByNode = new Map<NodeId, readonly Votes[]>()
    return ({ id, state, durable }) => {
      const before = durableVotesByNode.get(id) ?? []
      durableVotesByNode.set(id, durable.said)
      for (const [i, votes] of before.entries()) {
        for (const exchange of exchanges) {
          const stored = votes[exchange]
          const current = state.said[i]?.[exchange]
          if (stored !== undefined && stored !== current)
            return `${id} voted ${stored} (${exchange} ${i + 1}), and now ${String(current)}`
        }
      }
      return undefined
    }
  },
}

/**
 * Every counted vote has a durable vote by its sender in that exchange. The values are not compared, because a
 * Byzantine node may send a different vote than it stored.
 */
const durableVotes: Invariant<BenOrNode> = {
  name: 'durable before sent',
  watch: () => (node, nodes) => {
    for (const heard of node.state.heard) {
      for (const exchange of exchanges) {
        for (const id of Object.keys(heard[exchange])) {
          const disk = nodes.find((sender) => sender.id === id)?.durable
          if (disk !== undefined && disk.said[heard.round - 1]?.[exchange] === undefined)
            return `${node.id} counts the ${exchange} from ${id} in round ${heard.round}, which is not durable`
        }
      }
    }
    return undefined
  },
}

/** The properties that must hold after every event. */
export const benOrInvariants: readonly Invariant<BenOrNode>[] = [
  oneProposalPerRound,
  decisionsLock,
  votesAreKept,
  durableVotes,
]
