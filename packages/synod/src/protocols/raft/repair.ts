import { awaitedPeers, type NodeId } from '../../core/index.ts'
import { lastIndex, lastPosition, openMemberships, placedMembers, termAt } from './log.ts'
import type { AppendEntries, InstallSnapshot, PlacedMembers, Repair, TellTerm } from './messages.ts'
import { hardState, record, type RaftContext } from './raft-context.ts'
import { persistCommitIndex, recordedCommitIndex } from './recorded-commit.ts'
import { appendAsLeader } from './replication.ts'
import type { RaftState } from './state.ts'

// The repair of a Raft member that has lost journal records, and so may have forgotten a term, a vote or entries that
// it had acknowledged. It sends `askTerm` to its peers. Each responds with a _report_ (`tellTerm`) of its term, the
// length of its log and its members. "Repair" in the README has the argument.
//
// `state.repair` tracks three steps. The member skips the first two if its readable records already settle them.
//
// 1. It makes sure that a forgotten vote or term cannot matter, and then sets the flag `repair.hardState`. Until then,
//    it acknowledges nothing.
// 2. It learns the highest index that the lost log can have reached. That index is `repair.through`, and the flag
//    `repair.bounded` says that it is final.
// 3. It gets those entries from the leader. Only then does it vote again.
//
// A _recovery election_ (recovery.ts) is the exception for a cluster in which most members have lost records.

/** Whether the member may have acknowledged entries that it no longer has. It neither votes nor starts elections. */
export function isRepairing(raft: RaftContext): boolean {
  return raft.state.repair !== undefined
}

/**
 * Returns false while the member does not know its latest term and vote, because an acknowledgement might break a
 * promise to a later leader. The term of a recovery election is beyond every forgotten one.
 */
