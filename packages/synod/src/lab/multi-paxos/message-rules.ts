import { isRecoveryTerm, type Index, type NodeId, type Term } from '../../core/index.ts'
import {
  acceptedAt,
  electorsOf,
  noOpsThrough,
  openElectorates,
  roundStepMax,
  type Accepted,
  type Message,
  type MultiPaxosNode,
  type MultiPaxosState,
} from '../../protocols/multi-paxos/index.ts'
import type { Departure, Duty, ElectionTimer, MessageRules, Utterance } from '../log-engine/contest/contested-engine.ts'

type Of<Type extends Message['type']> = Extract<Message, { type: Type }>

/**
 * What a Multi-Paxos member may say, from "Paxos Made Simple" and the engine's README. A message that breaks a rule does
 * harm only if further faults follow, so the rules judge the message itself.
 */
export class MultiPaxosMessageRules implements MessageRules<Message, MultiPaxosNode> {
  /** The candidate to which each member has sent its promise. The key is "member round". */
  private readonly promises = new Map<string, NodeId>()
  /** The ballots that have won, each as "member round". */
  private readonly winners = new Set<string>()
  /** The highest slot that any sender so far had decided. */
  private highestDecided: Index = 0
  /** The value of `highestDecided` at each member's last message before any repair that it is in. */
  private readonly decidedBeforeLoss = new Map<NodeId, Index>()
  /** For each member's timer, its number of starts when that member last sent a part of a promise. */
  private readonly unfinishedPromises = new Map<ElectionTimer, number>()
  /** The member that is handling a message, as it was when the message arrived. */
  private before: { readonly round: Term; readonly leader?: NodeId | undefined; readonly hasLiveLeader: boolean } = {
    round: 0,
    hasLiveLeader: false,
  }

  arriving({ state }: MultiPaxosNode): void {
    const hasLiveLeader = state.role === 'leader' || (state.leader !== undefined && state.heardFromLeader)
    this.before = { round: state.promised.round, leader: state.leader, hasLiveLeader }
  }

  allowed(utterance: Utterance<Message, MultiPaxosNode>): string | undefined {
    const { message, from, to, cause, isSyncSlow, electionTimer } = utterance
    const { id, state } = from
    this.highestDecided = Math.max(this.highestDecided, state.decided)
    if (state.repair === undefined) this.decidedBeforeLoss.set(id, this.highestDecided)
    if (message.type === 'accept') this.winners.add(`${id} ${message.ballot.round}`)
    if (message.type === 'promise' && message.through !== undefined && to !== id)
      this.unfinishedPromises.set(electionTimer, electionTimer.starts)

    if (message.type === 'support' && message.granted && to !== id) return this.whyNoSupport(electionTimer)
    if (message.type === 'canvass') return whyNoCampaign(state, isSyncSlow && cause === undefined)
    if (message.type === 'prepare' && cause?.type === 'support') return stepTooLarge(message.ballot.round, cause.round)
    if (message.type === 'promise') return this.whyNoPromise(from, message, to, cause) ?? omittedValue(state, message)
    if (message.type === 'accepted' && cause?.type === 'accept') return whyNoAcceptance(state, message, cause)
    const isDemand = message.type === 'refused' && message.promised.round === state.demandedRound
    if (isDemand && state.repair !== undefined) return this.whyNoDemand(id)
    return undefined
  }

  /** Both rules give a slow election the time to finish. */
  private whyNoSupport(timer: ElectionTimer): string | undefined {
    if (this.unfinishedPromises.get(timer) === timer.starts)
      return 'supports another ballot, although it is still sending the parts of a promise'
    return timer.allowsForSyncs ? undefined : 'supports a candidate, but leaves it no time to store its ballot'
  }

  /** A member under repair may demand a round only once a quorum of the others has shown that it is in the leader's. */
  private whyNoDemand(id: NodeId): string | undefined {
    const hasNewDecision = this.highestDecided > (this.decidedBeforeLoss.get(id) ?? 0)
    return hasNewDecision ? undefined : 'bounds its forgotten promises, although nothing was decided since its loss'
  }

  private whyNoPromise(
    node: MultiPaxosNode,
    { ballot }: Of<'promise'>,
    candidate: NodeId,
    cause: Message | undefined,
  ): string | undefined {
    const { id, state, alpha } = node
    if (state.repair !== undefined && !isRecoveryTerm(ballot.round)) return `promises to ${candidate} during its repair`

    // A ballot that has won already may have any member's promise. A double also believes an invented leader.
    const isFromLeader = this.before.leader === candidate && this.before.round === ballot.round
    const hasWon = this.winners.has(`${candidate} ${ballot.round}`) || isFromLeader
    if (cause?.type !== 'prepare' || hasWon) return undefined

    const earlier = this.promises.get(`${id} ${ballot.round}`)
    if (earlier === candidate) return undefined
    if (earlier !== undefined) return `promises round ${ballot.round} to ${candidate}, after promising it to ${earlier}`

    const isNew = ballot.round > this.before.round
    if (!isNew) return state.promisedRound === ballot.round ? undefined : `repeats a promise that it has only adopted`
    if (this.before.hasLiveLeader && !cause.transfer) return `promises to ${candidate}, although it has a live leader`

    const isFormerVoter = cause.from <= state.decided && !electorsOf(openElectorates(state, alpha)).includes(candidate)
    return isFormerVoter ? `promises to ${candidate}, which has missed its own removal` : undefined
  }

