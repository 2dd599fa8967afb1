import type { Index, Invariant, NodeId } from '../../core/index.ts'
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
