import { majority, type NodeId } from 'synod/internal/core'
import type { Rule, Step } from '../exercise.ts'
import { isSameProposal, proposalText, type Message, type Proposal, type State } from './contract.ts'

// The rules of "Paxos Made Simple", against which `synod exercise paxos` checks a student's solution.
//
// A step is one call of a handler at one node, whose name is `id`. It has the node's state `before` and `after` the
// call, the message that the node `received` and its sender (`from`), and the messages that the node `sent`.
//
// After every step, each rule's `check` gets that step and the `history`: the steps of all nodes so far, including the
// current one. It returns a description of the mistake, or undefined if the rule was kept. The student also sees the
// rule's `text`, and its `source` in the paper.

type PaxosRule = Rule<State, Message>
type PaxosStep = Step<State, Message>

/** Returns the first message of this type that the step sent. */
function firstSent<Type extends Message['type']>(
  step: PaxosStep,
  type: Type,
): Extract<Message, { type: Type }> | undefined {
  const envelope = step.sent.find(({ message }) => message.type === type)
  return envelope?.message as Extract<Message, { type: Type }> | undefined
}

/**
 * Collects the promises that the proposer `id` has received for a ballot. Maps each acceptor to the proposal that its
 * promise reported as accepted, or to null if it reported none.
 */
function promisesReceived(id: NodeId, ballot: number, history: readonly PaxosStep[]): Map<NodeId, Proposal | null> {
  const promises = new Map<NodeId, Proposal | null>()
  for (const { from, received, before, after } of history.filter((step) => step.id === id)) {
    // The proposer is an acceptor too, and may promise its own ballot without sending itself a message.
    const hasPromisedItself = before.promised < ballot && after.promised === ballot
    if (hasPromisedItself) promises.set(id, before.accepted)

    if (from !== undefined && received?.type === 'promise' && received.ballot === ballot && !promises.has(from))
      promises.set(from, received.accepted)
  }
  return promises
}

/** Returns the position in `history` at which the step's node last started. */
function lastStartIndex(step: PaxosStep, history: readonly PaxosStep[]): number {
  return history.findLastIndex(({ id, handler }) => id === step.id && handler === 'start')
}

const acceptorState: PaxosRule = {
  source: '§2.2, phases 1b and 2b',
  text: 'An acceptor records its promise in state.promised, and the proposal that it accepts in state.accepted.',
  check(step) {
    const { id, after } = step

    const promise = firstSent(step, 'promise')
    if (promise !== undefined && after.promised < promise.ballot)
      return `${id} promised ballot ${promise.ballot}, but its state.promised is ${after.promised}.`

    const accepted = firstSent(step, 'accepted')
    if (accepted === undefined) return undefined

    const recordedBallot = after.accepted?.ballot ?? 0
    if (recordedBallot >= accepted.ballot) return undefined
    return `${id} announced that it accepted ${proposalText(accepted)}, but its state.accepted holds ${proposalText(after.accepted)}.`
  },
}

const majorityOfPromises: PaxosRule = {
  source: '§2.2, phase 2a',
  text: 'A proposer sends accept only after a majority of different acceptors have promised that very ballot. Promises can arrive late, or twice.',
  check(step, history) {
    const { id, nodes, from, received } = step
    const ballot = firstSent(step, 'accept')?.ballot
    if (ballot === undefined) return undefined

    const promisers = [...promisesReceived(id, ballot, history).keys()]
    if (promisers.length >= majority(nodes.length)) return undefined

    const text = `${id} sent accept for ballot ${ballot} with ${promisers.length} of ${nodes.length} promises (${promisers.join(', ') || 'none'}).`
    const isStale = received?.type === 'promise' && received.ballot !== ballot
    return isStale ? `${text} It counted ${from}’s promise for ballot ${received.ballot}.` : text
  },
}

