import { awaitedPeers, isOnlyVoter, mayHaveUnknownPeers, type NodeId } from '../../core/index.ts'
import { lastIndex, lastPosition, openMemberships, placedMembers, termAt } from './log.ts'
import type { AppendEntries, InstallSnapshot, PlacedMembers, Repair, TellTerm } from './messages.ts'
import { hardState, record, type RaftContext } from './raft-context.ts'
import { persistCommitIndex, recordedCommitIndex } from './recorded-commit.ts'
import { appendAsLeader } from './replication.ts'
import type { RaftState } from './state.ts'

// The repair of a Raft member that has lost journal records. Such a member may have forgotten a term, a vote, or
// entries that it had acknowledged. "Repair" in the README explains why the procedure below is safe.
//
// The member sends `askTerm` to its peers. Each responds with a _report_ (`tellTerm`) of its term, the length of its
// log, and the members that it knows. The repair has three steps, which `state.repair` tracks. The member skips the
// first two if its readable records already settle them.
//
//     Step                                                        Done when                Until then
//     1. Make sure that a forgotten vote or term cannot matter.   `repair.hardState`       no acknowledgements
//     2. Learn how far the lost log can have reached (`through`). `repair.bounded`         no reports to others
//     3. Get the entries up to there from the leader.             `repair` is undefined    no votes
//
// For example, c has lost entries 8 and 9. Its peers a and b report logs of 9 and 10 entries, which completes steps 1
// and 2 with `through` = 10. Once c has received the entries up to 10 from the leader, it may vote again.
//
// The _hard state_ is the term and the vote. `repair.hardState` is only a flag, while the function `hardState` returns
// those two values for a journal record. `record` writes such a record, and also applies it to `state`.

/** Whether the member may have acknowledged entries that it no longer has. It neither votes nor starts elections. */
export function isRepairing(raft: RaftContext): boolean {
  return raft.state.repair !== undefined
}

/**
 * Whether the member may acknowledge a leader's entries. Before step 1 is done it may not, because it might have
 * promised its vote in a later term and forgotten.
 *
 * There is one exception. If most members have lost records, there is no leader to repair them. The operator can then
 * allow a _recovery election_ (recovery.ts), in which members under repair take part. The term of such an election is
 * later than any forgotten one, so a member that has voted in it may acknowledge entries.
 */
export function mayAcknowledge({ state }: RaftContext): boolean {
  const hasUnknownTerm = state.repair?.hardState === false
  return !hasUnknownTerm || state.votedInRecovery === true
}

/** Whether the first two steps are done. */
function isLossKnown({ hardState: knowsTerm, bounded }: Repair): boolean {
  return knowsTerm && bounded
}

/** Says what the repair is waiting for, or returns undefined if there is none. */
export function repairWaitsFor({ repair, leader }: RaftState): string | undefined {
  if (repair === undefined) return undefined

  if (!repair.hardState) {
    const newEntry = 'a new entry that the other voters commit without this member'
    return repair.awaiting.length === 0 ? newEntry : `a response from ${repair.awaiting.join(', ')}, or ${newEntry}`
  }
  if (leader === undefined) return 'a leader, which the other voters must elect'
  if (!repair.bounded) return `a response from the leader, ${leader}`
  return `the entries up to index ${repair.through} from the leader, ${leader}`
}

// Asking

/**
 * Called at startup, once the journal is read. If records were lost, this starts step 1.
 *
 * It first writes a note of the loss to the journal (`noted`). Without the note, a later startup could find intact
 * records at the end of the journal, and wrongly conclude that nothing is missing.
 */
export function beginRepair(raft: RaftContext): void {
  const { state, env } = raft
  if (state.repair === undefined) return

  const known = knownMembers(state)
  // The peers whose reports step 1 needs. The empty object stands for the reports so far.
  const awaiting = state.repair.hardState ? [] : awaitedPeers(env.self, known, {})
  // The last term in which a forgotten vote or acknowledgement can have counted. An earlier startup may have set it.
  const term = state.repair.term ?? state.currentTerm
  // `told` lists the peers that have reported. `committed` is unused, but part of the format on disk.
  const repair = { ...state.repair, term, noted: true, awaiting, told: [], known, committed: 0 }
  record(raft, { type: 'repairing', ...hardState(state), repair })

  askTerms(raft)
}

/**
 * The members of the cluster according to each membership in the log, with that membership's index. If this member was
 * added later and has lost its whole log, the log names nobody. The members then come from the readable records after
 * the gap (`repair.known`).
 */
