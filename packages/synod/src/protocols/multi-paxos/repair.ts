import type { NodeId } from '../../core/index.ts'
import { highest, isLower, isSame, skippedRounds, startOfRound } from './ballot.ts'
import { digestOf, hardState } from './durable.ts'
import type { Accept, Ballot, TellPromise } from './messages.ts'
import { record, type MultiPaxosContext } from './multi-paxos-context.ts'
import { promisedRecoveryRound } from './recovery.ts'
import type { MultiPaxosState } from './state.ts'

// The _repair_ of a member that has lost journal records, and so may have forgotten promises and accepted values. The
// member promises and accepts nothing until it has taken both of these steps. ../repair.md explains why they are safe.
//
// 1. It sends `askPromise` to the leader, which responds with a _report_ (`tellPromise`) of its ballot and its last
//    slot (repair-report.ts). The member waits until that ballot has decided a later slot.
// 2. It demands an election in a round beyond any promise that it can have forgotten (`state.demandedRound`), and waits
//    until it has decided a value of such a round.
//
// For example, the leader of round 7 reports slot 20, and then decides slot 21 without this member. The member demands
// round 1,007. The others elect a leader in round 1,008, whose first value ends the repair.
//
// If most members are under repair, there is no leader. The operator may then allow a _recovery election_, in which
// those members take part, and which needs the promise of every voter.
//
// `record` writes a record to the journal and applies it to the state, which is how `state.repair` changes. Every
// record includes the `hardState`: the promise and the decided slot.

/**
 * Whether the member may have forgotten promises and accepted values. It promises nothing, because a candidate must not
 * mistake a missing report for an empty slot.
 */
export function isRepairing({ state }: MultiPaxosContext): boolean {
  return state.repair !== undefined
}

/**
 * Whether the member may accept values. Under repair, it might break a forgotten promise by that. The exception is a
 * member that has promised in a recovery election since it started, because that round is beyond every forgotten one.
 */
export function mayAccept({ state }: MultiPaxosContext): boolean {
  return state.repair === undefined || promisedRecoveryRound(state) !== undefined
}

/** Says what the repair is waiting for, or returns undefined if there is none. */
export function repairWaitsFor(state: MultiPaxosState): string | undefined {
  const { repair, leader, reports, demandedRound, decided } = state
  if (repair === undefined) return undefined
  if (demandedRound !== undefined)
    return `a leader, which the other voters must elect in round ${demandedRound} or later`

  const reportedSlot = leader === undefined ? 0 : (reports?.[leader]?.lastIndex ?? 0)
  if (decided < reportedSlot) return `the entries up to index ${reportedSlot} from the leader, ${leader}`
  return 'a leader, which must commit a new entry with a quorum of the other voters'
}

/**
 * Called at startup. If records were lost, this writes a note of the loss to the journal. Without the note, a later
 * startup could find intact records at the end of the journal, and wrongly conclude that nothing is missing.
 */
export function beginRepair(paxos: MultiPaxosContext): void {
  const { state } = paxos
  if (state.repair !== undefined) record(paxos, { type: 'repairing', ...hardState(state), repair: state.repair })
}

/**
 * Keeps the sender's first report of each ballot. `awaitNewValue` waits for a decision beyond the reported slot, which
 * might never come if each report of a busy leader raised that slot.
 */
export function onTellPromise({ state }: MultiPaxosContext, report: TellPromise, from: NodeId): void {
  if (state.repair === undefined) return

  const earlier = state.reports?.[from]
  const isFirstOfBallot = earlier === undefined || isLower(earlier.promised, report.promised)
  if (isFirstOfBallot) state.reports = { ...state.reports, [from]: report }
}

/** Called for each heartbeat, while the member may not accept. Lost messages are thereby repeated without a timer. */
export function continueRepair(paxos: MultiPaxosContext, heartbeat: Accept, leader: NodeId): void {
  const { state, env } = paxos
  if (state.demandedRound === undefined) awaitNewValue(paxos, heartbeat, leader)

  // The demand is an ordinary refusal. The leader steps down, and canvasses for a later round at once.
  const { demandedRound } = state
  if (demandedRound !== undefined && heartbeat.ballot.round < demandedRound)
    env.send(leader, { type: 'refused', promised: startOfRound(demandedRound) })
}

/**
 * Step 1. Sets `demandedRound` once the leader has decided a value that it proposed after this member's loss.
 *
 * A quorum of the others has accepted that value, and so had promised nothing above the leader's ballot. No candidate
 * can be more than 200 rounds (twice `roundStepMax`) ahead of a quorum, so adding `skippedRounds` gives a round beyond
 * every forgotten promise.
 */
function awaitNewValue({ state, env }: MultiPaxosContext, { ballot, decided }: Accept, leader: NodeId): void {
  const report = state.reports?.[leader]
  const isBeyondReport = report !== undefined && isSame(report.promised, ballot) && decided > report.lastIndex
  // Ask even if there is a report already, because the question makes an idle leader propose the new value.
  if (!isBeyondReport) return env.send(leader, { type: 'askPromise' })

  // The leader may have reported as a candidate, and may only have learned the later slots, which earlier ballots had
  // chosen. A value of its own term comes after all those.
  const hasDecidedOwnValue = state.decidedTerm === ballot.round
  if (hasDecidedOwnValue) state.demandedRound = ballot.round + skippedRounds
}

/**
 * Step 2. Ends the repair once this member has decided a value that was first proposed in the demanded round or later
 * (`decidedTerm` is the highest such round). Its leader was elected by a quorum without this member. That quorum has
 * reported every value that this member had helped to choose, and refuses all earlier ballots.
 */
export function endRepairIfComplete(paxos: MultiPaxosContext): void {
  const { state } = paxos
  if (state.repair === undefined) return

  const hasLaterLeader = state.decidedTerm >= (state.demandedRound ?? Infinity)
  // Likewise, a leader that was elected in or after a recovery election has learned every value that is left.
  const hasRecovered = state.decidedTerm >= (promisedRecoveryRound(state) ?? Infinity)
  if (!hasLaterLeader && !hasRecovered) return

  // From now on, the promise must be at least as high as any forgotten one. It may still be lower than the new leader's
  // round, if the decisions arrived in a snapshot.
  recordRepaired(paxos, highest(state.promised, startOfRound(state.decidedTerm)))
}

/** A member under repair can only win a recovery election, in which every voter has reported all that it has left. */
export function endRepairAsWinner(paxos: MultiPaxosContext): void {
  if (isRepairing(paxos)) recordRepaired(paxos, paxos.state.promised)
}

/** The record's `digest` is a hash of the repaired log, by which a restart verifies that log. */
function recordRepaired(paxos: MultiPaxosContext, promised: Ballot): void {
  const { state } = paxos
  record(paxos, { type: 'repaired', ...hardState(state), promised, digest: digestOf(state) })
}
