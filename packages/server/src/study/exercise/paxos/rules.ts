import { majority, type NodeId } from 'synod/internal/core'
import type { Rule, Step } from '../exercise.ts'
import { isSame, proposalText, type Message, type Proposal, type State } from './contract.ts'

// The rules of "Paxos Made Simple". The monitor of `synod exercise paxos` calls each `check` after every step of a
// student's node, with the node's state `before` and `after` it. It returns the mistake, or undefined if there is none.
// `history` has the steps of all nodes, and ends with the current one.

type PaxosRule = Rule<State, Message>
type PaxosStep = Step<State, Message>

/** Returns the first message of this type that the step sent. */
function sentBy<Type extends Message['type']>(
  step: PaxosStep,
  type: Type,
): Extract<Message, { type: Type }> | undefined {
  const envelope = step.sent.find(({ message }) => message.type === type)
  return envelope?.message as Extract<Message, { type: Type }> | undefined
}

/**
 * The acceptors that have promised this ballot to the proposer `id`, each with the proposal that it had accepted, or
 * null. The proposer may get its own acceptor's promise without a message.
 */
function promisesFor(id: NodeId, ballot: number, history: readonly PaxosStep[]): Map<NodeId, Proposal | null> {
  const promises = new Map<NodeId, Proposal | null>()
  for (const { from, received, before, after } of history.filter((step) => step.id === id)) {
    const hasPromisedItself = before.promised < ballot && after.promised === ballot
    if (hasPromisedItself) promises.set(id, before.accepted)

    if (from !== undefined && received?.type === 'promise' && received.ballot === ballot && !promises.has(from))
      promises.set(from, received.accepted)
  }
  return promises
}

/** Returns the position in `history` at which the step's node last started. */
function lastStart(step: PaxosStep, history: readonly PaxosStep[]): number {
  return history.findLastIndex(({ id, handler }) => id === step.id && handler === 'start')
}

const acceptorState: PaxosRule = {
  source: '§2.2, phases 1b and 2b',
  text: 'An acceptor records its promise in state.promised, and the proposal that it accepts in state.accepted.',
  check(step) {
    const { id, after } = step

    const promise = sentBy(step, 'promise')
    if (promise !== undefined && after.promised < promise.ballot)
      return `${id} promised ballot ${promise.ballot}, but its state.promised is ${after.promised}.`

    const accepted = sentBy(step, 'accepted')
    if (accepted === undefined || (after.accepted?.ballot ?? 0) >= accepted.ballot) return undefined
    return `${id} announced that it accepted ${proposalText(accepted)}, but its state.accepted holds ${proposalText(after.accepted)}.`
  },
}

const majorityOfPromises: PaxosRule = {
  source: '§2.2, phase 2a',
  text: 'A proposer sends accept only after a majority of different acceptors have promised that very ballot. Promises can arrive late, or twice.',
  check(step, history) {
    const { id, nodes, from, received } = step
    const ballot = sentBy(step, 'accept')?.ballot
    if (ballot === undefined) return undefined

    const promised = [...promisesFor(id, ballot, history).keys()]
    if (promised.length >= majority(nodes.length)) return undefined

    const text = `${id} sent accept for ballot ${ballot} with ${promised.length} of ${nodes.length} promises (${promised.join(', ') || 'none'}).`
    const isStale = received?.type === 'promise' && received.ballot !== ballot
    return isStale ? `${text} It counted ${from}’s promise for ballot ${received.ballot}.` : text
  },
}

const oneValuePerBallot: PaxosRule = {
  source: '§2.2, phase 2a',
  text: 'A ballot has one value. Once a proposer has sent accept, neither a later promise nor another client changes that value.',
  check(step, history) {
    const accept = sentBy(step, 'accept')
    if (accept === undefined) return undefined

    const sinceStart = history.slice(lastStart(step, history)).filter(({ id }) => id === step.id)
    const accepts = sinceStart.map((earlier) => sentBy(earlier, 'accept'))
    const first = accepts.find((earlier) => earlier?.ballot === accept.ballot)
    if (first?.value === accept.value) return undefined
    return `${step.id} proposed both "${first?.value}" and "${accept.value}" in ballot ${accept.ballot}.`
  },
}

const decideWhatIsChosen: PaxosRule = {
  source: '§2.3',
  text: 'A value is chosen when a majority of different acceptors have accepted it in the same ballot. A node that learns this calls env.decide once, with index 1.',
  check({ id, nodes, decided, decidedBefore }, history) {
    const [decision] = decided
    if (decision === undefined) return undefined
    if (decidedBefore + decided.length > 1) return `${id} decided a second time.`
    if (decision.index !== 1) return `${id} decided at index ${decision.index}.`

    // For each ballot, collect the nodes that have ever accepted the decided value in it.
    const acceptors = new Map<number, Set<NodeId>>()
    for (const step of history) {
      const { accepted } = step.after
      if (accepted !== null && accepted.value === decision.value)
        acceptors.set(accepted.ballot, new Set(acceptors.get(accepted.ballot)).add(step.id))
    }
    const isChosen = [...acceptors.values()].some(({ size }) => size >= majority(nodes.length))
    if (isChosen) return undefined

    const votes = [...acceptors].map(([ballot, ids]) => `${[...ids].join(' and ')} in ballot ${ballot}`)
    return `${id} decided ${JSON.stringify(decision.value)}, which is not chosen. Of ${nodes.length} nodes, it was accepted by ${votes.join(', and by ') || 'none'}.`
  },
}

