import type { Index, NodeId } from '../../core/index.ts'
import { isLower, isSame } from './ballot.ts'
import type { Ballot, Message } from './messages.ts'
import type { MultiPaxosState } from './state.ts'

/**
 * Whether a member would ignore this message, both now and in any later state. The model checker prunes such messages,
 * and verifies this claim. A later loss of journal records is not considered.
 */
export function isIrrelevant(message: Message, from: NodeId, state: MultiPaxosState): boolean {
  switch (message.type) {
    case 'support': {
      const { round, granted, promised, decided } = message
      const reportsHigherRound = promised.round > Math.max(state.highestRoundSeen, state.promised.round)
      const reportsDecisions = !granted && decided > lastDecided(state)
      return !reportsHigherRound && !reportsDecisions && round <= state.promised.round
    }
    case 'promise':
      return isOver(message.ballot, state) || state.promises[from]?.complete === true
    case 'accepted':
      return isOver(message.ballot, state)
    case 'refused':
      return !isLower(state.promised, message.promised)
    case 'handOver':
      return isLower(message.ballot, state.promised)
    case 'chosen':
      return message.first + message.values.length - 1 <= lastDecided(state)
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
 * Whether this member will never lead in `ballot`, or has stopped doing so. A new election uses a higher ballot, and
 * only the current ballot's candidate can become its leader.
 */
function isOver(ballot: Ballot, { promised, role }: MultiPaxosState): boolean {
  if (!isSame(ballot, promised)) return isLower(ballot, promised)
  return role !== 'candidate' && role !== 'leader'
}

/** The highest slot known to be decided, in memory or in the records from which a restart begins. */
function lastDecided({ decided, claimed }: MultiPaxosState): Index {
  return Math.max(decided, claimed)
}
