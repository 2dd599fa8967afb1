import { isRecoveryTerm, membersOf, type NodeId, type Term } from '../../core/index.ts'
import { lastPosition, type Message, type RaftState } from '../../protocols/raft/index.ts'
import type { Departure, Duty, MessageRules, Utterance } from '../log-engine/contest/contested-engine.ts'
import type { ObservedRaft } from './observed-raft.ts'

type Of<Type extends Message['type']> = Extract<Message, { type: Type }>

/**
 * What a Raft member may say, from Figure 2 of the paper and "Repair" in the engine's README. A message that breaks a
 * rule does harm only if further faults follow, so the rules judge the message itself.
 */
export class RaftMessageRules implements MessageRules<Message, ObservedRaft> {
  /** The candidate to which each member has sent its vote. The key is "member term". */
  private readonly votes = new Map<string, NodeId>()
  private readonly leaders = new Map<Term, NodeId>()

  allowed(utterance: Utterance<Message, ObservedRaft>): string | undefined {
    const { message, from, to, cause, isSyncSlow } = utterance
    const { id, state } = from
    if (message.type === 'appendEntries') this.leaders.set(message.term, id)

    if (message.type === 'vote' && message.granted && cause?.type === 'requestVote' && to !== id)
      return whyNoVote(state, cause, to) ?? this.secondVote(id, cause, to)
    if (message.type === 'requestVote' && cause === undefined) return whyNoCampaign(state, message, isSyncSlow)
    if (message.type === 'appended') return whyNoResponse(state, message, cause)
    if (message.type === 'tellTerm' && state.role !== 'leader') return 'reports for a repair, although it does not lead'
    return undefined
  }

  /** A repair may forget a vote for a candidate that has lost, but never one for the winner. */
  private secondVote(id: NodeId, { term, preVote }: Of<'requestVote'>, candidate: NodeId): string | undefined {
    const earlier = this.votes.get(`${id} ${term}`)
    const isSecond = !preVote && earlier !== undefined && earlier !== candidate && earlier === this.leaders.get(term)
    return isSecond ? `votes for ${candidate} in term ${term}, which ${earlier} has won with its vote` : undefined
  }

  duty({ state }: ObservedRaft, message: Message): Duty<Message> | undefined {
    if (message.type !== 'appendEntries' || message.term >= state.currentTerm) return undefined

    const isNotice = (response: Message): boolean => response.type === 'appended' && response.term === state.currentTerm
    return { text: 'tell a deposed leader its term', isMetBy: (responses) => responses.some(isNotice) }
  }

  durable(departure: Departure<Message, ObservedRaft>): string | undefined {
    const { message, from, to } = departure
    if (message.type === 'vote' && message.granted && !message.preVote) this.votes.set(`${from.id} ${message.term}`, to)
    return unstoredPromise(departure)
  }
}

function whyNoCampaign(state: RaftState, { preVote }: Of<'requestVote'>, isSyncSlow: boolean): string | undefined {
  if (state.ineligible === true) return 'campaigns, although it is ineligible'
  if (preVote && isSyncSlow) return 'campaigns, although its requests have to wait for a slow disk'

  const knowsOfMore = (state.repair?.through ?? 0) > lastPosition(state).index
  return knowsOfMore ? 'campaigns, although it knows of entries beyond its log' : undefined
}

function whyNoResponse(state: RaftState, message: Of<'appended'>, cause: Message | undefined): string | undefined {
  // A leader numbers its rounds from 0 in each term.
  if (message.round > 0 && cause !== undefined && 'term' in cause && cause.term !== message.term)
    return `responds to a round of term ${cause.term} in the name of term ${message.term}`

  const isAcknowledgement = message.matchIndex > 0 && message.rejection === undefined
  if (isAcknowledgement && state.repair?.hardState === false && state.votedInRecovery !== true)
    return 'acknowledges entries, although it may have forgotten a later term'
  return undefined
}

function whyNoVote(
  state: RaftState,
  { term, lastLogIndex, lastLogTerm }: Of<'requestVote'>,
  candidate: NodeId,
): string | undefined {
  if (state.repair !== undefined && !isRecoveryTerm(term)) return `votes for ${candidate} while it is under repair`

  const own = lastPosition(state)
  const isBehind = lastLogTerm < own.term || (lastLogTerm === own.term && lastLogIndex < own.index)
  if (isBehind) return `votes for ${candidate}, whose log is behind its own`

  const committedAt = state.memberships.findLastIndex(({ index }) => index <= state.commitIndex)
  const lastNamedAt = state.memberships.findLastIndex(({ membership }) => membersOf(membership).includes(candidate))
  const isRemoved =
    lastNamedAt >= 0
      ? lastNamedAt < committedAt
      : own.index > 0 && own.term === lastLogTerm && own.index === lastLogIndex
  return isRemoved ? `votes for ${candidate}, whose removal it knows to be committed` : undefined
}

function unstoredPromise({ message, from, to }: Departure<Message, ObservedRaft>): string | undefined {
  const disk = from.durable
  const isBinding = (message.type === 'vote' && message.granted) || message.type === 'requestVote'

  if (isBinding && !message.preVote) {
    const candidate = message.type === 'vote' ? to : from.id
    const isStored =
      disk.currentTerm > message.term || (disk.currentTerm === message.term && disk.votedFor === candidate)
    if (!isStored) return `sends ${message.type} in term ${message.term}, before its vote is on disk`
  }

  // A member of 0.4.0 relies on this one never to vote for a member that the report omits, not even after a restart.
  if (message.type === 'tellTerm' && disk.repair === undefined) {
    const reported = message.memberships[0]?.index ?? 0
    const stored = Math.max(disk.committed?.index ?? 0, disk.snapshot?.index ?? 0)
    if (reported > stored) return `reports the membership at ${reported} as committed, which is not on disk`
  }

  if (message.type === 'appended' && message.rejection === undefined && disk.currentTerm <= message.term) {
    if (lastPosition(disk).index < message.matchIndex)
      return `acknowledges entry ${message.matchIndex}, which is not on disk`
  }
  return undefined
}
