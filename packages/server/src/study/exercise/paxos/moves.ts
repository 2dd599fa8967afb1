import type { NodeId } from 'synod/internal/core'
import { among, type Filter, type Script } from '../script.ts'
import type { Message, State } from './contract.ts'

// The building blocks of the Paxos exercise's scripts. Nothing happens in the student's cluster unless a script asks:
//
// - `script.run` lets time pass at the nodes in `clocks`, and delivers the messages that match `network`, until `until`
//   returns true. If that never happens, the script fails, and the student sees `otherwise` and `hint`.
// - `script.deliver` delivers the messages that match a filter, and loses the others. No time passes. The filter
//   `among('a', 'b')` matches the messages within that group.
// - `script.sent(from, type)` lists the messages that were sent so far.

export type PaxosScript = Script<State, Message>

export const retryHint = 'Until it has decided, a proposer retries on a timer with a higher ballot (§2.4).'

/** Selects all messages between these nodes, except those of phase 2. */
function phaseOneAmong(...ids: NodeId[]): Filter<Message> {
  return (envelope) =>
    among(...ids)(envelope) && envelope.message.type !== 'accept' && envelope.message.type !== 'accepted'
}

/** Returns the highest ballot that the nodes `ids` have sent in a message of this type, or 0 if they have sent none. */
export function highestBallotSent(script: PaxosScript, type: 'prepare' | 'accept', ids = script.nodes): number {
  const sent = ids.flatMap((id) => script.sent(id, type))
  return Math.max(0, ...sent.map(({ message }) => message.ballot))
}

export function hasDecided(script: PaxosScript, id: NodeId): boolean {
  return script.decided(id).length > 0
}

/** Gives a node a value. Its prepare messages stay in flight. */
export function propose(script: PaxosScript, id: NodeId, value: string): void {
  const preparesBefore = script.sent(id, 'prepare').length
  script.propose(id, value)
  script.run({
    clocks: [id],
    until: () => script.sent(id, 'prepare').length > preparesBefore || hasDecided(script, id),
    otherwise: `${id} did not send prepare.`,
    hint: 'In propose, choose a ballot, and send prepare to all nodes (§2.2, phase 1a).',
  })
}

/** Runs until a proposer has completed phase 1 with the highest ballot so far. Its accept messages stay in flight. */
export function completePhaseOne(script: PaxosScript, id: NodeId, ...acceptors: NodeId[]): void {
  const earlierBallot = highestBallotSent(script, 'accept')
  script.run({
    clocks: [id],
    network: phaseOneAmong(id, ...acceptors),
    until: () => highestBallotSent(script, 'accept', [id]) > earlierBallot || hasDecided(script, id),
    otherwise: `${id} did not get to phase 2, although it could reach ${acceptors.join(' and ')}.`,
    hint: `An acceptor answers prepare with promise. With promises from a majority, which may include its own, the proposer sends accept (§2.2). ${retryHint}`,
  })
}

/** Runs until a proposer that can reach only these acceptors has decided. */
export function runUntilDecided(script: PaxosScript, id: NodeId, ...acceptors: NodeId[]): void {
  script.run({
    clocks: [id],
    network: among(id, ...acceptors),
    until: () => hasDecided(script, id),
    otherwise: `${id} did not decide, although it could reach ${acceptors.join(' and ')}.`,
    hint: `An acceptor answers accept with accepted. A node calls env.decide when a majority has accepted one ballot (§2.3). ${retryHint}`,
  })
}

/**
 * Gets a value chosen by a majority of two: the proposer `id` and one other acceptor. That acceptor must not learn that
 * the value is chosen, because it could then simply pass on the decision to the next proposer. So in phase 2, it
 * receives nothing but the accept message.
 */
export function getChosen(script: PaxosScript, id: NodeId, value: string, acceptor: NodeId): void {
  propose(script, id, value)
  completePhaseOne(script, id, acceptor)
  script.deliver((envelope) => {
    const isToProposer = envelope.to === id
    return among(id, acceptor)(envelope) && (isToProposer || envelope.message.type === 'accept')
  })
}