/** Finds an earlier use of the ballot that this step prepares. A prepare that nobody received does not count. */
function earlierUse(step: PaxosStep, history: readonly PaxosStep[]): PaxosStep | undefined {
  const ballot = sentBy(step, 'prepare')?.ballot
  if (ballot === undefined) return undefined
  return history.find(({ received }) => received?.type === 'prepare' && received.ballot === ballot)
}

const uniqueBallots: PaxosRule = {
  source: '§2.2 and §2.5',
  text: 'No two proposers use the same ballot. For example, use round * nodes.length + nodes.indexOf(env.self).',
  check(step, history) {
    const earlierProposer = earlierUse(step, history)?.from
    if (earlierProposer === undefined || earlierProposer === step.id) return undefined

    return `${earlierProposer} and ${step.id} both used ballot ${sentBy(step, 'prepare')?.ballot}.`
  },
}

const keepPromises: PaxosRule = {
  source: '§2.2, P1a',
  text: 'An acceptor neither promises nor accepts a ballot below state.promised. Accepting a ballot also raises state.promised to it, or an older proposal could replace a newer one.',
  check(step) {
    const { id, before, after } = step
    const { promised, accepted } = after
    if (accepted !== null && !isSame(accepted, before.accepted) && accepted.ballot < before.promised)
      return `${id} accepted ${proposalText(accepted)}, although it had promised ballot ${before.promised}.`

    const lowest = Math.min(promised, sentBy(step, 'promise')?.ballot ?? promised)
    if (lowest < before.promised) return `${id} promised ballot ${lowest} after ballot ${before.promised}.`

    if (accepted === null || accepted.ballot <= promised) return undefined
    return `${id} accepted ${proposalText(accepted)}, but left state.promised at ${promised}.`
  },
}

const reportAccepted: PaxosRule = {
  source: '§2.2, phase 1b',
  text: 'An acceptor keeps the last proposal that it accepted, and reports it in every promise, with the ballot in which it was accepted.',
  check(step) {
    const { id, before, after } = step
    if (before.accepted !== null && after.accepted === null)
      return `${id} forgot that it had accepted ${proposalText(before.accepted)}.`

    const promise = sentBy(step, 'promise')
    if (promise === undefined || isSame(promise.accepted, before.accepted)) return undefined
    return `${id}’s promise reports ${proposalText(promise.accepted)}, but it had accepted ${proposalText(before.accepted)}.`
  },
}

const adoptHighest: PaxosRule = {
  source: '§2.2, P2c and phase 2a',
  text: 'A proposer takes the value with the highest ballot among the promises, because that value may already be chosen. It uses its own value only if no promise reports one.',
  check(step, history) {
    const accept = sentBy(step, 'accept')
    if (accept === undefined) return undefined

    const promises = promisesFor(step.id, accept.ballot, history)
    const ascending = [...promises.values()].toSorted((a, b) => (a?.ballot ?? 0) - (b?.ballot ?? 0))
    // The proposer may use any majority of the promises. A report can be the highest in some majority if at least a
    // majority minus one of the others are no higher. Null means that the proposer may use its own value.
    const highest = ascending.slice(majority(step.nodes.length) - 1)
    const isAllowed = highest.some((report) => report === null || report.value === accept.value)
    if (isAllowed) return undefined

    const reports = [...promises].map(([id, report]) => `${id} had accepted ${proposalText(report)}`)
    return `${step.id} proposed ${proposalText(accept)}, although the promises said: ${reports.join('; ')}.`
  },
}

const persistBeforeSending: PaxosRule = {
  source: '§2.5',
  text: 'An acceptor’s promise and accepted proposal must be on disk before it responds. Call env.persist before env.send, and rebuild both in restore.',
  check({ id, sent }) {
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
    const use = earlierUse(step, history)
    if (use === undefined) return undefined

    const isSinceRestart = history.indexOf(use) > lastStart(step, history)
    if (isSinceRestart) return undefined
    return `${step.id} used ballot ${sentBy(step, 'prepare')?.ballot} again after a restart.`
  },
}

export const phaseRules: readonly PaxosRule[] = [acceptorState, majorityOfPromises, decideWhatIsChosen]
export const competitionRules: readonly PaxosRule[] = [
  uniqueBallots,
  keepPromises,
  reportAccepted,
  oneValuePerBallot,
  adoptHighest,
]
export const persistenceRules: readonly PaxosRule[] = [persistBeforeSending, freshBallots]
