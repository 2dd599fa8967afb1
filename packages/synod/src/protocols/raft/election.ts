import {
  assert,
  earlyRetries,
  electionDelay,
  electionSyncs,
  firstElectionDelay,
  isRecoveryTerm,
  longestRoundTrip,
  membersOf,
  type NodeId,
  type Term,
} from '../../core/index.ts'
import { entriesFrom, lastIndex, lastPosition, mayCampaign, membershipOf, openMemberships, quorumVotes } from './log.ts'
import type { PlacedMembership, RequestVote, Vote } from './messages.ts'
import { dropReads } from './reads.ts'
import { electionResult, mayVoteIn, mustNotCampaign, nextTerm } from './recovery.ts'
import { endRepairAsWinner, isRepairing } from './repair.ts'
import { appendAsLeader, beginHeartbeatRound, trackMembers } from './replication.ts'
import { record, type RaftContext } from './raft-context.ts'

// Leader election (§5.2), with Pre-Vote and CheckQuorum (Ongaro §9.6, §6.2). `Raft` calls these rules when the election
// timer fires, and for vote requests and votes.
//
//   follower --timeout--> preCandidate --quorum of pre-votes--> candidate --quorum of votes--> leader
// A _pre-vote_ asks who would vote for this member, without raising any term. With _CheckQuorum_, a leader steps down
// if it no longer hears from a quorum. In return, members that have recently heard from it ignore other candidates.
//
//
// Any role becomes a follower again when it sees a later term. The rules for members that have lost records, and for
// the recovery election after most have, are in repair.ts and recovery.ts.

/**
 * Sets a random election timeout, so that split votes are rare and resolved quickly (§5.2). By default it is between
 * `electionTimeoutMin` and twice that. After `suspectLeader`, the next `earlyRetriesLeft` timeouts are shorter.
 */
export function awaitElection(raft: RaftContext): void {
  const { earlyRetriesLeft } = raft.state
  const roundTrip = earlyRetriesLeft === undefined ? 0 : longestRoundTrip(raft.env, membershipOf(raft.state).voters)
  const [min, max] = electionDelay(raft.options, earlyRetriesLeft, roundTrip)
  raft.env.setTimer('election', min, max)
}

/** Not in the paper: an election that is in progress also gets the time that slow disks need for the votes. */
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
  // One more, because the first attempt also decrements the count.
  state.earlyRetriesLeft = earlyRetries + 1

  // The remaining voters take turns in the order of their IDs, so that they do not split the vote.
  const voters = membershipOf(state).voters.filter((id) => id !== state.leader)
  const rank = voters.filter((id) => id < env.self).length
  env.setTimer('election', ...firstElectionDelay(options, rank, longestRoundTrip(env, voters)))
}

/**
 * Follows `leader` in `term`. `leader` is undefined if it is not known yet. A leader also steps down through this
 * function, and knows its successor only if that successor deposed it (`recognizeLeader`).
 */
export function becomeFollower(raft: RaftContext, term: Term, leader: NodeId | undefined): void {
  const { state, env } = raft
  assert(term >= state.currentTerm, 'currentTerm never decreases (Figure 2)')

  const wasLeader = state.role === 'leader'
  if (term > state.currentTerm) record(raft, { type: 'hardState', currentTerm: term, votedFor: undefined })
  else if (!wasLeader && state.role === 'follower' && state.leader === leader) return

  state.role = 'follower'
  state.leader = leader
  state.votes = {}
  state.verified = state.commitIndex
  if (leader === undefined) state.heardFromLeader = false

  if (!wasLeader) return
  env.clearTimer('heartbeat')
  env.clearTimer('transfer')
  state.progress = {}
  state.transfer = undefined
  state.uncommittedBytes = 0
  dropReads(raft)
  awaitElection(raft)
}

/** The leader of the current term, or of a later one, has sent entries or a snapshot. */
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
  // When this timer fires, `heardFromLeader` is cleared, and this member considers other candidates again.
  env.setTimer('lease', options.electionTimeoutMin, options.electionTimeoutMin)
}

/**
 * On a leader, runs CheckQuorum. On any other member, restarts the election from its first step. With Pre-Vote, a
 * partitioned candidate therefore does not keep increasing its term.
 */
export function onElectionTimeout(raft: RaftContext): void {
  const { state, env, options } = raft
  if (state.role === 'leader') return checkQuorum(raft)
  if (env.isSyncSlow?.() === true) return awaitDisk(raft)

  if (state.earlyRetriesLeft !== undefined && state.earlyRetriesLeft > 0) state.earlyRetriesLeft--
  awaitElection(raft)

  // An ineligible member must not lead, for example because its disk is full.
  if (state.ineligible === true) return becomeFollower(raft, state.currentTerm, undefined)
  if (mustNotCampaign(state) || !mayCampaign(state, env.self)) return becomeFollower(raft, state.currentTerm, undefined)

  // A recovery election always begins with a pre-vote, even if the option is off.
  if (options.preVote || state.recovery === 'due') startPreVote(raft)
  else campaign(raft, false)
}

/**
 * Postpones the election while this member's disk is slow. Its vote requests would wait for the disk, and those of all
 * members could then leave together and split the vote. A candidate's earlier requests may not even have left yet.
 */
function awaitDisk(raft: RaftContext): void {
  const { state } = raft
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
    if (voter === env.self)
      env.send(voter, { type: 'vote', term: request.term, granted: true, preVote: request.preVote })
    else env.send(voter, { type: 'requestVote', ...request, lastLogIndex, lastLogTerm })
  }
}

