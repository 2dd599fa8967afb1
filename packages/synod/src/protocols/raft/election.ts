import {
  assert,
  earlyRetries,
  electionDelay,
  electionSyncs,
  firstElectionDelay,
  isRecoveryTerm,
  longestRoundTrip,
  type NodeId,
  type Term,
} from '../../core/index.ts'
import { entriesFrom, lastIndex, lastPosition, mayCampaign, membershipOf, openMemberships, quorumVotes } from './log.ts'
import type { RequestVote, Vote } from './messages.ts'
import { dropReads } from './reads.ts'
import { electionResult, mayVoteIn, mustNotCampaign, nextTerm } from './recovery.ts'
import { endRepairAsWinner, isRepairing } from './repair.ts'
import { isRemoved } from './repair-report.ts'
import { appendAsLeader, beginHeartbeatRound, trackMembers } from './replication.ts'
import { record, type RaftContext } from './raft-context.ts'

// Leader election. "§5.2" cites the Raft paper, and "Ongaro §9.6" the dissertation.
//
//   follower --timeout--> preCandidate --quorum of pre-votes--> candidate --quorum of votes--> leader
//
// Any role becomes a follower again when it sees a later term. There are three additions to the paper's rules:
//
// - _Pre-Vote_ (Ongaro §9.6): a member first asks who would vote for it, without raising any term.
// - _CheckQuorum_ (Ongaro §6.2): a leader steps down if it no longer hears from a quorum. In return, members that have
//   recently heard from the leader ignore other candidates.
// - A member that has lost records is _under repair_ (repair.ts), and neither votes nor campaigns. If most members are,
//   the operator can allow a _recovery election_ (recovery.ts), in which they do. `state.recovery` is `due` on a member
//   that is to start one. Such elections have terms of their own, so `nextTerm` is not always the current term plus 1.
//
// Two timers drive all this:
//
//   timer     role       when it fires
//   election  leader     the leader checks that a quorum has responded (`checkQuorum`)
//   election  any other  the member starts an election (`onElectionTimeout`)
//   lease     follower   `heardFromLeader` is cleared, so the member considers candidates again

// Waiting for a leader

/**
 * Restarts the election timer. The timeout is random, so that split votes are rare and resolved quickly (§5.2).
 *
 * If this member suspects that the leader has failed (`suspectLeader`), its next few timeouts are shorter, though still
 * long enough for a round trip to the voters. `earlyRetriesLeft` counts them, and is undefined without such a
 * suspicion.
 */
export function awaitElection(raft: RaftContext): void {
  const { earlyRetriesLeft } = raft.state
  const roundTrip = earlyRetriesLeft === undefined ? 0 : longestRoundTrip(raft.env, membershipOf(raft.state).voters)
  const [min, max] = electionDelay(raft.options, earlyRetriesLeft, roundTrip)
  raft.env.setTimer('election', min, max)
}

/** Like `awaitElection`, for an election that is in progress. It adds the time that slow disks need for the votes. */
function awaitVotes(raft: RaftContext): void {
  awaitElection(raft)
  raft.env.allowForSyncs?.('election', electionSyncs)
}

/**
 * Called when the leader has probably failed. This member stops ignoring other candidates, and brings its own election
 * forward. If the suspicion is wrong, the members that still hear the leader ignore the pre-vote, and nothing changes.
 * That holds only with both Pre-Vote and CheckQuorum, so without them this function does nothing.
 */
export function suspectLeader(raft: RaftContext): void {
  const { state, env, options } = raft
  if (state.role === 'leader' || state.role === 'candidate' || !options.preVote || !options.checkQuorum) return

  state.heardFromLeader = false
  // Every timeout decrements this count. The first timeout starts the election and is not a retry, so one is added.
  state.earlyRetriesLeft = earlyRetries + 1

  // The remaining voters take turns in the order of their IDs, so that they do not split the vote.
  const voters = membershipOf(state).voters.filter((id) => id !== state.leader)
  const rank = voters.filter((id) => id < env.self).length
  env.setTimer('election', ...firstElectionDelay(options, rank, longestRoundTrip(env, voters)))
}

// Following