export function mayAcknowledge({ state }: RaftContext): boolean {
  return state.repair?.hardState !== false || state.votedInRecovery === true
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

/** Called after the last record. Durably records the loss, so that later records are not trusted as complete. */
export function beginRepair(raft: RaftContext): void {
  const { state, env } = raft
  if (state.repair === undefined) return

  const known = knownMembers(state)
  const awaiting = state.repair.hardState ? [] : awaitedPeers(env.self, known, {})
  const term = state.repair.term ?? state.currentTerm
  // `noted` says that the loss is in the journal. `awaiting` and `told` are the peers that have not reported and that
  // have. `committed` is part of the record's format, but is not used.
  const repair = { ...state.repair, term, noted: true, awaiting, told: [], known, committed: 0 }
  record(raft, { type: 'repairing', ...hardState(state), repair })

  askTerms(raft)
}

/**
 * The members according to the log. The log names none if this member was added later and has lost all of it. In that
 * case, returns the members that the readable records after the loss name.
 */
function knownMembers({ memberships, repair }: RaftState): readonly PlacedMembers[] {
  const inLog = placedMembers(memberships)
  const namesMembers = inLog.some(({ members }) => members.length > 0)
  return namesMembers ? inLog : (repair?.known ?? inLog)
}

/** Asks the peers for their reports. The `repair` timer repeats this until step 1 is done. */
export function askTerms({ state, env, options }: RaftContext): void {
  if (state.repair?.hardState !== false) return

  // Peers that have already responded may report that a silent one has since been removed.
  const { awaiting, told } = state.repair
  for (const peer of [...awaiting, ...told]) env.send(peer, { type: 'askTerm' })
  env.setTimer('repair', options.electionTimeoutMin, options.electionTimeoutMin)
}

// Responding

/** A member that does not know its own latest term or log length does not respond, because its report could be low. */
export function onAskTerm(raft: RaftContext, from: NodeId): void {
  const { state, env } = raft
  if (state.repair !== undefined && !isLossKnown(state.repair)) return

  const memberships = placedMembers(openMemberships(state))
  // By omitting a removed member, the report promises not to vote for it. That must hold after a restart too. Nothing
  // is written otherwise, so that a member with a full disk can still respond.
  const lastChange = memberships[0]?.index ?? 0
  if (lastChange > recordedCommitIndex(state)) persistCommitIndex(raft)

  const through = Math.max(lastIndex(state), state.repair?.through ?? 0)
  env.send(from, { type: 'tellTerm', term: state.currentTerm, lastIndex: through, memberships })

  // The asking member may need to see a later entry committed, and an idle cluster would never append one.
  if (isIdleLeader(state)) appendAsLeader(raft, { term: state.currentTerm })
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
 * Stores a report, and completes steps 1 and 2 once all peers have reported. No peer can hold this member's vote for a
 * term above the one that it reports, because a candidate persists its term before requesting votes. This member has
 * already adopted the highest of the reported terms.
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
  if (awaiting.length > 0) return

  const longestLog = Math.max(...Object.values(reports).map((report) => report.lastIndex))
  recordLoss(raft, state.repair, longestLog)
}

/**
 * Adds a report, but keeps the log length that the peer first reported in that term. `learnLossFromLeader` waits for
 * the commit index to pass that length, which might never happen if each report of a busy leader raised it.
 */
function withReport(reports: Record<NodeId, TellTerm>, report: TellTerm, from: NodeId): Record<NodeId, TellTerm> {
  const earlier = reports[from]
  if (earlier === undefined || earlier.term < report.term) return { ...reports, [from]: report }
  return { ...reports, [from]: { ...earlier, memberships: report.memberships } }
}

/**
 * Completes steps 1 and 2 with the leader's report alone, so that a silent peer cannot block the repair.
 *
 * The leader's log has every entry that this member can have helped to commit. If the leader commits a later entry
 * while this member is silent, a quorum of the others has an entry from after the loss. A candidate with a forgotten
 * vote lacks that entry, and cannot win.
 */
export function learnLossFromLeader(raft: RaftContext, message: AppendEntries | InstallSnapshot, from: NodeId): void {
  const { state, env } = raft
  const { repair } = state
  if (repair === undefined || isLossKnown(repair) || message.term < state.currentTerm) return

  const report = state.reports?.[from]
  if (report?.term !== message.term) {
    // The first questions are lost if the connections were not open yet, so repeat the others too.
    for (const peer of new Set([from, ...repair.awaiting])) env.send(peer, { type: 'askTerm' })
    return
  }

  const committed = message.type === 'appendEntries' ? message.leaderCommit : message.snapshot.index
  if (repair.hardState || committed > report.lastIndex) recordLoss(raft, repair, report.lastIndex)
}

/** Completes the first two steps. */
function recordLoss(raft: RaftContext, repair: Repair, reportedIndex: number): void {
  const { state, env } = raft
  env.clearTimer('repair')

  const through = Math.max(repair.through, reportedIndex)
  const term = repair.hardState ? repair.term : state.currentTerm
  const next = { ...repair, hardState: true, bounded: true, through, term }
  record(raft, { type: 'repairing', ...hardState(state), repair: next })
}

// Recovering the entries

/**
 * Ends the repair once no acknowledged entry that may be committed is missing. The log matches the current leader's up
 * to `verified`, and is complete in two cases:
 *
 * - It reaches as far as the lost log did.
 * - It contains an entry from a leader that was elected without this member's vote, after everything that this member
 *   may have acknowledged. A leader that was elected in or after a recovery election has everything that is left.
 */
export function endRepair(raft: RaftContext): void {
  const { state } = raft
  const { repair } = state
  if (repair === undefined || !mayAcknowledge(raft) || state.leader === undefined) return

  const reachesEnd = repair.hardState && repair.bounded && state.verified >= repair.through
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
  // This term already has a leader. If we voted for another candidate, that one lost, and must not be elected now.
  const votedFor = state.votedFor ?? state.leader
  const { currentTerm, snapshot } = state
  record(raft, { type: 'repaired', currentTerm, votedFor, last: lastPosition(state), snapshot })
}
