import { assert, electionDelay, electionSyncs, longestRoundTrip, type NodeId } from '../../core/index.ts'
import { isLower, isSame } from './ballot.ts'
import { hardState } from './durable.ts'
import type { Ballot } from './messages.ts'
import { record, type MultiPaxosContext } from './multi-paxos-context.ts'

// The transitions that elections, acceptors and learners share: setting the election timer, making a promise, and
// becoming or remaining a follower.

/**
 * Restarts the election timer. The timeout is random, by default between one and two times `electionTimeoutMin`, so
 * that dueling candidates are rare.
 *
 * Once the leader is suspected to have failed, the next few timeouts are shorter. `earlyRetriesLeft` counts them.
 */
export function awaitElection(paxos: MultiPaxosContext): void {
  const { earlyRetriesLeft, activeMembership } = paxos.state
  // A shortened timeout must still allow for the round trip to the other voters.
  const roundTrip = earlyRetriesLeft === undefined ? 0 : longestRoundTrip(paxos.env, activeMembership.membership.voters)
  const [min, max] = electionDelay(paxos.options, earlyRetriesLeft, roundTrip)
  paxos.env.setTimer('election', min, max)

  // A member that is sending a large promise to one candidate ignores all other candidates, and `isSendingPromise`
  // marks that time. The flag must not stay set if that candidate fails, so every restart of the timer clears it. While
  // the transfer goes on, `sendPromise` sets it again.
  if (paxos.state.isSendingPromise === true) paxos.state.isSendingPromise = undefined
}

/** Like `awaitElection`, for an election in progress. It adds the time that slow disks need to store the promises. */
export function awaitPromises(paxos: MultiPaxosContext): void {
  awaitElection(paxos)
  paxos.env.allowForSyncs?.('election', electionSyncs)
}

/** Follows `leader`, which is undefined if unknown. A leader that steps down needs a new ballot to lead again. */
export function becomeFollower(paxos: MultiPaxosContext, leader: NodeId | undefined): void {
  const { state, env } = paxos
  const wasLeader = state.role === 'leader'

  state.role = 'follower'
  state.leader = leader

  // Forget everything that an election has collected: the votes of the canvass that precedes it, the promises, the
  // accepted values that those have reported (`adopted`), and the highest slot that they have reported as decided.
  state.votes = {}
  state.promises = {}
  state.adopted = {}
  state.mustLearnThrough = 0
  if (leader === undefined) state.heardFromLeader = false

  // A follower fetches the decided slots that it lacks with one request at a time (`learning`). Each retry doubles the
  // request's timeout (`learnBackoff`). Cancel a request that has been retried: an election may need slots from another
  // peer, and would otherwise have to wait for that long timeout.
  if (state.learnBackoff !== undefined) {
    state.learnBackoff = undefined
    state.learning = false
    env.clearTimer('learn')
  }

  if (!wasLeader) return

  // Drop what only a leader has: its timers, its view of the followers (`progress`), its undecided proposals (`open`)
  // and their size, any transfer of leadership, and its reads.
  env.clearTimer('heartbeat')
  env.clearTimer('transfer')
  state.progress = {}
  state.open = {}
  state.transfer = undefined
  state.uncommittedBytes = 0
  dropReads(paxos)
  awaitElection(paxos)
}

/** Persists a promise before it is sent. From now on, no lower ballot is promised or accepted. */
export function promise(paxos: MultiPaxosContext, ballot: Ballot): void {
  const { state } = paxos
  assert(!isLower(ballot, state.promised), 'an acceptor never goes back to a lower ballot')

  state.highestRoundSeen = Math.max(state.highestRoundSeen, ballot.round)
  // `record` both updates `state.promised` and appends to the journal. A record of the type `hard` holds nothing but
  // the `hardState`, which is the promised ballot and the last decided slot.
  if (!isSame(ballot, state.promised)) record(paxos, { type: 'hard', ...hardState(state), promised: ballot })
}

/** Called for a phase 2 message whose ballot is at least the promised one. Its sender has a quorum's promises. */
export function recognizeLeader(paxos: MultiPaxosContext, ballot: Ballot, leader: NodeId): void {
  const { state, env, options } = paxos
  assert(ballot.id === leader, 'only its own member leads a ballot')
  const isNew = !isSame(ballot, state.promised)
  assert(isNew || state.role !== 'leader', 'a leader hears no other one in its ballot')

  promise(paxos, ballot)
  if (isNew || state.role !== 'follower' || state.leader !== leader) {
    becomeFollower(paxos, leader)
    // Each heartbeat announces the leader's last decided slot, which this member keeps in `missed`. If the member has
    // not decided that slot by the next heartbeat, it has missed a value. The new leader has announced nothing yet.
    state.missed = 0
  }

  // There is a working leader, so elections need no longer be hurried.
  state.earlyRetriesLeft = undefined
  state.heardFromLeader = true
  awaitElection(paxos)
  // When the `lease` timer fires, it clears `heardFromLeader`, and this member considers other candidates again.
  env.setTimer('lease', options.electionTimeoutMin, options.electionTimeoutMin)
}

/** Fails the pending reads of a deposed leader. Members retry them at the new leader, with new IDs. */
function dropReads({ state, env }: MultiPaxosContext): void {
  const { reads } = state
  state.reads = []
  for (const { id } of reads) env.unreadable(id)
}