/** Becomes a follower in `term`, which may be the current one. Pass undefined as `leader` if it is not known. */
export function becomeFollower(raft: RaftContext, term: Term, leader: NodeId | undefined): void {
  const { state } = raft
  assert(term >= state.currentTerm, 'currentTerm never decreases (Figure 2)')

  const wasLeader = state.role === 'leader'
  if (term > state.currentTerm) record(raft, { type: 'hardState', currentTerm: term, votedFor: undefined })
  else if (state.role === 'follower' && state.leader === leader) return

  state.role = 'follower'
  state.leader = leader
  state.votes = {}
  // `verified` says how far this log matches the leader's. With a new leader, only committed entries are sure to match.
  state.verified = state.commitIndex
  if (leader === undefined) state.heardFromLeader = false

  if (wasLeader) endLeadership(raft)
}

/** Stops everything that only a leader does. */
function endLeadership(raft: RaftContext): void {
  const { state, env } = raft
  env.clearTimer('heartbeat')
  env.clearTimer('transfer')
  state.progress = {}
  state.transfer = undefined
  state.uncommittedBytes = 0
  dropReads(raft)
  awaitElection(raft)
}

/** Called when the leader of the current term, or of a later one, has sent a request. */
export function recognizeLeader(raft: RaftContext, term: Term, leader: NodeId): void {
  const { state, env, options } = raft
  if (term > state.currentTerm || state.role !== 'follower') {
    assert(term > state.currentTerm || state.role !== 'leader', 'election safety: at most one leader a term (§5.2)')
    becomeFollower(raft, term, leader)
  }

  assert(state.leader === undefined || state.leader === leader, 'election safety: at most one leader a term (§5.2)')
  state.leader = leader
  state.earlyRetriesLeft = undefined
  state.heardFromLeader = true
  awaitElection(raft)
  // For this long, the member ignores other candidates. The timer `lease` ends that, by clearing `heardFromLeader`.
  env.setTimer('lease', options.electionTimeoutMin, options.electionTimeoutMin)
}

// Campaigning

/**
 * Called when the election timer fires. A leader uses this timer for CheckQuorum. Any other member starts an election
 * from its first step, even a candidate. With Pre-Vote, a partitioned candidate therefore does not keep raising its
 * term.
 */
export function onElectionTimeout(raft: RaftContext): void {
  const { state, env, options } = raft
  if (state.role === 'leader') return checkQuorum(raft)
  if (env.isSyncSlow?.() === true) return postponeElection(raft)

  if (state.earlyRetriesLeft !== undefined && state.earlyRetriesLeft > 0) state.earlyRetriesLeft--
  awaitElection(raft)

  // A member that may not campaign only forgets the silent leader. That is the case if it is ineligible to lead, for
  // example because its disk is full.
  if (state.ineligible === true) return becomeFollower(raft, state.currentTerm, undefined)
  // `mustNotCampaign` holds while the member waits for a recovery election, or is under repair and may not start one.
  // `mayCampaign` asks a different question: whether it is a voter, or its removal is not committed yet.
  if (mustNotCampaign(state) || !mayCampaign(state, env.self)) return becomeFollower(raft, state.currentTerm, undefined)

  // A recovery election always begins with a pre-vote, even if the option is off.
  if (options.preVote || state.recovery === 'due') startPreVote(raft)
  else campaign(raft, false)
}

/**
 * Postpones the election while this member's disk is slow. Vote requests wait for the disk. If all disks recover at the
 * same moment, the requests of all members would leave together and split the vote.
 */
function postponeElection(raft: RaftContext): void {
  const { state } = raft
  // A candidate's requests may not even have left yet, so it keeps waiting for the votes.
  if (state.role === 'candidate') return awaitVotes(raft)

  becomeFollower(raft, state.currentTerm, undefined)
  awaitElection(raft)
}

/** Asks which members would vote for this one in the next term, without entering that term (Ongaro §9.6). */
function startPreVote(raft: RaftContext): void {
  const { state } = raft
  state.role = 'preCandidate'
  state.leader = undefined
  state.heardFromLeader = false
  state.votes = {}
  requestVotes(raft, { term: nextTerm(state), preVote: true, transfer: false })
}

