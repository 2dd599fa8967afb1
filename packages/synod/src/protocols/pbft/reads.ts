import type { ReadId } from '../../core/index.ts'
import { mayVote } from './configuration.ts'
import type { AskCommitted, Sequence, TellCommitted } from './messages.ts'
import { sendTogether, sendAheadToOthers, type PbftContext } from './pbft-context.ts'
import { faultsOf, quorumOf, type Group } from './quorums.ts'
import { isLastExecuted } from './reconfiguration.ts'
import { decidedOf, type PbftState } from './state.ts'

// Linearizable reads that are not ordered. The paper's read-only optimization (§5.1) lets a faulty replica stall
// ordered requests (arXiv 2107.11144). Instead, the reader asks all replicas how far they have voted to commit, and
// serves the read once it has executed that far. Any write that was acknowledged before the read began is decided, so a
// quorum had already sent commits for it.

/** Starts a read: notes this replica's own response, and asks the others for theirs. Always returns true. */
export function read(pbft: PbftContext, id: ReadId): boolean {
  const { state, env } = pbft
  const { configuration } = state
  const answers = mayAnswer(pbft, configuration) ? { [env.self]: committedOf(state) } : {}
  state.reads.push({ id, answers, request: undefined })
  sendAheadToOthers(pbft, { type: 'askCommitted', id, configuration })
  return true
}

/**
 * A replica that has executed its configuration's last sequence number stops responding for that configuration. By the
 * time the next one decides anything, a quorum of the old voters has stopped, so no read in the old configuration can
 * miss that decision.
 */
function mayAnswer({ state, env }: PbftContext, configuration: number): boolean {
  return mayVote(state, env.self) && configuration === state.configuration && !isLastExecuted(state)
}

/** Tells a reader how far this replica has voted to commit. */
export function onAskCommitted(pbft: PbftContext, { id, configuration }: AskCommitted, from: string): void {
  const { state, env } = pbft
  if (!mayAnswer(pbft, configuration)) return

  // Flush delayed commits, which the reader needs in order to execute as far as this response says.
  sendTogether(pbft, from, [])
  env.sendAhead(from, { type: 'tellCommitted', id, sequence: committedOf(state) })
}

/** Stores a replica's response to one of our reads. Only its first response counts. */
export function onTellCommitted({ state }: PbftContext, { id, sequence }: TellCommitted, from: string): void {
  const pending = state.reads.find((candidate) => candidate.id === id)
  if (pending !== undefined) pending.answers[from] ??= sequence
}

/**
 * The highest sequence number that this replica's commit may have helped to decide. Once a view has started, all
 * decisions from earlier views are among the pre-prepares in its new-view message.
 */
export function committedOf(state: PbftState): Sequence {
  const { view, changing, newView, stable, slots } = state
  let last = Math.max(decidedOf(state), stable.sequence)
  if (changing === undefined) last = Math.max(last, newView?.prePrepares.at(-1)?.sequence ?? 0)

  // During a view change, a request that was prepared in any earlier view may have been decided.
  for (const [sequence, { prepared }] of Object.entries(slots))
    if (prepared !== undefined && (changing !== undefined || prepared.view === view))
      last = Math.max(last, Number(sequence))
  return last
}

/**
 * Returns a sequence number that covers everything decided before the read began, or undefined if there are too few
 * responses.
 *
 * A decided request has commits from a quorum, of which all but f are honest. With k responses missing, at least quorum
 * − f − k responses cover the request. Taking the response at that rank skips the highest ones, which faulty replicas
 * may have invented.
 */
export function readIndexOf(group: Group, answers: readonly Sequence[]): Sequence | undefined {
  const missing = group.replicas.length - answers.length
  const rank = quorumOf(group) - faultsOf(group) - missing
  return rank < 1 ? undefined : answers.toSorted((a, b) => b - a)[rank - 1]
}

/**
 * Completes the reads for which this replica has executed far enough. With few responses, the read index may be an
 * invented number. The read then waits for more responses, or for this replica's next request.
 */
export function answerReads({ state, env }: PbftContext): void {
  if (state.reads.length === 0) return

  const decided = decidedOf(state)
  // Keep the reads that must still wait, and complete the others.
  state.reads = state.reads.filter(({ id, answers }) => {
    const index = readIndexOf(state, Object.values(answers))
    if (index === undefined || index > decided) return true
    env.readable(id, index)
    return false
  })
}

/**
 * Called when our own request with the number `request` has been decided at `sequence`. Completes the reads that began
 * before that request was signed, because it is ordered after everything that they must see.
 */
export function answerReadsBefore({ state, env }: PbftContext, request: number, sequence: Sequence): void {
  const isBefore = (firstRequest: number | undefined): boolean => firstRequest !== undefined && firstRequest <= request
  const answered = state.reads.filter((pending) => isBefore(pending.request))
  if (answered.length === 0) return

  state.reads = state.reads.filter((pending) => !isBefore(pending.request))
  for (const { id } of answered) env.readable(id, sequence)
}

/** Asks again each replica that has not responded, in case the query or the response was lost. */
export function repeatReads({ state, env }: PbftContext): void {
  const { configuration } = state
  for (const { id, answers } of state.reads)
    for (const replica of state.replicas)
      if (answers[replica] === undefined) env.sendAhead(replica, { type: 'askCommitted', id, configuration })
}
