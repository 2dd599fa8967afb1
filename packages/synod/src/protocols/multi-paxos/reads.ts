import {
  assert,
  committedIndex,
  longestRoundTrip,
  voteResult,
  type NodeId,
  type ReadId,
  type Term,
} from '../../core/index.ts'
import { electorateAt, isSameElectorate } from './configuration.ts'
import type { MultiPaxosContext } from './multi-paxos-context.ts'
import { followers, sendAccept } from './proposing.ts'

/**
 * Begins a linearizable read, or returns false if this member cannot serve one. A read may be served once everything
 * decided at its arrival is applied, and a quorum has responded to a _round_ of heartbeats that started after its
 * arrival. Those responses prove that none of these members had promised a higher ballot.
 *
 * `state.termStart` is the slot of this leader's first own value, which follows all that phase 1 found. It is 0 until
 * that value is proposed.
 */
export function read(paxos: MultiPaxosContext, id: ReadId): boolean {
  const { state } = paxos
  if (state.role !== 'leader' || state.termStart === 0) return false

  assert(
    state.reads.every((pending) => pending.id !== id),
    'the id of a read is never used twice',
  )
  state.reads.push({ id, index: Math.max(state.decided, state.termStart), round: 0 })
  proceedWithReads(paxos)
  return true
}

/**
 * Answers the reads that are confirmed, and begins a round for those that have none. Called after any event that may
 * have confirmed leadership or decided a slot.
 *
 * Normally one round is in flight at a time, and the reads that arrive meanwhile share the next one. If any follower
 * has a long round trip, that wait would be too long, so rounds may overlap.
 */
export function proceedWithReads(paxos: MultiPaxosContext): void {
  const { state } = paxos
  // Values reported in phase 1 may have been chosen under another leader and seen by clients, so they must be decided
  // first.
  if (state.role !== 'leader' || state.reads.length === 0 || state.termStart === 0) return
  if (state.decided < state.termStart) return

  answerConfirmed(paxos)

  // A read's round is 0 until one has begun for it.
  const needsRound = state.reads.some((pending) => pending.round === 0)
  if (!needsRound) return
  const isRoundInFlight = state.reads.some((pending) => pending.round > 0)
  // The longest round trip counts as 0 if all followers are near.
  if (isRoundInFlight && longestRoundTrip(paxos.env, followers(paxos)) === 0) return

  state.round++
  for (const pending of state.reads) pending.round ||= state.round
  for (const follower of followers(paxos)) sendAccept(paxos, follower, [])

  // A single voter is a quorum by itself, and gets no responses.
  answerConfirmed(paxos)
}

/** Releases the reads whose round a quorum has responded to. */
function answerConfirmed(paxos: MultiPaxosContext): void {
  const { state, env, options } = paxos
  const electorate = electorateAt(state, state.decided + 1, options.alpha)
  // `committedIndex` finds the highest number that a quorum has reached. Here the numbers are rounds.
  const confirmed = committedIndex(electorate, (id) => confirmedRound(paxos, id))
  const isConfirmed = (round: number): boolean => round > 0 && round <= confirmed
  const answered = state.reads.filter((pending) => isConfirmed(pending.round))
  if (answered.length === 0) return

  state.reads = state.reads.filter((pending) => !isConfirmed(pending.round))

  for (const { id, index } of answered) {
    // The voters may have changed since the read arrived. The new ones cannot tell whether a later leader had already
    // decided the last slots of the old ones, so the read must include those slots.
    const hasSameVoters = isSameElectorate(electorateAt(state, index + 1, options.alpha), electorate)
    env.readable(id, hasSameVoters ? index : state.decided)
  }
}

/** The latest round that a member has answered, by a response or a sign of life. Undefined if it is not tracked. */
function confirmedRound({ state, env }: MultiPaxosContext, id: NodeId): number | undefined {
  if (id === env.self) return state.round
  const progress = state.progress[id]
  return progress === undefined ? undefined : Math.max(progress.round, progress.liveRound ?? 0)
}

/**
 * A member whose response waits for a slow disk counts for the quorum check and for reads meanwhile. Both need to know
 * only that it had promised no higher ballot when the round arrived. `term` is the round of this leader's ballot.
 */
export function onSignOfLife(paxos: MultiPaxosContext, from: NodeId, term: Term, round: number): void {
  const { state } = paxos
  const progress = state.progress[from]
  if (state.role !== 'leader' || term !== state.promised.round || progress === undefined) return

  progress.recentActive = true
  progress.liveRound = Math.max(progress.liveRound ?? 0, round)
  proceedWithReads(paxos)
}

/**
 * Whether the leader and `peer` alone are a quorum. A read request from `peer` then confirms the leadership as a
 * response to a round would.
 */
export function isConfirmedBy({ state, env, options }: MultiPaxosContext, peer: NodeId): boolean {
  if (state.role !== 'leader' || state.termStart === 0 || state.termStart > state.decided) return false

  const electorate = electorateAt(state, state.decided + 1, options.alpha)
  return voteResult(electorate, { [env.self]: true, [peer]: true }) === 'won'
}