/**
 * Begins an election (§5.2). The new term and the member's vote for itself are durable before any member, itself
 * included, learns of them. `transfer` is true if the leader has asked this member to take over. The voters then
 * consider it even though they still hear from that leader.
 */
export function campaign(raft: RaftContext, transfer: boolean): void {
  const { state, env } = raft
  assert(state.role !== 'leader', 'a leader does not campaign (§5.2)')
  assert(!isRepairing(raft) || state.recovery === 'due', 'a member with a gap in its log must not start an election')

  record(raft, { type: 'hardState', currentTerm: nextTerm(state), votedFor: env.self })
  state.role = 'candidate'
  state.leader = undefined
  state.heardFromLeader = false
  state.votes = {}
  state.verified = state.commitIndex

  awaitVotes(raft)
  requestVotes(raft, { term: state.currentTerm, preVote: false, transfer })
}

function requestVotes(raft: RaftContext, request: Pick<RequestVote, 'term' | 'preVote' | 'transfer'>): void {
  const { state, env } = raft
  const { index: lastLogIndex, term: lastLogTerm } = lastPosition(state)
  const { voters, outgoing } = membershipOf(state)
  for (const voter of new Set([...voters, ...outgoing])) {
    // This member's own vote is a message too, so that it counts only once it is durable.
    if (voter === env.self)
      env.send(voter, { type: 'vote', term: request.term, granted: true, preVote: request.preVote })
    else env.send(voter, { type: 'requestVote', ...request, lastLogIndex, lastLogTerm })
  }
}

// Voting

/** RequestVote RPC, receiver (Figure 2). */
export function onRequestVote(raft: RaftContext, message: RequestVote, from: NodeId): void {
  const { state, env } = raft
  // A candidate must not disturb a live leader, unless that leader is handing over to it.
  if (message.term > state.currentTerm && !message.transfer && hasLiveLeader(raft)) return

  // `mayVoteIn` requires an intact journal for an ordinary election, and the operator's consent for a recovery.
  const electable = isUpToDate(raft, message) && mayVoteIn(state, message.term) && !isRemoved(state, message, from)
  if (message.preVote) {
    const granted = message.term > state.currentTerm && electable
    // A refusal tells the sender our term. Otherwise a lagging sender would ask for an old term forever (etcd#8243).
    env.send(from, { type: 'vote', term: granted ? message.term : state.currentTerm, granted, preVote: true })
    return
  }

  if (message.term > state.currentTerm) becomeFollower(raft, message.term, undefined)

  const isVoteFree = state.votedFor === undefined || state.votedFor === from
  const granted = message.term === state.currentTerm && isVoteFree && electable
  if (granted) {
    // If this member is holding a pre-vote of its own, it gives that up. For a follower, this call changes nothing.
    becomeFollower(raft, state.currentTerm, state.leader)
    assert(state.votedFor !== env.self, 'a candidate and a leader have voted for themselves (§5.2)')
    if (state.votedFor === undefined) {
      record(raft, { type: 'hardState', currentTerm: state.currentTerm, votedFor: from })
    }
    // A member under repair acknowledges no entries while it may have forgotten a later term. This vote ends that wait:
    // such a member votes only in a recovery election, whose term is later than any forgotten one.
    if (isRepairing(raft)) state.votedInRecovery = true
    awaitVotes(raft)
  }

  env.send(from, { type: 'vote', term: state.currentTerm, granted, preVote: false })
}

/**
 * Whether this member leads, or has heard from the leader within the minimum election timeout (Ongaro §4.2.3). Without
 * CheckQuorum it is always false, or a leader that can send but not receive would never be replaced.
 */
function hasLiveLeader(raft: RaftContext): boolean {
  const { state, options } = raft
  return options.checkQuorum && (state.role === 'leader' || (state.leader !== undefined && state.heardFromLeader))
}

/**
 * Whether the candidate's log is at least as up to date as ours: its last term is later, or it is the same and the log
 * is at least as long (§5.4.1).
 */
function isUpToDate(raft: RaftContext, { lastLogIndex, lastLogTerm }: RequestVote): boolean {
  const last = lastPosition(raft.state)
  return lastLogTerm > last.term || (lastLogTerm === last.term && lastLogIndex >= last.index)
}

