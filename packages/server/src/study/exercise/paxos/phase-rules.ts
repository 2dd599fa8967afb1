import { majority, type NodeId } from 'synod/internal/core'
import { proposalText } from './contract.ts'
import { firstSent, promisesReceived, type PaxosRule, type PaxosStep } from './rules.ts'

// The rules of "Paxos Made Simple" for stage 1 of the exercise, in which a single proposer runs both phases.
//
// A step is one call of a handler at the node `id`. After each, a rule's `check` gets the step and the `history` of all
// nodes' steps, and returns a description of the mistake, or undefined. The student also sees `text` and `source`.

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

/** The rules that stage 1 introduces. */
export const phaseRules: readonly PaxosRule[] = [acceptorState, majorityOfPromises, decideWhatIsChosen]
