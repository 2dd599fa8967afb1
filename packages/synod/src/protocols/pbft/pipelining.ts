import { longestRoundTrip, type NodeId } from '../../core/index.ts'
import { isMember } from './configuration.ts'
import type { Request } from './messages.ts'
import type { PbftContext } from './pbft-context.ts'
import { isExecuted, type PbftState, type Queued } from './state.ts'

// In the PBFT paper, a client has one request in flight. Here the clients are the members themselves, and a member that
// is far from the others may "pipeline": it sends further requests without waiting. Each of them names the number of
// the request that it comes `after`, and the primary orders them in that order.
//
// Every replica keeps a member's oldest request in `state.waiting`, and the later ones in `state.queues`. For example,
// if the member d sends its requests 7, 8 and 9:
//
//                             waiting['d']    queues['d']
//     all have arrived        7               8 (after 7), 9 (after 8)
//     7 has been executed     8               9 (after 8)
//
// Backups blame the primary only for a late request in `state.waiting`, so a faulty member cannot use its queue to get
// the primary replaced. Queued requests are executed like any others, so safety does not depend on the queue.

/** The limits of a member's own queue. */
const queueMax = { requests: 16, bytes: 8 * 1024 * 1024 }

/**
 * A replica lets a peer's queue grow to twice those limits. The replica may lag behind that peer, and so still hold
 * requests that the peer has already executed and dropped from its own queue.
 */
const peerQueueMultiple = 2

/**
 * How long a member stops pipelining after a problem, in status intervals (ticks of the replica's main timer). This is
 * long enough for the backups to detect a slow primary.
 */
const pauseIntervals = 100

const emptyQueue: readonly Queued[] = []

export function queueOf(state: PbftState, origin: NodeId): readonly Queued[] {
  return state.queues?.[origin] ?? emptyQueue
}

/** Whether the queue stays within `limitMultiple` times `queueMax` if a command of this size is added. */
function fits(queue: readonly Queued[], bytes: number, limitMultiple = 1): boolean {
  const total = queue.reduce((sum, { request }) => sum + request.command.bytes.length, bytes)
  return queue.length < limitMultiple * queueMax.requests && total <= limitMultiple * queueMax.bytes
}

/** Whether this member has a request in flight, and may send a command of this size after it. */
export function canPipeline({ state, env }: PbftContext, bytes: number): boolean {
  const oldest = state.waiting[env.self]?.request
  // A request carries either client operations or the member's own metadata. Nothing is pipelined behind metadata.
  if (oldest?.content !== 'operations') return false

  // `firstSigned` is the number of the first request that this member has signed since it started.
  const isFromBeforeRestart = oldest.command.sequence < state.firstSigned
  const isViewChanging = state.changing !== undefined
  if (isFromBeforeRestart || isViewChanging || state.pipelinePause !== undefined) return false

  // Pipelining only pays off if the replicas are distant. The round trip to a nearby replica is reported as 0.
  return longestRoundTrip(env, state.replicas) > 0 && fits(queueOf(state, env.self), bytes)
}

/** Whether a peer's request is new, and its queue has capacity for it. */
export function canQueue(state: PbftState, { command }: Request): boolean {
  const { origin, sequence, bytes } = command
  const queue = queueOf(state, origin)
  return (
    fits(queue, bytes.length, peerQueueMultiple) && queue.every(({ request }) => request.command.sequence !== sequence)
  )
}

/** Adds a request to its member's queue, which is kept in the member's order even if requests arrive out of order. */
export function enqueue(state: PbftState, queued: Queued): void {
  const { origin } = queued.request.command
  const queues = (state.queues ??= {})
  queues[origin] = [...queueOf(state, origin), queued].toSorted((a, b) => a.after - b.after)
  advanceQueue(state, origin)
}

/**
 * Updates a member's queue. Executed requests are dropped, and so is the whole queue if the member was removed. Then
 * the first queued request moves to `state.waiting`, if that place is free and the request's predecessor has been
 * executed.
 */
export function advanceQueue(state: PbftState, origin: NodeId): void {
  const queue = queueOf(state, origin).filter(({ request }) => isMember(state, origin) && !isExecuted(state, request))

  const [next] = queue
  const lastExecuted = state.lastExecuted[origin] ?? 0
  if (next !== undefined && state.waiting[origin] === undefined && next.after <= lastExecuted) {
    // A waiting request has two ages. `age` measures the delay for which the primary may be blamed, so it starts only
    // now. `ageOfOrigin` decides when the request is sent again, so it includes the time in the queue.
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
 * Makes this member send one request at a time for a while. Called when one of its requests is late or was skipped.
 * While requests are pipelined, backups see steady progress even if a faulty primary delays every request, or always
 * skips the same operation. With a single request in flight, they notice.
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