function knownMembers({ memberships, repair }: RaftState): readonly PlacedMembers[] {
  const inLog = placedMembers(memberships)
  const namesMembers = inLog.some(({ members }) => members.length > 0)
  return namesMembers ? inLog : (repair?.known ?? inLog)
}

/** Asks the peers for their reports. The `repair` timer repeats this until step 1 is done. */
export function askTerms({ state, env, options }: RaftContext): void {
  if (state.repair?.hardState !== false) return

  // Also ask the peers that have already reported. A new report may show that a silent peer has been removed.
  const { awaiting, told } = state.repair
  for (const peer of [...awaiting, ...told]) env.send(peer, { type: 'askTerm' })
  env.setTimer('repair', options.electionTimeoutMin, options.electionTimeoutMin)
}

// Responding

/**
 * Whether this member may have led in its term, and no longer does. It must then leave that term before it reports.
 *
 * A leader sends entries before they are on its own disk, so after a crash its log may be shorter than it was. Together
 * with a delayed heartbeat from before the crash, its report would pass for a leader's (`learnLossFromLeader`).
 */
export function mayBeFormerLeader({ state, env }: RaftContext): boolean {
  const isStillInRace = state.role === 'leader' || state.role === 'candidate'
  return state.votedFor === env.self && state.leader === undefined && !isStillInRace && willReport(state)
}

function willReport({ repair }: RaftState): boolean {
  return repair === undefined || isLossKnown(repair)
}

/** Sends a report, unless this member does not know its own latest term or log length, and might understate them. */
export function onAskTerm(raft: RaftContext, from: NodeId): void {
  const { state, env } = raft
  if (!willReport(state)) return
  // An only voter may have committed anything without us, so our report would understate what it has lost.
  if (isOnlyVoter(from, state.memberships.at(-1)?.membership)) return

  // The report lists the _open_ memberships: the latest committed one and all later ones. It is also a promise. If a
  // former member d is in none of them, the asker does not wait for d's report, and relies on us never to vote for d.
  //
  // To keep that promise after a restart, our journal must say that d's removal is committed. We write that record only
  // if it is missing, so that a member with a full disk can usually still respond.
  const memberships = placedMembers(openMemberships(state))
  const committedMembershipIndex = memberships[0]?.index ?? 0
  if (committedMembershipIndex > recordedCommitIndex(state)) persistCommitIndex(raft)

  // If this member is under repair too, its lost entries count towards the length.
  const logLength = Math.max(lastIndex(state), state.repair?.through ?? 0)
  env.send(from, { type: 'tellTerm', term: state.currentTerm, lastIndex: logLength, memberships })

  // The asking member may have to see a new entry committed (`learnLossFromLeader`). An idle cluster would never append
  // one, so append a no-op. On a slow disk, the commit would overtake the report, and make the member ask again at once.
  const isReportDelayed = env.isSyncSlow?.() === true
  if (isIdleLeader(state) && !isReportDelayed) appendAsLeader(raft, { term: state.currentTerm })
}

/**
 * Whether this member leads, has committed its whole log, and may append to it. It may not while it hands over its
 * leadership, or while it is ineligible to lead, which can mean that its disk is full.
 */
function isIdleLeader(state: RaftState): boolean {
  if (state.role !== 'leader' || state.transfer !== undefined || state.ineligible === true) return false
  return state.commitIndex === lastIndex(state)
}

// Learning what was lost

/**
 * Stores a report, and completes steps 1 and 2 once all peers have reported.
 *
 * A candidate persists its term before it requests votes. So a forgotten vote cannot be for a term later than the
 * highest reported one, which the caller has already adopted.
 */
export function onTellTerm(raft: RaftContext, message: TellTerm, from: NodeId): void {
  const { state, env } = raft
  const { repair } = state
  if (repair === undefined || isLossKnown(repair)) return

  const reports = withReport(state.reports ?? {}, message, from)
  state.reports = reports
  // With step 1 done, only the log's length is missing, and `learnLossFromLeader` takes it from the leader's report.
  if (repair.hardState) return

  const awaiting = awaitedPeers(env.self, repair.known, reports)
  state.repair = { ...repair, awaiting, told: Object.keys(reports).toSorted() }
  if (awaiting.length > 0 || mayHaveUnknownPeers(env.self, state.memberships.at(-1), reports)) return

  const longestLog = Math.max(...Object.values(reports).map((report) => report.lastIndex))
  recordExtentOfLoss(raft, state.repair, longestLog)
}