  duty({ id, state, alpha }: MultiPaxosNode, message: Message, sender: NodeId): Duty<Message> | undefined {
    if (state.repair !== undefined || state.recovery !== undefined) return undefined

    const { round } = state.promised
    const mayCampaign = state.ineligible !== true && electorsOf(openElectorates(state, alpha)).includes(id)

    if (message.type === 'accept' && message.ballot.round < round)
      return toSend('tell a deposed leader its round', 'refused')

    const isInvited = message.type === 'handOver' && sender === state.leader && message.ballot.round === round
    if (isInvited && mayCampaign) return toSend('take over from its leader', 'promise')

    // A rival in the same round cannot win the promises that this member has, so no other leader will appear.
    const isRefusedForRival = message.type === 'refused' && message.promised.round === round && message.promised.id > id
    if (isRefusedForRival && state.role === 'candidate')
      return { text: 'keep its ballot against a rival in its round', isMetBy: () => state.role === 'candidate' }
    if (isRefusedForRival && state.role === 'leader' && mayCampaign)
      return toSend('canvass at once, although its round has no other leader', 'support')
    return undefined
  }

  durable({ message, from, to }: Departure<Message, MultiPaxosNode>): string | undefined {
    const promisedRound = from.durable.promised.round

    if (message.type === 'accepted') return unstoredAcceptance(from, message)
    if (message.type === 'support' && message.granted && to !== from.id)
      return stepTooLarge(message.round, promisedRound)
    if (message.type !== 'prepare' && message.type !== 'promise') return undefined

    const { round } = message.ballot
    if (message.type === 'promise' && to !== from.id) this.promises.set(`${from.id} ${round}`, to)
    return promisedRound < round ? `sends ${message.type} before round ${round} is on disk` : undefined
  }
}

/** The duty to send a message of this type. A member that campaigns sends its own `support` and `promise` to itself. */
function toSend(text: string, type: Message['type']): Duty<Message> {
  return { text, isMetBy: (responses) => responses.some((response) => response.type === type) }
}

function whyNoCampaign(state: MultiPaxosState, timesOutOnSlowDisk: boolean): string | undefined {
  if (state.ineligible === true) return 'campaigns, although it is ineligible'
  if (timesOutOnSlowDisk) return 'campaigns, although its requests have to wait for a slow disk'

  const knowsOfMore = (state.repair?.through ?? 0) > state.compacted + state.log.length
  return knowsOfMore ? 'campaigns, although it knows of slots beyond its log' : undefined
}

/** A repair can bound its forgotten promises only because no round is far beyond what a quorum has on disk. */
function stepTooLarge(round: Term, known: Term): string | undefined {
  const isTooLarge = round > known + roundStepMax && !isRecoveryTerm(round)
  return isTooLarge ? `goes from round ${known} to ${round} in one step` : undefined
}

/** A promise reports every accepted value in its range of slots that its sender has not decided. */
function omittedValue(state: MultiPaxosState, { from, through, accepted }: Of<'promise'>): string | undefined {
  const last = through ?? state.compacted + state.log.length
  for (let slot = Math.max(from, state.decided + 1); slot <= last; slot++) {
    const isReported = accepted.some((placed) => placed.slot === slot)
    if (!isReported && acceptedAt(state, slot) !== undefined) return `omits its value in slot ${slot} from a promise`
  }
  return undefined
}

function whyNoAcceptance(
  state: MultiPaxosState,
  { ballot, slots }: Of<'accepted'>,
  request: Of<'accept'>,
): string | undefined {
  if (ballot.round !== request.ballot.round) return `responds to round ${request.ballot.round} in the name of another`

  // A round is a term, and so has the values of only one leader. Former voters can elect a second one.
  const isFromRival = (accepted: Accepted | undefined): boolean =>
    accepted?.ballot.round === ballot.round && accepted.ballot.id !== ballot.id
  if (state.log.some(isFromRival)) return `follows ${ballot.id} as the second leader of round ${ballot.round}`

  const mayHaveForgotten = state.repair !== undefined && !isRecoveryTerm(ballot.round)
  return slots.length > 0 && mayHaveForgotten ? 'accepts values, although it may have forgotten a promise' : undefined
}

function unstoredAcceptance(
  { state, durable, alpha }: MultiPaxosNode,
  { ballot, slots, decided }: Of<'accepted'>,
): string | undefined {
  const isStored = (slot: number): boolean =>
    slot <= Math.max(durable.compacted, state.decided) ||
    (acceptedAt(durable, slot)?.ballot.round ?? -1) >= ballot.round
  const missing = slots.find((slot) => !isStored(slot))
  if (missing !== undefined) return `acknowledges slot ${missing}, which is not on disk`

  // The leader releases the old voters once enough of the new ones have reported such a decision.
  const change = state.memberships.at(-1)?.index ?? 0
  const endsChange = decided >= change && state.stable < noOpsThrough(state, alpha)
  const storedDecided = Math.max(durable.claimed, durable.snapshot?.index ?? 0)
  return endsChange && decided > storedDecided ? `reports slot ${decided} as decided, which is not on disk` : undefined
}