const oneValuePerBallot: PaxosRule = {
  source: '§2.2, phase 2a',
  text: 'A ballot has one value. Once a proposer has sent accept, neither a later promise nor another client changes that value.',
  check(step, history) {
    const accept = firstSent(step, 'accept')
    if (accept === undefined) return undefined

    // Only the steps since the last restart matter here. A ballot from before it is the subject of `freshBallots`.
    const ownSteps = history.slice(lastStartIndex(step, history)).filter(({ id }) => id === step.id)
    const accepts = ownSteps.map((ownStep) => firstSent(ownStep, 'accept'))
    const first = accepts.find((earlier) => earlier?.ballot === accept.ballot)
    if (first?.value === accept.value) return undefined
    return `${step.id} proposed both "${first?.value}" and "${accept.value}" in ballot ${accept.ballot}.`
  },
}

const decideWhatIsChosen: PaxosRule = {
  source: '§2.3',
  text: 'A value is chosen when a majority of different acceptors have accepted it in the same ballot. A node that learns this calls env.decide once, with index 1.',
  check({ id, nodes, decided, decidedBefore }, history) {
    // `decided` lists the decisions of this step, and `decidedBefore` counts the node's earlier ones since it started.
    const [decision] = decided
    if (decision === undefined) return undefined
    if (decidedBefore + decided.length > 1) return `${id} decided a second time.`
    if (decision.index !== 1) return `${id} decided at index ${decision.index}.`

    const acceptors = acceptorsByBallot(decision.value, history)
    const isChosen = [...acceptors.values()].some(({ size }) => size >= majority(nodes.length))
    if (isChosen) return undefined

    const votes = [...acceptors].map(([ballot, ids]) => `${[...ids].join(' and ')} in ballot ${ballot}`)
    return `${id} decided ${JSON.stringify(decision.value)}, which is not chosen. Of ${nodes.length} nodes, it was accepted by ${votes.join(', and by ') || 'none'}.`
  },
}

/** For each ballot, the nodes that have ever accepted this value in that ballot. */
function acceptorsByBallot(value: unknown, history: readonly PaxosStep[]): Map<number, Set<NodeId>> {
  const acceptors = new Map<number, Set<NodeId>>()
  for (const step of history) {
    const { accepted } = step.after
    if (accepted === null || accepted.value !== value) continue

    const ids = acceptors.get(accepted.ballot) ?? new Set<NodeId>()
    ids.add(step.id)
    acceptors.set(accepted.ballot, ids)
  }
  return acceptors
}

/**
 * If this step sends a prepare, finds an earlier use of its ballot: the first step in which any node received a prepare
 * with that ballot. An earlier prepare that nobody received does not count as a use.
 */
function earlierUseOfBallot(step: PaxosStep, history: readonly PaxosStep[]): PaxosStep | undefined {
  const ballot = firstSent(step, 'prepare')?.ballot
  if (ballot === undefined) return undefined
  return history.find(({ received }) => received?.type === 'prepare' && received.ballot === ballot)
}

const uniqueBallots: PaxosRule = {
  source: '§2.2 and §2.5',
  text: 'No two proposers use the same ballot. For example, use round * nodes.length + nodes.indexOf(env.self).',
  check(step, history) {
    const earlierProposer = earlierUseOfBallot(step, history)?.from
    if (earlierProposer === undefined || earlierProposer === step.id) return undefined

    return `${earlierProposer} and ${step.id} both used ballot ${firstSent(step, 'prepare')?.ballot}.`
  },
}

const keepPromises: PaxosRule = {
  source: '§2.2, P1a',
  text: 'An acceptor neither promises nor accepts a ballot below state.promised. Accepting a ballot also raises state.promised to it, or an older proposal could replace a newer one.',
  check(step) {
    const { id, before, after } = step
    const { promised, accepted } = after
    const hasJustAccepted = accepted !== null && !isSameProposal(accepted, before.accepted)
    if (hasJustAccepted && accepted.ballot < before.promised)
      return `${id} accepted ${proposalText(accepted)}, although it had promised ballot ${before.promised}.`

    // A node can go back on its promise in two ways: by lowering `state.promised`, or by sending a lower promise.
    const sentPromise = firstSent(step, 'promise')?.ballot ?? promised
    const lowestPromise = Math.min(promised, sentPromise)
    if (lowestPromise < before.promised)
      return `${id} promised ballot ${lowestPromise} after ballot ${before.promised}.`

    if (accepted !== null && accepted.ballot > promised)
      return `${id} accepted ${proposalText(accepted)}, but left state.promised at ${promised}.`
    return undefined
  },
}

