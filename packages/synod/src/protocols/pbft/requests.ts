import { assert, type Command, type Digest, type NodeId } from '../../core/index.ts'
import { isMember, isRemoved, isVoter } from './configuration.ts'
import type { Content, Request, Sequence } from './messages.ts'
import { isPrimary, sendAheadToOthers, type PbftContext } from './pbft-context.ts'
import { advanceQueue, canPipeline, canQueue, enqueue, pausePipeline, queueOf } from './pipelining.ts'
import { hasRoomFor, requestBytesMax } from './request-bytes.ts'
import { allowForSize, isHuge } from './slow-links.ts'
import { decidedOf, entryAt, isExecuted, type PbftState } from './state.ts'
import { digestOf, requestStatement } from './statements.ts'

// The client's side of PBFT (§4.1 of the paper), and the requests that a replica holds until they are executed.
//
// Each member acts as a client: it signs its own commands, and sends them to all replicas. The member is the request's
// "origin". A signed request may be ordered at any later time, so the member resends it unchanged until it or a newer
// one is executed.
//
// A request has two unrelated numbers. Its "request number" counts the requests of its origin, and is stored in
// `command.sequence`. Its "sequence number" (the type `Sequence`) is the slot in the log that the primary gives it.
//
// A member normally has one request in flight, which every replica keeps in `state.waiting`. A distant member may
// "pipeline" more requests behind it. Each of those names the request number that it comes `after`, and is kept in
// `state.queues`.
//
// A request's `content` is either `operations`, from clients, or `contact`, which is the member's own metadata.
//
// The file has three parts: `request` sends this member's own requests, `onRequest` receives those of the others, and
// `forgetExecuted` drops both kinds once they are executed.

/** Maximum number of times that a command is deferred to collect more operations. */
const deferralsMax = 5

/** How long pipelining pauses for the member's metadata, in status intervals (periods of the replica's main timer). */
const contactPauseIntervals = 2

// Sending this member's own requests

/**
 * Decides whether to defer this command so that it can gather more operations, and remembers the decision.
 *
 * A request costs the same however many operations it has. Under load, clients that got their responses together send
 * their next operations soon after. So a command that is much smaller than the previous one is deferred while it grows.
 *
 * For example, after a command of 100 bytes, the next is deferred at 10 bytes and again at 40. It is sent when it
 * reaches 75 bytes, or when it is offered with 40 bytes a second time.
 */
export function isGathering({ state }: PbftContext, command: Command): boolean {
  const size = command.bytes.length
  const { last: previousSize, offered: sizeWhenDeferred, times: deferrals } = state.gathering

  // The command is less than three quarters of the previous one.
  const isMuchSmaller = 4 * size < 3 * previousSize
  const isGrowing = size > sizeWhenDeferred
  const shouldWait = isMuchSmaller && isGrowing && deferrals < deferralsMax

  if (shouldWait) state.gathering = { last: previousSize, offered: size, times: deferrals + 1 }
  else state.gathering = { last: size, offered: 0, times: 0 }
  return shouldWait
}

/** Proposes this member's own command. Returns false if it cannot yet, usually because a request is in flight. */
export function request(pbft: PbftContext, command: Command, content: Content): boolean {
  const { state, env, options } = pbft
  const lastInFlight = queueOf(state, env.self).at(-1) ?? state.waiting[env.self]
  // The number of our newest request in flight, or undefined if there is none.
  const after = lastInFlight?.request.command.sequence

  // Metadata is never pipelined, because the member is not told when it is executed. It can leave only when nothing is
  // in flight. A busy pipeline might never get to that point, so it pauses.
  if (content === 'contact') pausePipeline(pbft, contactPauseIntervals)
  if (after !== undefined && !mayFollow(pbft, command, content, after)) return false

  if (!isMember(state, env.self)) return false
  // The others take a learner's first request as the sign that it has caught up, so it must not send one earlier.
  if (!isVoter(state, env.self) && !state.caughtUp) return false

  assert(command.origin === env.self, 'a member signs its own commands only')
  assert(command.sequence > (state.lastExecuted[env.self] ?? 0), "a member's command numbers must increase")
  assert(command.bytes.length <= requestBytesMax, 'a request must not exceed the size limit')

  const digest = digestOf(env, command, content)
  const signature = env.sign(requestStatement(options.instance, digest))
  const signed: Request = { type: 'request', command, content, signature }

  allowForSize(pbft, command.bytes.length)
  if (after === undefined) {
    // The ages count the status intervals for which the request has waited: since it got here (`age`), including any
    // time in our queue (`ageOfOrigin`), and since the primary was sent a copy (`ageAtPrimary`).
    state.waiting[env.self] = { request: signed, digest, age: 0, ageOfOrigin: 0, ageAtPrimary: 0 }
  } else {
    enqueue(state, { request: signed, digest, after, age: 0 })
  }
  // Remember the first request number since the start, to tell this run's requests from those before a restart.
  state.firstSigned = Math.min(state.firstSigned, command.sequence)

  // A linearizable read normally waits for the peers' responses. It is also complete once a request is decided that we
  // have signed after the read began. So each read in progress remembers the first such request.
  for (const pending of state.reads) pending.request ??= command.sequence

  // The primary sends its own request later, together with the pre-prepare (§4.2). But while it is `changing` to a new
  // view, it sends no pre-prepares, and so sends the request now, like any other member. A huge request also leaves
  // now, so that the backups see it coming.
  if (state.changing !== undefined || !isPrimary(pbft) || isHuge(signed)) {
    sendAheadToOthers(pbft, after === undefined ? signed : { ...signed, after })
  }
  return true
}

