import type { Index, NodeId } from '../../core/index.ts'
import { isLower, isSame } from './ballot.ts'
import type { Ballot, Message } from './messages.ts'
import type { MultiPaxosState } from './state.ts'

/**
 * Whether the member with this `state` would ignore the message, both now and in any later state. The model checker
 * drops such messages to save work, and verifies that they really have no effect.
 *
 * The reasoning relies on two facts: a member's promised ballot and its decided slot only ever rise. It does not
 * consider that the member might later lose journal records, or that a restart or a leadership transfer might lower
 * its `highestRoundSeen`.
 */
export function isIrrelevant(message: Message, from: NodeId, state: MultiPaxosState): boolean {
  switch (message.type) {
    case 'support': {
      // This is the response to a canvass, a poll before an election. It is irrelevant only if all of these hold:
      // - It reveals no higher round than this member has seen.
      // - It is not a refusal from a member that has decided more, from which this member would catch up.
      // - Its vote is for a round that this member has already promised, or an earlier one, and so is not counted.
      const { round, granted, promised, decided } = message
      const reportsHigherRound = promised.round > Math.max(state.highestRoundSeen, state.promised.round)
      const invitesCatchUp = !granted && decided > lastDecided(state)
      const isForPastRound = round <= state.promised.round
      return !reportsHigherRound && !invitesCatchUp && isForPastRound
    }
    case 'promise':
      // A long promise arrives in several parts. Once the sender's promise is `complete`, a further part adds nothing.
      return isOver(message.ballot, state) || state.promises[from]?.complete === true
    case 'accepted':
      return isOver(message.ballot, state)
    case 'refused':
      // A refusal matters only if it names a higher ballot than the member has promised.
      return !isLower(state.promised, message.promised)
    case 'handOver':
      // This invitation to take over comes from a leader that has since been replaced.
      return isLower(message.ballot, state.promised)
    case 'chosen': {
      const lastSlot = message.first + message.values.length - 1
      return lastSlot <= lastDecided(state)
    }
    case 'installSnapshot':
      return message.snapshot.index <= lastDecided(state)
    // These may have an effect or get a response at any time, if only a refusal.
    case 'canvass':
    case 'prepare':
    case 'accept':
    case 'learn':
    case 'askPromise':
    case 'tellPromise':
      return false
  }
}

/**
 * Whether this member will never lead in `ballot`, or has stopped doing so. A ballot below the promised one is over.
 * The promised ballot itself is over unless the member is its candidate or leader now, because a new election would use
 * a higher one.
 */
function isOver(ballot: Ballot, { promised, role }: MultiPaxosState): boolean {
  if (!isSame(ballot, promised)) return isLower(ballot, promised)
  return role !== 'candidate' && role !== 'leader'
}

/**
 * The last decided slot. That is normally `decided`. But a restarted member has yet to decide again the slots that its
 * journal lists as decided, which go up to `claimed`.
 */
function lastDecided({ decided, claimed }: MultiPaxosState): Index {
  return Math.max(decided, claimed)
}