const reportAccepted: PaxosRule = {
  source: '§2.2, phase 1b',
  text: 'An acceptor keeps the last proposal that it accepted, and reports it in every promise, with the ballot in which it was accepted.',
  check(step) {
    const { id, before, after } = step
    if (before.accepted !== null && after.accepted === null)
      return `${id} forgot that it had accepted ${proposalText(before.accepted)}.`

    const promise = firstSent(step, 'promise')
    if (promise === undefined || isSameProposal(promise.accepted, before.accepted)) return undefined
    return `${id}’s promise reports ${proposalText(promise.accepted)}, but it had accepted ${proposalText(before.accepted)}.`
  },
}

const adoptHighest: PaxosRule = {
  source: '§2.2, P2c and phase 2a',
  text: 'A proposer takes the value with the highest ballot among the promises, because that value may already be chosen. It uses its own value only if no promise reports one.',
  check(step, history) {
    const accept = firstSent(step, 'accept')
    if (accept === undefined) return undefined

    const promises = promisesReceived(step.id, accept.ballot, history)
    const ascending = [...promises.values()].toSorted((a, b) => (a?.ballot ?? 0) - (b?.ballot ?? 0))

    // The proposer may base its choice on any majority of the promises, so several values can be right. For example,
    // let three be a majority, and let four promises report the ballots 1, 2, 3 and 4. The highest is 3 in the majority
    // {1, 2, 3}, and 4 in any other. In general, every report from the majority-th lowest on is the highest of some
    // majority. If such a report is null, that majority has accepted nothing, and the proposer may use any value.
    const usableReports = ascending.slice(majority(step.nodes.length) - 1)
    const isAllowed = usableReports.some((report) => report === null || report.value === accept.value)
    if (isAllowed) return undefined

    const reports = [...promises].map(([id, report]) => `${id} had accepted ${proposalText(report)}`)
    return `${step.id} proposed ${proposalText(accept)}, although the promises said: ${reports.join('; ')}.`
  },
}

const persistBeforeSending: PaxosRule = {
  source: '§2.5',
  text: 'An acceptor’s promise and accepted proposal must be on disk before it responds. Call env.persist before env.send, and rebuild both in restore.',
  check({ id, sent }) {
    // `durable` is the state that the node would restore from its disk if it crashed just as it sent the message.
    for (const { message, durable } of sent) {
      if (message.type !== 'promise' && message.type !== 'accepted') continue

      const text = `${id} sent ${message.type} for ballot ${message.ballot}, but a crash at that moment would bring it back`
      if (message.type === 'accepted' && (durable.accepted?.ballot ?? 0) < message.ballot)
        return `${text} having accepted ${proposalText(durable.accepted)}.`
      if (durable.promised < message.ballot) return `${text} with promised ${durable.promised}.`
    }
    return undefined
  },
}

const freshBallots: PaxosRule = {
  source: '§2.5',
  text: 'A proposer persists its ballot before it sends prepare, and uses a higher one after a restart. Otherwise old promises could let it propose a second value in the same ballot.',
  check(step, history) {
    const earlierUse = earlierUseOfBallot(step, history)
    if (earlierUse === undefined) return undefined

    // Sending a prepare again is fine, as long as the node has not restarted since the ballot was first used.
    const isSinceRestart = history.indexOf(earlierUse) > lastStartIndex(step, history)
    if (isSinceRestart) return undefined
    return `${step.id} used ballot ${firstSent(step, 'prepare')?.ballot} again after a restart.`
  },
}

// The exercise has three stages: the two phases, competing proposers, and crashes. Each stage adds one list of rules.
export const phaseRules: readonly PaxosRule[] = [acceptorState, majorityOfPromises, decideWhatIsChosen]
export const competitionRules: readonly PaxosRule[] = [
  uniqueBallots,
  keepPromises,
  reportAccepted,
  oneValuePerBallot,
  adoptHighest,
]
export const persistenceRules: readonly PaxosRule[] = [persistBeforeSending, freshBallots]
