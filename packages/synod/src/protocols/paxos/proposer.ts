import { assert, type Command, type NodeId } from '../../core/index.ts'
import { isLower, isSame, type Promised, type Proposal, type Refused } from './messages.ts'
import { broadcast, remember, type Replica } from './replica.ts'
import type { Attempt } from './state.ts'

// The proposer's role ("Paxos Made Simple", §2.2). It begins a ballot, collects a quorum of promises, and then asks the
// acceptors to accept a value. A refusal or a timeout leads to a higher ballot.
//
// `state.attempt` is the ballot in progress, and `state.wish` the value that the node was asked to propose.
// `setTimer` takes the bounds of a random delay, so a timeout is between `options.patience` and twice that.

/** Handles a request to propose a value. Only the first request has an effect. */
export function onPropose(paxos: Replica, value: Command): void {
  const { state, env, options } = paxos
  if (state.wish !== undefined || state.chosen !== undefined) return

  state.wish = value
  // If one node is the distinguished proposer, the others forward their values to it and do not compete.
  const { distinguished = env.self } = options
  if (distinguished === env.self) {
    beginBallot(paxos)
  } else {
    // A wish promises nothing, so it is sent ahead, without waiting for the disk.
    env.sendAhead(distinguished, { type: 'wish', value })
    armRetry(paxos)
  }
}

/**
 * Arms the retry timer, unless a ballot is in progress and has set it already. The messages that announce the chosen
 * value may be lost, so a node that has waited too long starts its own ballot to learn it (§2.3).
 */
export function armRetry({ state, env, options }: Replica): void {
  if (state.attempt === undefined) env.setTimer('retry', options.patience, 2 * options.patience)
}

/** Starts a new ballot after a timeout or backoff. */
export function onRetry(paxos: Replica): void {
  if (paxos.state.chosen === undefined) beginBallot(paxos)
}

/** Phase 1a, with a ballot higher than any that this node knows. The round is durable before the prepare is sent. */
function beginBallot(paxos: Replica): void {
  const { state, env, options } = paxos
  // A ballot is a round and a node's ID. The new round must exceed three others: the last that this node began, the one
  // that it has promised as an acceptor, and the highest that a refusal has named (`heard`).
  const round = Math.max(state.round, state.promised.round, state.heard) + 1
  // This writes the record to the journal, and applies it to the state.
  remember(paxos, { type: 'began', round })

  const ballot = { round, id: env.self }
  assert(isLower(state.promised, ballot), 'a ballot is never used twice')
  state.attempt = { ballot, promises: {}, value: undefined }
  broadcast(paxos, { type: 'prepare', ballot })
  env.setTimer('retry', options.patience, 2 * options.patience)
}

/** Phase 2a, once a quorum has promised. */
export function onPromise(paxos: Replica, { ballot, accepted }: Promised, from: NodeId): void {
  const { state, quorums } = paxos
  const { attempt } = state
  // Ignore a promise for another ballot, or one that arrives after phase 2 has begun with a value.
  if (attempt === undefined || !isSame(ballot, attempt.ballot) || attempt.value !== undefined) return

  assert(
    accepted === undefined || isLower(accepted.ballot, ballot),
    'a promise reports only a proposal from a lower ballot',
  )

  // `null` records a promise from an acceptor that has accepted nothing.
  attempt.promises[from] = accepted ?? null
  if (Object.keys(attempt.promises).length < quorums.prepare) return

  const value = valueFor(attempt) ?? state.wish
  if (value === undefined) {
    // We have no value of our own, so this ballot was started only to learn the chosen one. But no acceptor in the
    // quorum has accepted anything, so no lower ballot has chosen a value, and there is nothing to learn.
    giveUp(paxos)
    return
  }

  attempt.value = value
  broadcast(paxos, { type: 'accept', ballot, value })
}

/**
 * The value that the proposer must use, because it may already be chosen: that of the highest-numbered proposal that
 * the quorum reported (P2c in the paper). Returns undefined if there is none, and the proposer is free to use its own.
 */
function valueFor({ promises }: Attempt): Command | undefined {
  let highest: Proposal | undefined
  for (const report of Object.values(promises)) {
    if (report === null) continue
    if (highest === undefined || isLower(highest.ballot, report.ballot)) highest = report
  }
  return highest?.value
}

/** A higher ballot has preempted ours. Randomized exponential backoff gives it time to finish (§2.4). */
export function onRefused(paxos: Replica, { ballot, promised }: Refused): void {
  const { state, env, options } = paxos
  if (state.attempt === undefined || !isSame(ballot, state.attempt.ballot)) return

  state.heard = Math.max(state.heard, promised.round)
  state.attempt = undefined
  state.refusals++
  // The longest delay doubles with each of the first four refusals.
  env.setTimer('retry', options.backOff, options.backOff * 2 ** Math.min(state.refusals, 4))
}

/** Ends the ballot in progress, without a retry. */
function giveUp({ state, env }: Replica): void {
  state.attempt = undefined
  env.clearTimer('retry')
}
