import { assert, type Command, type Digest, type NodeId } from '../../core/index.ts'
import { isMember, isRemoved, isVoter } from './configuration.ts'
import type { Content, Request, Sequence } from './messages.ts'
import { isPrimary, sendAheadToOthers, type PbftContext } from './pbft-context.ts'
import { advanceQueue, canPipeline, canQueue, enqueue, pausePipeline, queueOf } from './pipelining.ts'
import { hasRoomFor, requestBytesMax } from './request-bytes.ts'
import { decidedOf, entryAt, isExecuted, type PbftState } from './state.ts'
import { digestOf, requestStatement } from './statements.ts'

// §4.1, the client. Each member acts as a client: it signs its own commands, sends them to all replicas, and has one
// request in flight, unless it is distant (`pipelining.ts`). A signed request may be ordered at any later time, so the
// member resends it unchanged until it or a newer one is executed.

/** Maximum number of times that a command is deferred to collect more operations. */
const gatheringsMax = 5

/**
 * Whether the member should propose this command again shortly, with more operations. A request costs the same
 * regardless of how many operations it has. Under load, clients that got their responses together send their next
 * operations soon after. A command that is much smaller than the previous one is therefore deferred while it keeps
 * growing.
 */
export function isGathering({ state }: PbftContext, command: Command): boolean {
  const size = command.bytes.length
  // `last` is the size of the previous command, `offered` the size of this one when it was last deferred, and `times`
  // the number of its deferrals.
  const { last, offered, times } = state.gathering
  // The command is less than three quarters of the previous one.
  const isMuchSmaller = 4 * size < 3 * last
  const isGrowing = size > offered
  const shouldWait = isMuchSmaller && isGrowing && times < gatheringsMax

  state.gathering = shouldWait ? { last, offered: size, times: times + 1 } : { last: size, offered: 0, times: 0 }
  return shouldWait
}

/** Proposes this member's own command. Returns false if it cannot yet, usually because a request is in flight. */
export function request(pbft: PbftContext, command: Command, content: Content): boolean {
  const { state, env, options } = pbft
  const lastInFlight = queueOf(state, env.self).at(-1) ?? state.waiting[env.self]
  // The number of our newest request in flight, or undefined if there is none.
  const after = lastInFlight?.request.command.sequence

  // Metadata is never pipelined, because the member is not told when it is executed. Let the pipeline drain for it.
  if (content === 'contact') pausePipeline(pbft, 2)
  if (after !== undefined && (content === 'contact' || !canPipeline(pbft, command.bytes.length))) return false
  // A request of ours with this number or a higher one is in flight. Another process with our key must have signed it.
  if (after !== undefined && after >= command.sequence) return false
  if (!isMember(state, env.self)) return false
  // A learner's first request announces that it has caught up.
  if (!isVoter(state, env.self) && !state.caughtUp) return false

  assert(command.origin === env.self, 'a member signs its own commands only')
  assert(command.sequence > (state.lastExecuted[env.self] ?? 0), "a member's command numbers must increase")
  assert(command.bytes.length <= requestBytesMax, 'a request must not exceed the size limit')

  const digest = digestOf(env, command, content)
  const signature = env.sign(requestStatement(options.instance, digest))
  const signed: Request = { type: 'request', command, content, signature }

  if (after === undefined)
    state.waiting[env.self] = { request: signed, digest, age: 0, ageOfOrigin: 0, ageAtPrimary: 0 }
  else enqueue(state, { request: signed, digest, after, age: 0 })
  state.firstSigned = Math.min(state.firstSigned, command.sequence)
  // Reads in progress can complete when this request is decided (`reads.ts`).
  for (const pending of state.reads) pending.request ??= command.sequence

  // The primary sends its own request with the pre-prepare (§4.2).
  if (state.changing !== undefined || !isPrimary(pbft)) {
    sendAheadToOthers(pbft, after === undefined ? signed : { ...signed, after })
  }
  return true
}

/**
 * Handles a request, sent by its member or forwarded. Returns the sequence numbers that were waiting for it. Only the
 * newest unexecuted request from each member is kept, and those that it has pipelined.
 *
 * A request may have been ordered before its member was removed, and later requests cannot be executed until the
 * replica has it. Its signature is not checked, because it has no effect and the member's key may be gone.
 */
