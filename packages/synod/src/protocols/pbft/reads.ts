import type { ReadId } from '../../core/index.ts'
import { mayVote } from './configuration.ts'
import type { AskCommitted, Sequence, TellCommitted } from './messages.ts'
import { sendTogether, sendAheadToOthers, type PbftContext } from './pbft-context.ts'
import { faultsOf, quorumOf, type Group } from './quorums.ts'
import { hasConfigurationEnded } from './reconfiguration.ts'
import { decidedOf, type PbftState, type PendingRead } from './state.ts'

// Linearizable reads that do not go through the log. The reader asks all replicas how far they have voted to commit,
// and serves the read once it has executed that far. A write that was acknowledged before the read began is decided, so
// a quorum had already sent commits for it, and the responses cover it.
//
// The PBFT paper has a different read-only optimization (§5.1). It is not used, because it lets a faulty replica stall
// ordered requests (arXiv 2107.11144).
//
// Up to f replicas may be faulty. A "configuration" is a numbered period with one set of voters. Each waiting read has
// `answers`, the sequence number with which each replica has responded. `env.readable` tells the member that it may
// serve a read once it has applied the given index.

/** Starts a read: notes this replica's own response, and asks the others for theirs. Always returns true. */
export function read(pbft: PbftContext, id: ReadId): boolean {
  const { state, env } = pbft
  const { configuration } = state
  const answers = mayRespond(pbft, configuration) ? { [env.self]: committedOf(state) } : {}
  // `request` is filled in when this replica next signs a request, for use in `answerReadsBefore`.
  state.reads.push({ id, answers, request: undefined })
  sendAheadToOthers(pbft, { type: 'askCommitted', id, configuration })
  return true
}

/**
 * Whether this replica may respond to a read in this configuration. It stops once it has executed the configuration's
 * last request. By the time the next voters decide anything, a quorum of the old ones has stopped, so a reader that
 * still asks the old voters cannot get enough responses and miss that decision.
 */
function mayRespond({ state, env }: PbftContext, configuration: number): boolean {
  return mayVote(state, env.self) && configuration === state.configuration && !hasConfigurationEnded(state)
}

/** Tells a reader how far this replica has voted to commit. */
export function onAskCommitted(pbft: PbftContext, { id, configuration }: AskCommitted, from: string): void {
  const { state, env } = pbft
  if (!mayRespond(pbft, configuration)) return

  sendHeldBackCommits(pbft, from)
  env.sendAhead(from, { type: 'tellCommitted', id, sequence: committedOf(state) })
}

/**
 * To save messages, a replica may hold its commits back until it has something else to send. But a reader needs them in
 * order to execute as far as our response says. `sendTogether` adds them to any list of messages, even an empty one.
 */
function sendHeldBackCommits(pbft: PbftContext, to: string): void {
  sendTogether(pbft, to, [])
}

/** Stores a replica's response to one of our reads. Only its first response counts. */
export function onTellCommitted({ state }: PbftContext, { id, sequence }: TellCommitted, from: string): void {
  const pending = state.reads.find((candidate) => candidate.id === id)
  if (pending !== undefined) pending.answers[from] ??= sequence
}

/** The highest sequence number that this replica's commit may have helped to decide. */
export function committedOf(state: PbftState): Sequence {
  // `changing` is set during a view change. `stable` is the latest checkpoint that a quorum has confirmed. `slots` has
  // the progress of each sequence number.
  const { view, changing, newView, stable, slots } = state
  const hasViewStarted = changing === undefined
  let highest = Math.max(decidedOf(state), stable.sequence)

  // The new-view message that started the view has a pre-prepare for everything that earlier views may have decided.
  if (hasViewStarted) highest = Math.max(highest, newView?.prePrepares.at(-1)?.sequence ?? 0)

  // A replica sends a commit for every request that it has prepared. Once the view has started, only the requests of
  // this view count, because the new-view message covers the earlier ones. During a view change, all of them count.
  for (const [sequence, { prepared }] of Object.entries(slots)) {
    const counts = prepared !== undefined && (!hasViewStarted || prepared.view === view)
    if (counts) highest = Math.max(highest, Number(sequence))
  }
  return highest
}

/**
 * Returns a sequence number that covers everything decided before the read began, or undefined if there are too few
 * responses.
 *
 * The highest response would be safe, but a faulty replica could invent a huge one and stall the read. So this skips as
 * many of the highest responses as is safe.
 *
 * 1. A decided request has commits from a quorum. So at least quorum − f honest replicas know of it, and would respond
 *    with its sequence number or a higher one.
 * 2. At worst, every replica that has not responded is one of those. Subtracting them leaves `rank`, the number of
 *    responses that certainly cover the request.
 * 3. So with the responses sorted from the highest down, the first `rank` all cover it. The last of those is returned.
 *
 * With four replicas, for example, a quorum is 3 and f is 1. So at least two honest replicas know of each decision:
 *
 *     responses        rank    result
 *     900, 7, 7, 0     2       7. If 900 were decided, two responses would say so.
 *     900, 7, 0        1       900. The missing response might confirm it.
 *     7, 0             0       undefined. The two missing replicas might know of a later decision.
 */
export function readIndexOf(group: Group, answers: readonly Sequence[]): Sequence | undefined {
  const unanswered = group.replicas.length - answers.length
  const rank = quorumOf(group) - faultsOf(group) - unanswered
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
 * Completes reads in a second way, without any responses. Called when our own request with the number `requestNumber`
 * has been decided at `sequence`. That request is ordered after everything that was decided before we signed it, so it
 * serves every read that began before then.
 */
export function answerReadsBefore({ state, env }: PbftContext, requestNumber: number, sequence: Sequence): void {
  // A read's `request` is the number of the first request that we signed after the read began.
  const beganEarlier = ({ request }: PendingRead): boolean => request !== undefined && request <= requestNumber
  const answered = state.reads.filter(beganEarlier)
  if (answered.length === 0) return

  state.reads = state.reads.filter((pending) => !beganEarlier(pending))
  for (const { id } of answered) env.readable(id, sequence)
}

/** Asks again each replica that has not responded, in case the query or the response was lost. */
export function repeatReads({ state, env }: PbftContext): void {
  const { configuration } = state
  for (const { id, answers } of state.reads)
    for (const replica of state.replicas)
      if (answers[replica] === undefined) env.sendAhead(replica, { type: 'askCommitted', id, configuration })
}