/**
 * Adds a report. If the peer has already reported in the same term, only its memberships are updated, and the log
 * length stays. `learnLossFromLeader` waits for the commit index to pass that length, which might never happen if each
 * report of a busy leader raised it.
 */
function withReport(reports: Record<NodeId, TellTerm>, report: TellTerm, from: NodeId): Record<NodeId, TellTerm> {
  const earlier = reports[from]
  if (earlier === undefined || earlier.term < report.term) return { ...reports, [from]: report }
  return { ...reports, [from]: { ...earlier, memberships: report.memberships } }
}

/**
 * Completes steps 1 and 2 with the leader's report alone, so that a silent peer cannot block the repair.
 *
 * The leader's log has every entry that this member can have helped to commit, so its length settles step 2.
 *
 * For step 1, the member waits until the leader commits an entry beyond that length. For example:
 *
 * 1. This member votes for a candidate, and then loses its records, including that vote.
 * 2. The leader reports a log of 20 entries. So entry 21 is created after the loss, and the candidate's request for
 *    votes describes a log without it.
 * 3. The leader commits entry 21. This member acknowledges nothing meanwhile, so a quorum of the other voters has it.
 * 4. That quorum refuses the candidate's request, so the forgotten vote can no longer decide an election.
 */
export function learnLossFromLeader(raft: RaftContext, message: AppendEntries | InstallSnapshot, from: NodeId): void {
  const { state, env } = raft
  const { repair } = state
  if (repair === undefined || isLossKnown(repair) || message.term < state.currentTerm) return

  const report = state.reports?.[from]
  if (report?.term !== message.term) {
    // There is no report from this leader's term yet. Ask for it. Ask the other silent peers again too, because the
    // first requests were lost if the connections were not open yet.
    for (const peer of new Set([from, ...repair.awaiting])) env.send(peer, { type: 'askTerm' })
    return
  }

  const committed = message.type === 'appendEntries' ? message.leaderCommit : message.snapshot.index
  if (repair.hardState || committed > report.lastIndex) recordExtentOfLoss(raft, repair, report.lastIndex)
}

/** Completes the first two steps, and writes their result to the journal. */
function recordExtentOfLoss(raft: RaftContext, repair: Repair, reportedIndex: number): void {
  const { state, env } = raft
  env.clearTimer('repair')

  const through = Math.max(repair.through, reportedIndex)
  // If step 1 ends only now, a forgotten vote may be from any term up to the current one.
  const term = repair.hardState ? repair.term : state.currentTerm
  const next = { ...repair, hardState: true, bounded: true, through, term }
  record(raft, { type: 'repairing', ...hardState(state), repair: next })
}

// Recovering the entries

/**
 * Ends the repair if the log again has every entry that this member may have helped to commit. `state.verified` is the
 * index up to which the log is known to match the current leader's.
 */
export function endRepairIfComplete(raft: RaftContext): void {
  const { state } = raft
  const { repair } = state
  if (repair === undefined || !mayAcknowledge(raft) || state.leader === undefined) return

  // The repair ends in one of two ways. The first is that the log reaches as far as the lost one did.
  const reachesEnd = repair.hardState && repair.bounded && state.verified >= repair.through

  // The second is that the log has an entry from a leader whose election did not depend on what this member has lost.
  // That entry comes after everything that was committed before. There are two kinds of such leaders:
  //
  // - One whose term is after `repair.term`, the last term in which a forgotten vote or acknowledgement can have
  //   counted.
  // - One that was elected in or after a recovery election, and so has every entry that is left.
  const isLaterTerm = state.votedInRecovery === true || state.currentTerm > (repair.term ?? Infinity)
  const hasLaterLeader = isLaterTerm && termAt(state, state.verified) === state.currentTerm
  if (!reachesEnd && !hasLaterLeader) return

  recordRepaired(raft)
}

/** The winner of a recovery election has the best log that is left, so no peer could repair it any further. */
export function endRepairAsWinner(raft: RaftContext): void {
  if (isRepairing(raft)) recordRepaired(raft)
}

function recordRepaired(raft: RaftContext): void {
  const { state } = raft
  // This term already has a leader. If we know of no vote in it, record one for that leader. We may have cast another
  // and forgotten, and must not be free to vote for a second candidate.
  const votedFor = state.votedFor ?? state.leader
  const { currentTerm, snapshot } = state
  record(raft, { type: 'repaired', currentTerm, votedFor, last: lastPosition(state), snapshot })
}
