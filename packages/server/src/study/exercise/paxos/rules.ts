import type { NodeId } from 'synod/internal/core'
import type { Rule, Step } from '../exercise.ts'
import type { Message, Proposal, State } from './contract.ts'

// Queries that the rules of the Paxos exercise share.
//
// A step is one call of a handler at one node, whose name is `id`. It has the node's state `before` and `after` the
// call, the message that the node `received` and its sender (`from`), and the messages that the node `sent`. A `history`
// lists the steps of all nodes so far, including the current one.

export type PaxosRule = Rule<State, Message>
export type PaxosStep = Step<State, Message>

/** Returns the first message of this type that the step sent. */
export function firstSent<Type extends Message['type']>(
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
export function promisesReceived(
  id: NodeId,
  ballot: number,
  history: readonly PaxosStep[],
): Map<NodeId, Proposal | null> {
  const promises = new Map<NodeId, Proposal | null>()
  for (const { from, received, before, after } of history.filter((step) => step.id === id)) {
    // The proposer is an acceptor too, and may promise its own ballot without sending itself a message.
    const hasPromisedItself = before.promised < ballot && after.promised === ballot
    if (hasPromisedItself) promises.set(id, before.accepted)

    if (from === undefined || received?.type !== 'promise' || received.ballot !== ballot) continue
    // Only an acceptor's first promise counts.
    if (!promises.has(from)) promises.set(from, received.accepted)
  }
  return promises
}

/** Returns the position in `history` at which the step's node last started. */
export function lastStartIndex(step: PaxosStep, history: readonly PaxosStep[]): number {
  return history.findLastIndex(({ id, handler }) => id === step.id && handler === 'start')
}

/**
 * If this step sends a prepare, finds an earlier use of its ballot: the first step in which any node received a prepare
 * with that ballot. An earlier prepare that nobody received does not count as a use.
 */
export function earlierUseOfBallot(step: PaxosStep, history: readonly PaxosStep[]): PaxosStep | undefined {
  const ballot = firstSent(step, 'prepare')?.ballot
  if (ballot === undefined) return undefined
  return history.find(({ received }) => received?.type === 'prepare' && received.ballot === ballot)
}
