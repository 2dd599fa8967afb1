import { assert, type NodeId } from '../../core/index.ts'
import { isLower, isSame, type Accepted, type Proposal } from './messages.ts'
import { remember, type Replica } from './replica.ts'
import { armRetry } from './proposer.ts'
import type { Votes } from './state.ts'

/**
 * The learner's rule: a value is chosen when a quorum has accepted it in the same ballot. To bound memory, only each
 * acceptor's latest acceptance (its _vote_) is kept. If the learner misses the choice as a result, it finds the value
 * by starting its own ballot.
 */
export function onAccepted(paxos: Replica, { ballot, value }: Accepted, from: NodeId): void {
  const { state, quorums, options } = paxos
  // Ignore the message if this acceptor's vote for the same or a higher ballot is already counted.
  if (state.votes.some((votes) => votes.from.includes(from) && !isLower(votes.ballot, ballot))) return

  // `state.votes` has one group for each ballot, in ascending order, with the acceptors that voted in it. Take this
  // acceptor out of its earlier group, and add it to the group of this ballot.
  const groups = state.votes.map((votes) => withoutVoteOf(from, votes)).filter((votes) => votes.from.length > 0)
  const sameBallot = groups.find((votes) => isSame(votes.ballot, ballot))
  const earlierVoters = sameBallot?.from ?? []
  const joined: Votes = { ballot, value, from: [...earlierVoters, from].toSorted() }
  const otherGroups = groups.filter((group) => group !== sameBallot)
  state.votes = [...otherGroups, joined].toSorted((a, b) => (isLower(a.ballot, b.ballot) ? -1 : 1))

  // Without a quorum, keep waiting, with a timer in case the other acceptances are lost.
  if (joined.from.length < quorums.accept) return armRetry(paxos)

  learn(paxos, { ballot, value })
  // If acceptors respond only to the proposer, the other nodes depend on it for the outcome.
  if (options.acceptedTo === 'proposer') announceChosen(paxos, { ballot, value })
}

function withoutVoteOf(acceptor: NodeId, { ballot, value, from }: Votes): Votes {
  return { ballot, value, from: from.filter((id) => id !== acceptor) }
}

/** Persists and reports the chosen value. `Paxos.start` reports it again after a restart. */
export function learn(paxos: Replica, { ballot, value }: Proposal): void {
  const { state, env } = paxos
  assert(state.chosen === undefined, 'the chosen value is learned only once')

  remember(paxos, { type: 'chosen', ballot, value })

  // The node has nothing left to propose (`wish`), no ballot to pursue (`attempt`), and no votes to count.
  state.wish = undefined
  state.attempt = undefined
  state.votes = []

  env.clearTimer('retry')
  // Single-decree Paxos decides only one value, which it reports as index 1.
  env.decide(1, ballot.round, value)
}

/** Does not wait for our own disk, because the chosen value is already durable on a quorum. */
function announceChosen({ env, nodes }: Replica, chosen: Proposal): void {
  for (const id of nodes) if (id !== env.self) env.sendAhead(id, { type: 'chosen', ...chosen })
}
