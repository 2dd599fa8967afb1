import type { ReadId } from '../../core/index.ts'
import { mayVote } from './configuration.ts'
import type { AskCommitted, Sequence, TellCommitted } from './messages.ts'
import { sendTogether, tellOthers, type PbftContext } from './pbft-context.ts'
import { faultsOf, quorumOf, type Group } from './quorums.ts'
import { isLastExecuted } from './reconfiguration.ts'
import { decidedOf, type PbftState } from './state.ts'

// Linearizable reads without a request of their own. The paper's read-only requests (§5.1) let a liar stop ordered ones
// (arXiv 2107.11144). Here a replica asks all others how far they have voted to commit, and answers the read once it has
// executed that much itself. Whatever was acknowledged before the read began is decided, so a quorum had committed it.

export function read(pbft: PbftContext, id: ReadId): boolean {
  const { state, env } = pbft
  const { configuration } = state
  const answers = mayAnswer(pbft, configuration) ? { [env.self]: committedOf(state) } : {}
  state.reads.push({ id, answers, request: undefined })
  tellOthers(pbft, { type: 'askCommitted', id, configuration })
  return true
}

/**
 * A replica that has executed the last number of its configuration is silent until the next one begins. So once that one
 * decides anything, a quorum of the old voters does not answer in the old one, and no read there misses it.
 */
function mayAnswer({ state, env }: PbftContext, configuration: number): boolean {
  return mayVote(state, env.self) && configuration === state.configuration && !isLastExecuted(state)
}

export function onAskCommitted(pbft: PbftContext, { id, configuration }: AskCommitted, from: string): void {
  const { state, env } = pbft
  if (!mayAnswer(pbft, configuration)) return
  // The sender needs them to execute as much as this answer tells.
  sendTogether(pbft, from, [])
  env.sendAhead(from, { type: 'tellCommitted', id, sequence: committedOf(state) })
}

export function onTellCommitted({ state }: PbftContext, { id, sequence }: TellCommitted, from: string): void {
  const pending = state.reads.find((one) => one.id === id)
  if (pending !== undefined) pending.answers[from] ??= sequence
}

/**
 * No request above this number is decided with this replica's commit. In a view that has begun, what was decided in
 * earlier ones is among the proposals with which it began.
 */
export function committedOf(state: PbftState): Sequence {
  const { view, changing, newView, stable, slots } = state
  let last = Math.max(decidedOf(state), stable.sequence)
  if (changing === undefined) last = Math.max(last, newView?.prePrepares.at(-1)?.sequence ?? 0)
  for (const [sequence, { prepared }] of Object.entries(slots))
    if (prepared !== undefined && (changing !== undefined || prepared.view === view))
      last = Math.max(last, Number(sequence))
  return last
}

/**
 * At least this much was decided when the read began; undefined: too few have answered. Of a quorum that has committed a
 * request, all but f are honest, and each of these has answered unless its answer is missing. So after the highest
 * answers that liars may have invented comes one that covers the request.
 */
export function readIndexOf(group: Group, answers: readonly Sequence[]): Sequence | undefined {
  const missing = group.replicas.length - answers.length
  const rank = quorumOf(group) - faultsOf(group) - missing
  return rank < 1 ? undefined : answers.toSorted((a, b) => b - a)[rank - 1]
}

/**
 * Answers the reads for which this replica has executed enough. Too few answers may include an invented number; then
 * the read waits for more of them, or for an own request.
 */
export function answerReads({ state, env }: PbftContext): void {
  if (state.reads.length === 0) return
  const decided = decidedOf(state)
  state.reads = state.reads.filter(({ id, answers }) => {
    const index = readIndexOf(state, Object.values(answers))
    if (index === undefined || index > decided) return true
    env.readable(id, index)
    return false
  })
}

/** An own request that was signed after a read began is executed after everything that the read must see. */
export function answerReadsBefore({ state, env }: PbftContext, request: number, sequence: Sequence): void {
  const isBefore = (own: number | undefined): boolean => own !== undefined && own <= request
  const answered = state.reads.filter((pending) => isBefore(pending.request))
  if (answered.length === 0) return
  state.reads = state.reads.filter((pending) => !isBefore(pending.request))
  for (const { id } of answered) env.readable(id, sequence)
}

/** Asks those again that have not answered: the question or the answer may be lost. */
export function repeatReads({ state, env }: PbftContext): void {
  const { configuration } = state
  for (const { id, answers } of state.reads)
    for (const replica of state.replicas)
      if (answers[replica] === undefined) env.sendAhead(replica, { type: 'askCommitted', id, configuration })
}