/** Whether this command may be pipelined behind our request with the number `after`. */
function mayFollow(pbft: PbftContext, command: Command, content: Content, after: number): boolean {
  if (content === 'contact' || !canPipeline(pbft, command.bytes.length)) return false

  // If the request in flight has this number or a higher one, another process with our key must have signed it.
  return after < command.sequence
}

// Receiving requests

/**
 * Handles a request. `from` is its origin, or a replica that forwards it. It is kept for either of two reasons:
 * - It is new, and must wait to be ordered (`isNew`). It goes to `state.waiting`, or to its member's queue.
 * - Its pre-prepare or its commits have arrived first, so that a sequence number in `state.missing` cannot proceed
 *   without it (`blockedSequences`). It goes to that sequence number's slot.
 *
 * Returns the sequence numbers that were waiting for it.
 */
export function onRequest(pbft: PbftContext, { after, ...message }: Request, from: NodeId): readonly Sequence[] {
  const { state, env, options } = pbft
  const { command } = message
  const { origin } = command

  // A removed member's request has no effect when it is executed. But if it was ordered before the removal, it fills a
  // slot, and the later slots cannot be executed without it. So it is still accepted for that slot.
  const isFromFormerMember = isRemoved(state, origin)
  if (!isFromFormerMember && !isMember(state, origin)) return []
  if (command.bytes.length > requestBytesMax) return []

  // The first reason to keep the request.
  const isNew = !isFromFormerMember && hasPlaceFor(pbft, message, after, from) && isNewRequest(state, message)
  // Return early where possible, because the digest and the signature are costly.
  if (!isNew && state.missing.length === 0) return []

  // The second reason. `hasRoomFor` applies the limit on the memory that stored requests may take.
  const digest = digestOf(env, command, message.content)
  const blockedSequences = state.missing.filter(
    (sequence) => isNeededFor(state, sequence, digest) && hasRoomFor(state, sequence, message),
  )
  if (!isNew && blockedSequences.length === 0) return []

  // A former member's key may be gone. Its request has no effect, so it needs no check.
  const isAuthentic =
    isFromFormerMember || env.verify(origin, requestStatement(options.instance, digest), message.signature)
  if (!isAuthentic) return []

  allowForSize(pbft, command.bytes.length)
  if (isNew) keepUntilExecuted(pbft, message, digest, after)
  for (const sequence of blockedSequences) {
    const slot = state.slots[sequence]
    if (slot !== undefined) slot.arrived = { digest, request: message }
  }
  return blockedSequences
}

/**
 * Whether a received request may take its place: in its member's queue if it has `after`, or else in `state.waiting`.
 */
function hasPlaceFor({ state, env }: PbftContext, message: Request, after: number | undefined, from: NodeId): boolean {
  const { origin } = message.command

  // `after` is not signed, so it is believed only from the member itself.
  if (after !== undefined) return from === origin && canQueue(state, message)

  // A peer may send us one of our own queued requests, without `after`. That copy must not replace our waiting request.
  return origin !== env.self || queueOf(state, origin).length === 0
}

