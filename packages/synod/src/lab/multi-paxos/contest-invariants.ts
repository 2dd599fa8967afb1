import { isJoint, majority, type Index, type Invariant, type NodeId } from '../../core/index.ts'
import {
  acceptedAt,
  electorateAt,
  membershipAt,
  type MultiPaxosNode,
  type MultiPaxosState,
} from '../../protocols/multi-paxos/index.ts'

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

      let inForce = -Infinity
      for (const index of chosen.keys()) if (index > inForce && index + alpha <= slot) inForce = index

      const expected = chosen.get(inForce)
      const { voters, outgoing } = electorateAt(state, slot, alpha)
      if (expected === undefined || isSameList(voters, expected) || isSameList(outgoing, expected)) return undefined
      return `${id} leaves slot ${slot} to the voters [${voters.join(', ')}] instead of [${expected.join(', ')}]`
    }
  },
}

/**
 * A snapshot that no longer names the old voters lets them leave. So by then, a majority of the new voters must have
 * recorded the decisions of all the old voters' slots. This checks the snapshot that a member would take now.
 */
export const snapshotsAwaitHandOver: Invariant<MultiPaxosNode> = {
  name: 'the old voters stay until the new ones have their decisions',
  precondition: ({ state }) => state.memberships.length > 1,
  watch: () => {
    /** The highest slot that each member's disk has ever shown as decided. */
    const recorded = new Map<NodeId, Index>()

    return ({ id, state, durable, alpha }) => {
      const onDisk = Math.max(durable.claimed, durable.snapshot?.index ?? 0)
      if (onDisk > (recorded.get(id) ?? 0)) recorded.set(id, onDisk)

      const { memberships, decided, repair } = state
      const previous = memberships.at(-2)?.membership
      const change = memberships.at(-1)
      if (repair !== undefined || previous === undefined || change === undefined) return undefined

      // Only a change that is in the log has a known slot. After the new voters' first slot, there is nothing new to see.
      const { voters } = change.membership
      const isInLog = acceptedAt(state, change.index)?.value.membership === change.membership
      const isRecent = decided >= change.index && decided <= change.index + alpha
      if (!isInLog || !isRecent || previous.voters.length === 0 || isSameList(previous.voters, voters)) return undefined
      if (isJoint(membershipAt(state, decided, alpha))) return undefined

      const lastOldSlot = change.index + alpha - 1
      const informed = voters.filter((voter) => (recorded.get(voter) ?? 0) >= lastOldSlot)
      if (informed.length >= majority(voters.length)) return undefined
      return `a snapshot of ${id} would omit the old voters, although only [${informed.join(', ')}] have decided slot ${lastOldSlot}`
    }
  },
}

function isSameList(ids: readonly NodeId[], others: readonly NodeId[]): boolean {
  return ids.length === others.length && ids.every((id, i) => id === others[i])
}

/**
 * Describes a value up to the slot `through` that its own log shows to be replaced. A leader proposes in every slot from
 * its first no-op on, so a value with a lower ballot cannot be decided after that leader's values, or just before one of
 * its commands.
 */
export function replacedValue(state: MultiPaxosState, through: Index): string | undefined {
  let latestTerm = 0

  for (let slot = Math.max(state.compacted, state.snapshot?.index ?? 0) + 1; slot <= through; slot++) {
    const accepted = acceptedAt(state, slot)
    if (accepted === undefined) continue

    const next = acceptedAt(state, slot + 1)?.value
    const replacingTerm = Math.max(latestTerm, next?.command === undefined ? 0 : next.term)
    if (accepted.ballot.round < replacingTerm)
      return `keeps the value in slot ${slot}, which the leader of round ${replacingTerm} has replaced`
    latestTerm = Math.max(latestTerm, accepted.value.term)
  }
  return undefined
}
