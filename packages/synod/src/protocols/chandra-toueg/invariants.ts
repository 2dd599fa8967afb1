import { majority, type Command, type Invariant, type NodeId } from '../../core/index.ts'
import type { Round } from './messages.ts'
import type { ChandraTouegState } from './state.ts'

// The safety properties of Chandra and Toueg's consensus. In each round, a coordinator collects the nodes' estimates
// (the values that they would decide) and proposes one. A node that adopts the proposal sets its `timestamp` to that
// round, and answers with an ack.
//
// An invariant's `watch` is called once per run. It returns the check, which is called after each event with the node
// that handled it, and returns a description of the violation or undefined.

/** The view of a node that invariants check. */
export interface ChandraTouegNode {
  readonly id: NodeId
  /** The number of times that the node has started. */
  readonly incarnation: number
  readonly state: ChandraTouegState
  /** The state that would survive a power failure. */
  readonly durable: ChandraTouegState
}

/** A coordinator proposes one value in its round. */
const oneProposalPerRound: Invariant<ChandraTouegNode> = {
  name: 'one proposal a round',
  watch: () => {
    const proposals = new Map<Round, string>()
    return ({ id, state: { round, proposal } }) => {
      if (proposal === undefined) return undefined

      const firstProposal = proposals.get(round) ?? nameOf(proposal)
      proposals.set(round, firstProposal)
      return firstProposal === nameOf(proposal) ? undefined : `${id} proposes twice in round ${round}`
    }
  },
}

/**
 * The basis of agreement (lemma 6.2.1): once a majority of the nodes has durably adopted the proposal of a round, the
 * value is locked, and every later round proposes it.
 */
function lockedValue(nodeCount: number): Invariant<ChandraTouegNode> {
  return {
    name: 'locked value',
    watch: () => {
      const adoptersByRound = new Map<Round, Set<NodeId>>()
      const proposals = new Map<Round, string>()
      let locked: { readonly round: Round; readonly value: string } | undefined

      return ({ id, state, durable: { timestamp, estimate } }) => {
        if (state.proposal !== undefined) proposals.set(state.round, nameOf(state.proposal))

        // Count this node as an adopter in the round of its timestamp. A timestamp of 0 means that it adopted nothing.
        // Of the rounds with a majority, keep the earliest, because it constrains the most later ones.
        if (timestamp > 0 && estimate !== undefined) {
          const adopters = adoptersByRound.get(timestamp) ?? new Set<NodeId>()
          adoptersByRound.set(timestamp, adopters.add(id))
          const isEarliest = locked === undefined || timestamp < locked.round
          if (isEarliest && adopters.size >= majority(nodeCount)) locked = { round: timestamp, value: nameOf(estimate) }
        }

        for (const [round, proposed] of proposals) {
          if (locked !== undefined && round > locked.round && proposed !== locked.value)
            return `${proposed} is proposed in round ${round}, though ${locked.value} was locked in round ${locked.round}`
        }
        return undefined
      }
    },
  }
}

/**
 * A coordinator counts an estimate only after the sender's round is durable, and an ack only after its timestamp is.
 */
const durableBeforeCounted: Invariant<ChandraTouegNode> = {
  name: 'counts what is durable',
  watch:
    () =>
    ({ id, state }, nodes) => {
      for (const { id: other, durable } of nodes) {
        if (other in state.estimates && durable.round < state.round)
          return `${id} counts ${other}'s estimate in round ${state.round}, which is not durable`
        if (state.answers[other] === true && durable.timestamp < state.round)
          return `${id} counts ${other}'s ack in round ${state.round}, which is not durable`
      }
      return undefined
    },
}

/** Durable rounds and timestamps never decrease, even across a restart, and a timestamp never exceeds the round. */
const monotonicity: Invariant<ChandraTouegNode> = {
  name: 'monotonicity',
  watch: () => {
    const last = new Map<NodeId, { readonly round: Round; readonly timestamp: Round }>()
    return ({ id, state, durable }) => {
      const { round, timestamp } = durable
      const before = last.get(id)
      last.set(id, { round, timestamp })

      if (state.timestamp > state.round)
        return `${id} adopted a proposal from round ${state.timestamp}, but is only in round ${state.round}`
      if (before !== undefined && (round < before.round || timestamp < before.timestamp))
        return `${id} goes back to round ${round} and timestamp ${timestamp}`
      return undefined
    }
  },
}

/** The invariants for a group of this many nodes. */
export function chandraTouegInvariants(nodeCount: number): readonly Invariant<ChandraTouegNode>[] {
  return [oneProposalPerRound, durableBeforeCounted, lockedValue(nodeCount), monotonicity]
}

function nameOf({ origin, sequence, checksum }: Command): string {
  return `${origin}:${sequence}:${checksum}`
}
