import { isRecoveryTerm, membersOf, type NodeId } from '../../core/index.ts'
import { lastPosition, type Message, type RaftState } from '../../protocols/raft/index.ts'
import type { Departure, MessageRules, Utterance } from '../log-engine/contest/contested-engine.ts'
import type { ObservedRaft } from './observed-raft.ts'

type RequestVote = Extract<Message, { type: 'requestVote' }>

/**
 * What a Raft member may say, from Figure 2 of the paper and "Repair" in the engine's README. A message that breaks a
 * rule does harm only if further faults follow, so the rules judge the message itself.
 */
export const raftMessageRules: MessageRules<Message, ObservedRaft> = { allowed, durable }

function allowed({ message, from, to, cause }: Utterance<Message, ObservedRaft>): string | undefined {
  const { state } = from

  if (message.type === 'vote' && message.granted && cause?.type === 'requestVote' && to !== from.id)
    return whyNoVote(state, cause, to)

  if (message.type === 'requestVote' && cause === undefined && state.ineligible === true)
    return 'campaigns, although it is ineligible'

  // A leader numbers its rounds from 0 in each term.
  if (
    message.type === 'appended' &&
    message.round > 0 &&
    cause !== undefined &&
    'term' in cause &&
    cause.term !== message.term
  )
    return `responds to a round of term ${cause.term} in the name of term ${message.term}`

  const isAcknowledgement = message.type === 'appended' && message.matchIndex > 0 && message.rejection === undefined
  if (isAcknowledgement && state.repair?.hardState === false && state.votedInRecovery !== true)
    return 'acknowledges entries, although it may have forgotten a later term'
  return undefined
}

function whyNoVote(
  state: RaftState,
  { term, lastLogIndex, lastLogTerm }: RequestVote,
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

function durable({ message, from, to }: Departure<Message, ObservedRaft>): string | undefined {
  const disk = from.durable
  const isBinding = (message.type === 'vote' && message.granted) || message.type === 'requestVote'

  if (isBinding && !message.preVote) {
    const candidate = message.type === 'vote' ? to : from.id
    const isStored =
      disk.currentTerm > message.term || (disk.currentTerm === message.term && disk.votedFor === candidate)
    if (!isStored) return `sends ${message.type} in term ${message.term}, before its vote is on disk`
  }

  // The asking member relies on this one never to vote for a member that the report omits, not even after a restart.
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