export function onRequest(pbft: PbftContext, { after, ...message }: Request, from: NodeId): readonly Sequence[] {
  const { state, env, options } = pbft
  const { command } = message
  const { origin, sequence } = command
  const known = state.waiting[origin]
  const isVoid = isRemoved(state, origin)
  if (!isVoid && !isMember(state, origin)) return []
  if (command.bytes.length > requestBytesMax) return []

  // A request without `after` would become its member's waiting request. That is refused for our own while we have a
  // queue, because a peer's copy of a queued request must not replace the one before it. A request with `after` is
  // pipelined, and is accepted only from its member.
  const isAdmitted =
    after === undefined
      ? origin !== env.self || queueOf(state, origin).length === 0
      : from === origin && canQueue(state, message)
  const isNewer =
    isAdmitted && !isVoid && !isExecuted(state, message) && sequence > (known?.request.command.sequence ?? -1)
  if (!isNewer && state.missing.length === 0) return []

  // Even a request that is not newer may be the one that a pre-prepare or a quorum's commits refer to.
  const digest = digestOf(env, command, message.content)
  const awaitingSequences = state.missing.filter(
    (missing) => isNamed(state, missing, digest) && hasRoomFor(state, missing, message),
  )
  if (!isNewer && awaitingSequences.length === 0) return []
  if (!isVoid && !env.verify(origin, requestStatement(options.instance, digest), message.signature)) return []

  // Only the simulator sets this option, to replay old files in which a request inherited its predecessor's age.
  const ageOfOrigin = options.blamesUnforwarded === true ? (known?.ageOfOrigin ?? 0) : 0
  if (isNewer && after !== undefined) enqueue(state, { request: message, digest, after, age: 0 })
  else if (isNewer) state.waiting[origin] = { request: message, digest, age: 0, ageOfOrigin }

  for (const missing of awaitingSequences) {
    const slot = state.slots[missing]
    if (slot !== undefined) slot.arrived = { digest, request: message }
  }
  return awaitingSequences
}

/**
 * Stops waiting for requests that were executed or whose member was removed. If the awaited request is among them, the
 * primary is working, so the view-change timer is reset.
 */
export function forgetExecuted(pbft: PbftContext): void {
  const { state, env } = pbft
  const inFlight = state.waiting[env.self]?.request.command
  // A later request of ours was executed first, so the one in flight was skipped.
  if (inFlight !== undefined && inFlight.sequence < (state.lastExecuted[env.self] ?? 0)) pausePipeline(pbft)

  for (const [origin, waiting] of Object.entries(state.waiting))
    if (isExecuted(state, waiting.request) || !isMember(state, origin)) delete state.waiting[origin]
  for (const origin in state.queues) advanceQueue(state, origin)

  if (state.changing !== undefined || isAwaiting(state)) return

  state.awaited = undefined
  state.failedViews = 0
  env.clearTimer('viewChange')
}

/** Whether the view-change timer still has something to wait for. It never starts if requests execute promptly. */
function isAwaiting(state: PbftState): boolean {
  const { awaited } = state
  // The timer is not running, or is waiting for a new-view message rather than for an execution.
  if (typeof awaited !== 'object') return false
  if ('decided' in awaited) return decidedOf(state) < awaited.decided
  return state.waiting[awaited.origin]?.request.command.sequence === awaited.sequence
}

/** Whether the pending pre-prepare or the commit certificate for this sequence number refers to this digest. */
function isNamed({ slots }: PbftState, sequence: Sequence, digest: Digest): boolean {
  const slot = slots[sequence]
  return slot?.proposed?.digest === digest || slot?.committed?.digest === digest
}

/** Looks up the request with this digest, wherever the replica stores it. */
export function requestOf(state: PbftState, sequence: Sequence, digest: Digest): Request | undefined {
  const slot = state.slots[sequence]
  const accepted = slot?.requests[digest]
  if (accepted !== undefined) return accepted
  if (slot?.arrived?.digest === digest) return slot.arrived.request

  const entry = entryAt(state, sequence)
  if (entry?.certificate.digest === digest) return entry.request

  for (const origin in state.queues)
    for (const queued of queueOf(state, origin)) if (queued.digest === digest) return queued.request
  return Object.values(state.waiting).find((waiting) => waiting.digest === digest)?.request
}