// Counting the votes, and leading

/** Counts a vote or refusal in the current election. Responses from earlier elections are ignored. */
export function onVote(raft: RaftContext, message: Vote, from: NodeId): void {
  const { state } = raft
  if (!isForCurrentAttempt(raft, message)) return

  const isPreVote = state.role === 'preCandidate'
  state.votes[from] ??= message.granted
  const result = electionResult(state, isPreVote ? nextTerm(state) : state.currentTerm)
  if (result === 'lost') becomeFollower(raft, state.currentTerm, undefined)
  else if (result === 'won' && isPreVote) campaign(raft, false)
  else if (result === 'won') becomeLeader(raft)
}

/** Whether the response is to the election or pre-vote that this member is holding right now. */
function isForCurrentAttempt({ state }: RaftContext, { preVote, granted, term }: Vote): boolean {
  // A vote from an earlier term is stale. `>=` amounts to `===` here: a vote from a later term has already made this
  // member a follower in that term, before `onVote` was called.
  if (!preVote) return state.role === 'candidate' && term >= state.currentTerm
  if (state.role !== 'preCandidate') return false

  // A granted pre-vote carries the term that it was requested for. A refusal does not, so it always counts.
  return !granted || term === nextTerm(state)
}

/**
 * Takes over as the leader, and begins the term with a no-op entry. Committing that entry commits everything before it
 * (§5.4.2), and allows reads (Ongaro §6.4).
 */
function becomeLeader(raft: RaftContext): void {
  const { state, env, options } = raft
  assert(state.votedFor === env.self, 'election safety: a leader has voted for itself (§5.2)')
  if (isRecoveryTerm(state.currentTerm)) endRepairAsWinner(raft)
  assert(!isRepairing(raft), 'a member with a gap in its log must not become the leader')

  state.role = 'leader'
  state.leader = env.self
  state.earlyRetriesLeft = undefined
  state.votes = {}

  trackAllMembers(raft)
  // The index that the no-op will get.
  state.termStart = lastIndex(state) + 1
  state.uncommittedBytes = entriesFrom(state, state.commitIndex + 1, Infinity).bytes
  state.reads = []
  state.transfer = undefined

  env.clearTimer('lease')
  // From now on, the election timer drives `checkQuorum`.
  env.setTimer('election', options.electionTimeoutMin, options.electionTimeoutMin)
  beginHeartbeatRound(raft)

  // The very first entry of a log carries the initial membership, so that members that join later can learn it.
  const term = state.currentTerm
  const isLogEmpty = lastIndex(state) === 0
  appendAsLeader(raft, isLogEmpty ? { term, membership: membershipOf(state) } : { term })
}

/** Creates the leader's `progress` for every member, including those whose removal is not committed yet. */
function trackAllMembers(raft: RaftContext): void {
  const { state } = raft
  state.progress = {}
  for (const { membership } of openMemberships(state)) trackMembers(raft, membership)
}

/**
 * A leader that did not hear from a quorum within an election timeout steps down (Ongaro §6.2). A member's response
 * sets its `recentActive`. Each check moves that flag to `wasActive`, and so begins a new period.
 */
function checkQuorum(raft: RaftContext): void {
  const { state, env, options } = raft
  const active: Record<NodeId, boolean> = {}

  for (const [id, progress] of Object.entries(state.progress)) {
    active[id] = id === env.self || progress.recentActive
    progress.wasActive = progress.recentActive
    progress.recentActive = false

    // `removedPeer` is set for a member that has yet to learn of its removal. Once the removal is committed, the leader
    // keeps trying to tell it for only a few more timeouts.
    const { removedPeer } = progress
    if (removedPeer !== undefined && removedPeer.removedAt <= state.commitIndex) {
      removedPeer.timeoutsLeft--
      if (removedPeer.timeoutsLeft === 0) delete state.progress[id]
    }
  }

  if (options.checkQuorum && quorumVotes(state, active) !== 'won') {
    becomeFollower(raft, state.currentTerm, undefined)
  } else {
    env.setTimer('election', options.electionTimeoutMin, options.electionTimeoutMin)
  }
}
