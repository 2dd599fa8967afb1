import type { Index, Invariant, NodeId, Term } from '../../core/index.ts'
import { acceptedAt, electorateAt, type MultiPaxosNode } from '../../protocols/multi-paxos/index.ts'

/**
 * A membership that is chosen in slot i votes from slot i + α on. This works that out from the decided values alone, and
 * compares it with the voters that each member would ask about its next slot. A member may ask more of them.
 */
export const trueElectorates: Invariant<MultiPaxosNode> = {
  name: 'a slot is left to its own voters',
  precondition: ({ state }) => state.memberships.length > 1,
  watch: () => {
    /** The voters that each slot has chosen. The initial ones are in force from the start. */
    const chosen = new Map<Index, readonly NodeId[]>()

    return ({ id, state, alpha }) => {
      for (const { index, membership } of state.memberships) {
        const isInLog = index > 1 && index <= state.decided && acceptedAt(state, index)?.value.membership === membership
        if (isInLog) chosen.set(index, membership.voters)
        if (index === 0 && membership.voters.length > 0) chosen.set(-Infinity, membership.voters)
      }

      // A member that lacks the memberships of its next slot has to learn that slot from others.
      const slot = state.decided + 1
      const oldest = state.memberships.find(({ membership }) => membership.voters.length > 0)
      if (state.repair !== undefined || oldest === undefined || oldest.index > state.decided) return undefined

      const inForce = Math.max(...[...chosen.keys()].filter((index) => index + alpha <= slot))
      const expected = chosen.get(inForce)?.join(', ')
      const { voters, outgoing } = electorateAt(state, slot, alpha)
      if (expected === undefined || [voters.join(', '), outgoing.join(', ')].includes(expected)) return undefined
      return `${id} leaves slot ${slot} to the voters [${voters.join(', ')}] instead of [${expected}]`
    }
  },
}

/** When a repair ends without some peer, the member keeps the promise that it has demanded of the others. */
export const repairsKeepTheirRound: Invariant<MultiPaxosNode> = {
  name: 'a repair ends above its forgotten promises',
  precondition: ({ state }) => state.repair?.round !== undefined,
  watch: () => {
    const demanded = new Map<NodeId, { readonly incarnation: number; readonly round: Term | undefined }>()

    return ({ id, state, incarnation }) => {
      const before = demanded.get(id)
      demanded.set(id, { incarnation, round: state.repair?.round })
      if (state.repair !== undefined || before?.incarnation !== incarnation || before.round === undefined)
        return undefined

      // The last report may have ended the repair, and with it the need for the later round.
      const hasLaterLeader = state.decidedTerm > before.round
      if (!hasLaterLeader || state.promised.round >= before.round) return undefined
      return `${id} resumes in round ${state.promised.round}, but may have promised up to ${before.round}`
    }
  },
}
