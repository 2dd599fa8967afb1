import type { NodeId } from '../../core/index.ts'
import { lastPosition, termAt } from './log.ts'
import type { AppendEntries, Repair, TellTerm } from './messages.ts'
import { hardState, record, type RaftContext } from './raft-context.ts'
import type { RaftState } from './state.ts'

// The repair of a Raft member that has lost journal records. Such a member may have forgotten a term, a vote, or
// entries that it had acknowledged. ../repair.md explains why the procedure below is safe.
//
// The member sends `askTerm` to the leader, which responds with a _report_ (`tellTerm`) of its term and the length of
// its log (repair-report.ts). The repair has three steps, which `state.repair` tracks. The member skips the first two
// if its readable records already settle them.
//
//     Step                                                        Done when                Until then
//     1. Make sure that a forgotten vote or term cannot matter.   `repair.hardState`       no acknowledgements
//     2. Learn how far the lost log can have reached (`through`). `repair.bounded`         no votes
//     3. Get the entries up to there from the leader.             `repair` is undefined    no votes
//
// For example, c has lost entries 8 and 9. The leader reports a log of 10 entries, and then commits entry 11 without c.
// That completes steps 1 and 2 with `through` = 10. Once c has received the entries up to 10, it may vote again.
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

  if (!repair.hardState) return 'a leader, which must commit a new entry with a quorum of the other voters'
  if (leader === undefined) return 'a leader, which the other voters must elect'
  if (!repair.bounded) return `a response from the leader, ${leader}`
  return `the entries up to index ${repair.through} from the leader, ${leader}`
}

// Learning what was lost

/**
 * Called at startup, once the journal is read. If records were lost, this writes a note of the loss to the journal
 * (`noted`). Without the note, a later startup could find intact records at the end of the journal, and wrongly
 * conclude that nothing is missing.
 */
export function beginRepair(raft: RaftContext): void {
  const { state } = raft
  if (state.repair === undefined) return

  // The last term in which a forgotten vote or acknowledgement can have counted. An earlier startup may have set it.
  const term = state.repair.term ?? state.currentTerm
  const repair = { ...state.repair, term, noted: true }
  record(raft, { type: 'repairing', ...hardState(state), repair })
}

/**
 * Keeps the sender's first report of each term. `learnLossFromLeader` waits for the commit index to pass the reported
 * length, which might never happen if each report of a busy leader raised it.
 */
export function onTellTerm({ state }: RaftContext, report: TellTerm, from: NodeId): void {
  if (state.repair === undefined || isLossKnown(state.repair)) return

  const earlier = state.reports?.[from]
  if (earlier === undefined || earlier.term < report.term) state.reports = { ...state.reports, [from]: report }
}

/**
 * Called for each append or heartbeat. Completes steps 1 and 2 if it can, and otherwise asks the leader for a report.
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
export function learnLossFromLeader(raft: RaftContext, { term, leaderCommit }: AppendEntries, leader: NodeId): void {
  const { state, env } = raft
  const { repair } = state
  if (repair === undefined || isLossKnown(repair) || term < state.currentTerm) return

  const report = state.reports?.[leader]
  const isEnough = report?.term === term && (repair.hardState || leaderCommit > report.lastIndex)
  if (isEnough) return recordExtentOfLoss(raft, repair, report.lastIndex)

  // Ask even if there is a report already, because the question makes an idle leader append the new entry.
  env.send(leader, { type: 'askTerm' })
}

/** Completes the first two steps, and writes their result to the journal. */
function recordExtentOfLoss(raft: RaftContext, repair: Repair, reportedIndex: number): void {
  const { state } = raft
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
