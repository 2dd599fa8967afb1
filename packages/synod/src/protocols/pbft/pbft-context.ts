import {
  isJoint,
  membersOf,
  type AnswersReads,
  type ChangesMembership,
  type Decides,
  type Digests,
  type Environment,
  type InstallsSnapshots,
  type Leads,
  type Membership,
  type NodeId,
  type Signs,
  type TakesSnapshots,
} from '../../core/index.ts'
import { isMember } from './configuration.ts'
import { assertForward, fold } from './durable.ts'
import { bundleMax, type Durable, type Message, type SingleMessage } from './messages.ts'
import type { PbftOptions } from './options.ts'
import { primaryOf } from './quorums.ts'
import { decidedOf, type PbftState } from './state.ts'

// The context that every part of the PBFT replica works on, and the helpers with which they write records and send
// messages.
//
// The cluster's members are voters, which are listed in `state.replicas`, and learners, which follow the log without
// voting. `state.configuration` counts how often the voters have changed.

/**
 * The effects that a `Pbft` replica needs from its caller: messages, timers, storage, signatures, digests, and
 * callbacks for decisions, reads, leadership, membership and snapshots.
 */
export type PbftEnvironment = Environment<Message, Durable> &
  Decides &
  Signs &
  Digests &
  Leads &
  AnswersReads &
  ChangesMembership &
  InstallsSnapshots &
  TakesSnapshots

/** The argument of every protocol rule: one replica's state, environment and options. */
export interface PbftContext {
  state: PbftState
  readonly env: PbftEnvironment
  readonly options: PbftOptions
}

/**
 * Applies a record to the state, and writes it to the journal. All persistent state is changed this way, so replaying
 * the journal yields the same state.
 */
export function record(pbft: PbftContext, change: Durable): void {
  recordLater(pbft, change)
  writeRecords(pbft)
}

/**
 * Like `record`, for changes that no message depends on. The record is written with the next one, which saves a sync,
 * but a restart may lose it.
 */
export function recordLater(pbft: PbftContext, change: Durable): void {
  const { state } = pbft
  const { configuration, membership } = state

  // The record must not contradict any message that we have sent.
  assertForward(state, change)
  // Apply the record to the state, just as a replay of the journal does.
  fold(pbft, change)
  state.unwritten.push(change)

  // If applying the record has changed the voters, write it now after all.
  if (state.configuration !== configuration) {
    writeRecords(pbft)
    resetForNewVoters(pbft, membership)
  }
}

/** Writes all records queued by `recordLater`. */
export function writeRecords({ state, env }: PbftContext): void {
  for (const change of state.unwritten.splice(0)) env.persist(change)
}

/** Resets volatile state after the voters have changed. `former` is the previous membership. */
function resetForNewVoters({ state, env }: PbftContext, former: Membership): void {
  const decided = decidedOf(state)

  // Stop watching the old primary: for an event that is overdue (`awaited`), and for silence. Also reset the count of
  // fruitless view changes, each of which has doubled the timeout.
  state.awaited = undefined
  env.clearTimer('viewChange')
  state.suspectsPrimary = undefined
  state.silentIntervals = undefined
  state.failedViews = 0

  // Keep talking to the former members until a quorum of the new voters has stored the change. `crossed` lists those
  // that have.
  state.former = former
  state.crossed = []

  // Forget the old voters' votes and progress reports (`claims`), and the requests that we were fetching for them.
  state.viewChanges = {}
  state.checkpoints = {}
  state.missing = []
  state.claims = {}
  // The new primary assigns sequence numbers from the one after this.
  state.lastOrdered = decided

  // `waiting` has the next request of each member, which has yet to be executed. Drop those of removed members.
  for (const origin of Object.keys(state.waiting)) if (!isMember(state, origin)) delete state.waiting[origin]
  // `ageAtPrimary` is how long the primary has had a request. The new primary may not have the remaining ones at all.
  for (const waiting of Object.values(state.waiting)) waiting.ageAtPrimary = undefined

  // Reads in progress must collect their responses again, from the new voters.
  for (const pending of state.reads) pending.answers = {}

  env.reconfigured(state.membership, decided)
}

/**
 * Sends to all replicas, including this one, once all earlier records are durable. The replica's own vote therefore
 * does not count before then either.
 */
export function multicast({ state, env }: PbftContext, message: Message): void {
  for (const id of state.replicas) env.send(id, message)
}

/**
 * Sends messages to one replica in as few frames as possible. They are sent once all earlier records are durable, or
 * immediately if `when` is `'ahead'`.
 *
 * Commits that are not urgent wait in `state.heldBack`, so that they need no frame of their own. If any are waiting for
 * this replica, they are sent along.
 */
export function sendTogether(
  { state, env }: PbftContext,
  to: NodeId,
  newMessages: readonly SingleMessage[],
  when: 'durable' | 'ahead' = 'durable',
): void {
  const delayedCommits = state.heldBack[to]
  const messages = delayedCommits === undefined ? newMessages : [...delayedCommits, ...newMessages]
  if (delayedCommits !== undefined) delete state.heldBack[to]

  for (let start = 0; start < messages.length; start += bundleMax) {
    // Most calls have a single message, which needs no copy.
    const batch = messages.length === 1 ? messages : messages.slice(start, start + bundleMax)
    const [first] = batch
    if (first === undefined) return

    const message = batch.length === 1 ? first : ({ type: 'bundle', messages: batch } as const)
    if (when === 'ahead') env.sendAhead(to, message)
    else env.send(to, message)
  }
}

/**
 * All nodes that follow the log: voters, learners, and removed voters that may not know yet that the new voters have
 * taken over.
 */
export function followersOf({ membership, replicas, former }: PbftState): readonly NodeId[] {
  // Usually there are only voters. A membership is "joint" while it lists both the old and the new voters.
  if (former === undefined && membership.learners.length === 0 && !isJoint(membership)) return replicas

  const formerMembers = former === undefined ? [] : membersOf(former)
  return [...new Set([...replicas, ...membersOf(membership), ...formerMembers])]
}

export function isPrimary({ state, env }: PbftContext): boolean {
  return primaryOf(state, state.view) === env.self
}

/** Sends to all other replicas without waiting for the disk. The message must depend only on durable records. */
export function sendAheadToOthers({ state, env }: PbftContext, message: Message): void {
  for (const id of state.replicas) if (id !== env.self) env.sendAhead(id, message)
}
