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

// Linearizable reads on the leader. A read must see every write that completed before the read arrived. The leader
// knows all those writes only if no other member has been elected meanwhile. So a read takes three steps:
//
// 1. The leader notes the slot up to which the read must see the log.
// 2. It sends a _round_ of heartbeats, numbered by `state.round`. If a quorum responds, none of those members had
//    promised a higher ballot, so there was no newer leader. The read is then _confirmed_.
// 3. It tells its host to serve the read once the noted slot is applied.
//
// `state.termStart` is the slot of this leader's first own value, which follows all values from earlier leaders. It is
// 0 until that value is proposed. `state.progress` has what the leader knows about each follower.
//
// A slot's _electorate_ is the set of its voters. It can differ from slot to slot, because a new membership takes
// effect `options.alpha` slots after the one in which it was chosen.

/** Begins a linearizable read, or returns false if this member cannot serve one. */
export function read(paxos: MultiPaxosContext, id: ReadId): boolean {
  const { state } = paxos
  if (state.role !== 'leader' || state.termStart === 0) return false

  assert(
    state.reads.every((pending) => pending.id !== id),
    'the id of a read is never used twice',
  )
  // A new leader may not have decided its predecessors' values yet, so the read must see at least `termStart`. Round 0
  // means that no round has begun for this read.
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
  if (state.role !== 'leader' || state.reads.length === 0 || state.termStart === 0) return
  // Clients may have seen the values of earlier leaders, so this leader must have decided all of them.
  if (state.decided < state.termStart) return

  answerConfirmed(paxos)

  const needsRound = state.reads.some((pending) => pending.round === 0)
  if (!needsRound) return
  const isRoundInFlight = state.reads.some((pending) => pending.round > 0)
  if (isRoundInFlight && areAllFollowersNear(paxos)) return

  state.round++
  for (const pending of state.reads) pending.round ||= state.round
  for (const follower of followers(paxos)) sendAccept(paxos, follower, [])

  // A single voter is a quorum by itself, and gets no responses.
  answerConfirmed(paxos)
}

/** The environment reports a round trip of 0 for a nearby member. */
function areAllFollowersNear(paxos: MultiPaxosContext): boolean {
  return longestRoundTrip(paxos.env, followers(paxos)) === 0
}

/** Releases the reads whose round a quorum has responded to. */
function answerConfirmed(paxos: MultiPaxosContext): void {
  const { state, env, options } = paxos
  // A newer leader would be elected by the voters of the first undecided slot, so it is their responses that count.
  const electorate = electorateAt(state, state.decided + 1, options.alpha)
  // `committedIndex` finds the highest number that a quorum has reached. Here the numbers are rounds.
  const confirmed = committedIndex(electorate, (id) => confirmedRound(paxos, id))
  const isConfirmed = (round: number): boolean => round > 0 && round <= confirmed
  const answered = state.reads.filter((pending) => isConfirmed(pending.round))
  if (answered.length === 0) return

  state.reads = state.reads.filter((pending) => !isConfirmed(pending.round))

  for (const { id, index } of answered) {
    // Normally the read must see the log up to `index`, the slot that was noted at its arrival. But suppose that
    // `index` is 10, and that the voters have changed from slot 15 on. The confirmation then comes from the new voters,
    // and says nothing about what the old ones had chosen in slots 11 to 14 under another leader. So that read must see
    // everything that is decided now.
    const hasSameVoters = isSameElectorate(electorateAt(state, index + 1, options.alpha), electorate)
    env.readable(id, hasSameVoters ? index : state.decided)
  }
}

/**
 * The latest round that a member has answered, either with a response (`progress.round`) or with a sign of life
 * (`progress.liveRound`, see below). Undefined if the leader does not track this member.
 */
function confirmedRound({ state, env }: MultiPaxosContext, id: NodeId): number | undefined {
  if (id === env.self) return state.round
  const progress = state.progress[id]
  return progress === undefined ? undefined : Math.max(progress.round, progress.liveRound ?? 0)
}

/**
 * Handles a _sign of life_, which a follower sends if its response to a heartbeat is waiting for a slow disk. It shows
 * that the follower is reachable, and had promised no higher ballot when heartbeat `round` arrived. That is enough to
 * confirm reads, and to keep the leader from stepping down.
 *
 * `term` identifies the ballot that the follower has promised. It is compared with a ballot's field `round`, which
 * counts elections and has nothing to do with rounds of heartbeats.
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
 * Whether the leader and `peer` alone are a quorum, as in a cluster of three. A read request that `peer` forwards then
 * needs no heartbeats, because the request itself shows that `peer` still follows this leader.
 */
export function isConfirmedBy({ state, env, options }: MultiPaxosContext, peer: NodeId): boolean {
  if (state.role !== 'leader' || state.termStart === 0 || state.termStart > state.decided) return false

  const electorate = electorateAt(state, state.decided + 1, options.alpha)
  return voteResult(electorate, { [env.self]: true, [peer]: true }) === 'won'
}