/** RequestVote RPC, receiver (Figure 2). */
export function onRequestVote(raft: RaftContext, message: RequestVote, from: NodeId): void {
  const { state, env } = raft
  // A candidate must not disturb a live leader, unless that leader is handing over to it.
  if (message.term > state.currentTerm && !message.transfer && hasLiveLeader(raft)) return

  const electable = isUpToDate(raft, message) && mayVoteIn(state, message.term) && !isRemoved(raft, message, from)
  if (message.preVote) {
    const granted = message.term > state.currentTerm && electable
    // A refusal carries our term. Otherwise a lagging pre-candidate would request an old term forever (etcd#8243).
    env.send(from, { type: 'vote', term: granted ? message.term : state.currentTerm, granted, preVote: true })
    return
  }

  if (message.term > state.currentTerm) becomeFollower(raft, message.term, undefined)

  const isVoteFree = state.votedFor === undefined || state.votedFor === from
  const granted = message.term === state.currentTerm && isVoteFree && electable
  if (granted) {
    // Voting for another candidate ends our own pre-vote.
    becomeFollower(raft, state.currentTerm, state.leader)
    assert(state.votedFor !== env.self, 'a candidate and a leader have voted for themselves (§5.2)')
    if (state.votedFor === undefined) {
      record(raft, { type: 'hardState', currentTerm: state.currentTerm, votedFor: from })
    }
    if (isRepairing(raft)) state.votedInRecovery = true
    awaitVotes(raft)
  }

  env.send(from, { type: 'vote', term: state.currentTerm, granted, preVote: false })
}

/**
 * Candidates are ignored for one minimum election timeout after hearing from a leader (Ongaro §4.2.3). This requires
 * CheckQuorum, or a leader that can send but not receive would never be replaced.
 */
function hasLiveLeader(raft: RaftContext): boolean {
  const { state, options } = raft
  return options.checkQuorum && (state.role === 'leader' || (state.leader !== undefined && state.heardFromLeader))
}

/** The log with the later last term is more up to date; with equal terms the longer one (§5.4.1). */
function isUpToDate(raft: RaftContext, { lastLogIndex, lastLogTerm }: RequestVote): boolean {
  const last = lastPosition(raft.state)
  return lastLogTerm > last.term || (lastLogTerm === last.term && lastLogIndex >= last.index)
}

/**
 * Whether this member knows that the candidate's removal is committed. It might still win with a vote that another
 * member has forgotten, and a repair does not wait for removed members (README, "Repair").
 */
function isRemoved({ state }: RaftContext, { lastLogIndex, lastLogTerm }: RequestVote, candidate: NodeId): boolean {
  const namesCandidate = ({ membership }: PlacedMembership): boolean => membersOf(membership).includes(candidate)
  // The open memberships are the latest committed one and all later ones. `state.memberships` also has older ones.
  if (openMemberships(state).some(namesCandidate)) return false
  if (state.memberships.some(namesCandidate)) return true

  // The removal may be compacted. An unknown candidate may also be a new member, but then it has entries that we lack.
  const last = lastPosition(state)
  return lastLogIndex > 0 && lastLogIndex === last.index && lastLogTerm === last.term
}

/** Counts a vote or refusal in the current election. Responses from earlier elections are ignored. */
export function onVote(raft: RaftContext, message: Vote, from: NodeId): void {
  const { state } = raft
  const isPreVote = message.preVote && state.role === 'preCandidate'
  // Ignore a response to an earlier attempt. A granted pre-vote names the term that it was requested for.
  if (message.preVote) {
    if (!isPreVote || (message.granted && message.term !== nextTerm(state))) return
  } else if (message.term < state.currentTerm || state.role !== 'candidate') return

  state.votes[from] ??= message.granted
  const result = electionResult(state, isPreVote ? nextTerm(state) : state.currentTerm)
  if (result === 'lost') becomeFollower(raft, state.currentTerm, undefined)
  else if (result === 'won' && isPreVote) campaign(raft, false)
  else if (result === 'won') becomeLeader(raft)
}

/**
 * The term begins with a no-op: committing it commits everything before it (§5.4.2), and allows reads (Ongaro §6.4).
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
  state.termStart = lastIndex(state) + 1
  state.uncommittedBytes = entriesFrom(state, state.commitIndex + 1, Infinity).bytes
  state.reads = []
  state.transfer = undefined

  env.clearTimer('lease')
  env.setTimer('election', options.electionTimeoutMin, options.electionTimeoutMin)
  beginHeartbeatRound(raft)

  // The first entry carries the initial membership, which members that join with an empty disk must learn.
  const term = state.currentTerm
  const isLogEmpty = lastIndex(state) === 0
  appendAsLeader(raft, isLogEmpty ? { term, membership: membershipOf(state) } : { term })
}

/** Tracks all members, including those that an uncommitted change removes, which may not know of it yet. */
function trackAllMembers(raft: RaftContext): void {
  const { state } = raft
  state.progress = {}
  for (const { membership } of openMemberships(state)) trackMembers(raft, membership)
}

/** A leader that did not hear from a quorum within an election timeout steps down (Ongaro §6.2). */
function checkQuorum(raft: RaftContext): void {
  const { state, env, options } = raft
  const active: Record<NodeId, boolean> = {}

  for (const [id, progress] of Object.entries(state.progress)) {
    active[id] = id === env.self || progress.recentActive
    progress.wasActive = progress.recentActive
    progress.recentActive = false

    // Give up on a removed member that has not responded for several timeouts since its removal was committed.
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