/** Whether the request is not executed yet, and is newer than its member's waiting request. */
function isNewRequest(state: PbftState, message: Request): boolean {
  const { origin, sequence: requestNumber } = message.command
  const waitingNumber = state.waiting[origin]?.request.command.sequence ?? -1
  return !isExecuted(state, message) && requestNumber > waitingNumber
}

/** Adds a new request to its member's queue, or makes it the member's waiting request. */
function keepUntilExecuted(pbft: PbftContext, message: Request, digest: Digest, after: number | undefined): void {
  const { state, options } = pbft
  const { origin } = message.command
  if (after !== undefined) {
    enqueue(state, { request: message, digest, after, age: 0 })
    return
  }

  // The ages of a new request start at 0. In old versions, it inherited `ageOfOrigin` from the one that it replaced.
  // The option `blamesUnforwarded` brings that back. Only the simulator sets it, to replay runs of those versions.
  const ageOfOrigin = options.blamesUnforwarded === true ? (state.waiting[origin]?.ageOfOrigin ?? 0) : 0
  state.waiting[origin] = { request: message, digest, age: 0, ageOfOrigin }
}

// Forgetting and looking up requests

/** Drops the requests that were executed or whose member was removed, and stops any timer that was waiting for them. */
export function forgetExecuted(pbft: PbftContext): void {
  const { state, env } = pbft
  const inFlight = state.waiting[env.self]?.request.command
  // If a later request of ours was executed first, the primary has skipped the one in flight. Pipelining would hide
  // further skips from the backups, who see steady progress, so send one request at a time for a while.
  if (inFlight !== undefined && inFlight.sequence < (state.lastExecuted[env.self] ?? 0)) pausePipeline(pbft)

  for (const [origin, waiting] of Object.entries(state.waiting))
    if (isExecuted(state, waiting.request) || !isMember(state, origin)) delete state.waiting[origin]
  // A queued request can now take the place of the one that it comes after.
  for (const origin in state.queues) advanceQueue(state, origin)

  // The view-change timer must keep running during a view change, and while the awaited request is not executed.
  if (state.changing !== undefined || isAwaiting(state)) return

  // The primary is making progress, so stop the view-change timer, and let its timeout start from the minimum again.
  state.awaited = undefined
  state.failedViews = 0
  env.clearTimer('viewChange')
}

/** Whether the view-change timer is running for an execution that has not happened yet. */
function isAwaiting(state: PbftState): boolean {
  // With 'newView', the timer waits for a view to start, which is not an execution.
  const { awaited } = state
  if (awaited === undefined || awaited === 'newView') return false

  // Otherwise it waits for a sequence number to be decided, or for a member's request with a certain request number.
  if ('decided' in awaited) return decidedOf(state) < awaited.decided
  return state.waiting[awaited.origin]?.request.command.sequence === awaited.sequence
}

/** Whether the pending pre-prepare or the commit certificate for this sequence number refers to this digest. */
function isNeededFor({ slots }: PbftState, sequence: Sequence, digest: Digest): boolean {
  const slot = slots[sequence]
  return slot?.proposed?.digest === digest || slot?.committed?.digest === digest
}

/** The commands that wait to be ordered, and those that were decided after the sequence number `applied`. */
export function unappliedCommands(state: PbftState, applied: Sequence): Command[] {
  const queued = Object.values(state.queues ?? {}).flat()
  const requests = [...Object.values(state.waiting), ...queued].map(({ request: held }) => held)

  for (let sequence = Math.max(applied, state.compacted) + 1; sequence <= decidedOf(state); sequence++) {
    const decided = entryAt(state, sequence)?.request
    if (decided !== undefined) requests.push(decided)
  }
  return requests.map(({ command }) => command)
}

/** Looks up the request with this digest, wherever the replica stores it. */
export function requestOf(state: PbftState, sequence: Sequence, digest: Digest): Request | undefined {
  // The slot has the requests that were accepted for this sequence number, and one that it was missing.
  const slot = state.slots[sequence]
  const accepted = slot?.requests[digest]
  if (accepted !== undefined) return accepted
  if (slot?.arrived?.digest === digest) return slot.arrived.request

  const decidedEntry = entryAt(state, sequence)
  if (decidedEntry?.certificate.digest === digest) return decidedEntry.request

  for (const origin in state.queues)
    for (const queued of queueOf(state, origin)) if (queued.digest === digest) return queued.request
  return Object.values(state.waiting).find((waiting) => waiting.digest === digest)?.request
}
