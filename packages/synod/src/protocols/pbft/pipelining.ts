import { longestRoundTrip, type NodeId } from '../../core/index.ts'
import { isMember } from './configuration.ts'
import type { Request } from './messages.ts'
import type { PbftContext } from './pbft-context.ts'
import { isExecuted, type PbftState, type Queued } from './state.ts'

// Not in the paper, where a client has one request in flight. A member that is far from the others sends several, each
// with the number of the one before it (`after`). Every replica keeps a member's oldest request in `state.waiting`, and
// the later ones in that member's queue. The primary orders them in turn.
//
// Execution is unchanged, so safety does not depend on the queue. Only the waiting request is forwarded and timed, so a
// faulty member cannot use its queue to get the primary replaced.

/** The limits of a member's own queue. Other replicas accept twice as much, because they may execute a little later. */
const queueMax = { requests: 16, bytes: 8 * 1024 * 1024 }

/** The number of status intervals for which a member stops pipelining. Enough for `pace.ts` to detect a slow primary. */
const pauseIntervals = 100

const none: readonly Queued[] = []

export function queueOf(state: PbftState, origin: NodeId): readonly Queued[] {
  return state.queues?.[origin] ?? none
}

/** Whether the queue stays within `factor` times `queueMax` if a command of this size is added. */
function fits(queue: readonly Queued[], bytes: number, factor: number): boolean {
  const total = queue.reduce((sum, { request }) => sum + request.command.bytes.length, bytes)
  return queue.length < factor * queueMax.requests && total <= factor * queueMax.bytes
}

/** Whether this member has a request in flight, and may send a command of this size after it. */
export function canPipeline({ state, env }: PbftContext, bytes: number): boolean {
  const oldest = state.waiting[env.self]?.request
  // Pipeline only behind operations, not metadata, and only behind a request that we signed since we started.
  if (oldest?.content !== 'operations' || oldest.command.sequence < state.firstSigned) return false
  if (state.changing !== undefined || state.pipelinePause !== undefined) return false

  // Pipelining only pays off if the replicas are distant.
  return longestRoundTrip(env, state.replicas) > 0 && fits(queueOf(state, env.self), bytes, 1)
}

/** Whether a peer's request is new, and its queue has capacity for it. */
export function canQueue(state: PbftState, { command }: Request): boolean {
  const { origin, sequence, bytes } = command
  const queue = queueOf(state, origin)
  return fits(queue, bytes.length, 2) && queue.every(({ request }) => request.command.sequence !== sequence)
}

/** Adds a request to its member's queue, which is kept in the member's order even if requests arrive out of order. */
export function enqueue(state: PbftState, queued: Queued): void {
  const { origin } = queued.request.command
  const queues = (state.queues ??= {})
  queues[origin] = [...queueOf(state, origin), queued].toSorted((a, b) => a.after - b.after)
  advanceQueue(state, origin)
}

/** Drops the executed requests. The next one becomes the waiting request, unless its predecessor has not arrived. */
export function advanceQueue(state: PbftState, origin: NodeId): void {
  const queue = queueOf(state, origin).filter(({ request }) => isMember(state, origin) && !isExecuted(state, request))

  const [next] = queue
  if (next !== undefined && state.waiting[origin] === undefined && next.after <= (state.lastExecuted[origin] ?? 0)) {
    state.waiting[origin] = { request: next.request, digest: next.digest, age: 0, ageOfOrigin: next.age }
    queue.shift()
  }

  if (queue.length > 0) {
    state.queues ??= {}
    state.queues[origin] = queue
  } else {
    delete state.queues?.[origin]
  }
}

/**
 * Returns to one request at a time, because a request is late or was skipped. A faulty primary could otherwise skip the
 * same operation forever, or delay all of them, while backups see steady progress.
 */
export function pausePipeline({ state, env }: PbftContext, intervals: number = pauseIntervals): void {
  if (queueOf(state, env.self).length > 0) state.pipelinePause = Math.max(state.pipelinePause ?? 0, intervals)
}

/** Called each status interval. Ages our queued requests, and counts down a pause in pipelining. */
export function agePipeline({ state, env }: PbftContext): void {
  for (const queued of queueOf(state, env.self)) queued.age++

  if (state.pipelinePause === undefined) return
  state.pipelinePause--
  if (state.pipelinePause === 0) state.pipelinePause = undefined
}
