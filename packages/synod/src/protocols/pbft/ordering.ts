import type { Digest, NodeId } from '../../core/index.ts'
import { checkpointFrom } from './configuration.ts'
import type { Commit, Prepare, PrePrepare, Proposal, Request, Sequence, Signed, Voting } from './messages.ts'
import { isPrimary, multicast, record, recordLater, sendTogether, type PbftContext } from './pbft-context.ts'
import { queueOf } from './pipelining.ts'
import { primaryOf, quorumOf } from './quorums.ts'
import { hasRoomFor } from './request-bytes.ts'
import { requestOf } from './requests.ts'
import { isHuge } from './slow-links.ts'
import { decidedOf, entryAt, slotAt, type PbftState, type Slot } from './state.ts'
import { isPhaseSignedBy, nullRequest, signedPhase } from './statements.ts'

// The three phases in which PBFT normally orders a request (§4.2 of the paper):
// 1. Pre-prepare. The primary assigns the next sequence number to the request (`orderRequests`).
// 2. Prepare. A backup that accepts the pre-prepare tells all replicas (`onPrePrepare`, `acceptProposed`).
// 3. Commit. A replica with the pre-prepare and quorum − 1 prepares tells all replicas (`proceedWithPrepares`).
//
// A quorum of commits decides the request (`onCommit`). The first two phases order requests within a view, and the
// third preserves that order across view changes.
//
// The replica's state for one sequence number is a "slot". A backup fills in its fields in this order:
//
//     field        is set when                                   the backup then
//     proposed     the pre-prepare arrives                       fetches the request, if that is missing
//     accepted     it has the request too                        sends its prepare
//     prepared     it has quorum − 1 matching prepares           sends its commit
//     committed    it has a quorum of commits (at any time)      executes the request in its turn
//
// A "sequence number" is a position in the common order. A "request number", `command.sequence`, is unrelated: it
// counts the requests of one member, which is called their "origin".
//
// `record` changes the persistent state and writes the change to disk. Messages that are sent afterwards wait for that
// write, unless they are sent "ahead". A replica also sends its votes to itself. When such a vote comes back, the
// records that it waited for are durable.

/**
 * Whether the sequence number is in the window, the limited range after the latest stable checkpoint. Nothing outside
 * it is ordered or stored, so a faulty replica cannot exhaust sequence numbers or memory.
 */
export function isInWindow({ state, options }: PbftContext, sequence: Sequence): boolean {
  const { stable, next } = state
  // `next` is an agreed change of voters. The new voters take over after `next.at`, so the current ones stop there.
  if (next !== undefined && sequence > next.at) return false
  return sequence > stable.sequence && sequence <= stable.sequence + options.window
}

// Phase 1: the primary sends pre-prepares

/**
 * On the primary, assigns sequence numbers to the members' requests.
 *
 * Each member's oldest unexecuted request is in `state.waiting`. A member may "pipeline", that is, send further
 * requests without waiting for that one. Those are in `state.queues`.
 */
export function orderRequests(pbft: PbftContext): void {
  const { state } = pbft
  // `changing` is set during a view change, and `repair` while the replica recovers from a loss of data.
  if (state.changing !== undefined || !isPrimary(pbft) || state.repair !== undefined) return

  // Each member's oldest request comes first. It is skipped while a request of that member is still being decided.
  for (const [origin, { request, digest }] of Object.entries(state.waiting)) {
    if (!isInWindow(pbft, state.lastOrdered + 1)) return
    const hasRequestInProgress = orderedRequestNumbers(state, origin).length > 0
    if (!hasRequestInProgress) assignSequence(pbft, digest, request)
  }

  for (const origin in state.queues) orderQueue(pbft, origin)

  // A membership change takes effect at a checkpoint, so the sequence numbers up to that one (`state.filled`) must be
  // used up. If there are not enough requests, no-ops take the remaining numbers. PBFT calls them "null requests".
  while (state.lastOrdered < state.filled && isInWindow(pbft, state.lastOrdered + 1))
    assignSequence(pbft, nullRequest, undefined)
}

/** Orders a member's pipelined requests, each only after its predecessor. */
function orderQueue(pbft: PbftContext, origin: NodeId): void {
  const { state, options } = pbft
  // The highest request number of this member that is being decided. Each queued request names its predecessor's
  // number in `after`.
  let lastNumber = Math.max(0, ...orderedRequestNumbers(state, origin))

  for (const { request, digest, after } of queueOf(state, origin)) {
    if (request.command.sequence <= lastNumber) continue

    const isPredecessorOrdered = after <= lastNumber
    if (!isPredecessorOrdered) return

    // A pipelined request is ordered only if a whole checkpoint interval of the window stays free after it. That leaves
    // room for other members' oldest requests, and keeps it inside the window of a backup that is one checkpoint
    // behind.
    if (!isInWindow(pbft, state.lastOrdered + 1 + options.checkpointInterval)) return

    assignSequence(pbft, digest, request, after)
    lastNumber = request.command.sequence
  }
}

/**
 * Assigns the next sequence number, and sends the pre-prepare once it is durable. `request` is undefined for the null
 * request. For a pipelined request, `after` is the number of its member's previous one.
 */
function assignSequence(pbft: PbftContext, digest: Digest, request: Request | undefined, after?: number): void {
  const { state, env } = pbft
  const sequence = state.lastOrdered + 1
  const prePrepare = signedPhase(pbft, 'prePrepare', { view: state.view, sequence, digest })
  state.lastOrdered = sequence
  record(pbft, { type: 'prePrepared', prePrepare, request })

  // Other members send their requests to all replicas themselves. Our own request travels with its pre-prepare,
  // unless it is huge and has left already. `sendTogether` bundles its messages.
  const ownRequests: Request[] = []
  if (request?.command.origin === env.self && !isHuge(request))
    ownRequests.push(after === undefined ? request : { ...request, after })
  for (const id of state.replicas) {
    if (id !== env.self) sendTogether(pbft, id, [...ownRequests, prePrepare])
  }

  // A cluster under disaster recovery may have a single replica, and so no backups to wait for.
  if (state.replicas.length === 1) proceedWithPrepares(pbft, sequence, slotAt(state, sequence))
}

/** Whether this request, or a newer one that makes it obsolete, is ordered in this view. */
export function isOrdered(state: PbftState, { command }: Request): boolean {
  return orderedRequestNumbers(state, command.origin).some((number) => number >= command.sequence)
}

/** The numbers of this member's requests that are ordered in this view, but not executed. */
export function orderedRequestNumbers(state: PbftState, origin: NodeId): number[] {
  const ordered: number[] = []
  for (let sequence = decidedOf(state) + 1; sequence <= state.lastOrdered; sequence++) {
    const slot = state.slots[sequence]
    const prePrepare = slot?.proposed ?? slot?.accepted
    if (prePrepare?.view !== state.view) continue

    const command = requestOf(state, sequence, prePrepare.digest)?.command
    if (command?.origin === origin) ordered.push(command.sequence)
  }
  return ordered
}

// Phase 2: the backups accept the pre-prepare, and exchange prepares

/** Accepts one pre-prepare for each view and sequence number, from the view's primary. */
export function onPrePrepare(pbft: PbftContext, message: PrePrepare, from: NodeId): void {
  const { state } = pbft
  const { view, sequence } = message
  if (state.changing !== undefined || view !== state.view || from !== primaryOf(state, view)) return
  if (from === pbft.env.self || !isInWindow(pbft, sequence)) return

  // A prepare is sent before it is on disk, so a restart can erase it. `forgotten` is the range of sequence numbers in
  // which that may have happened. A new prepare there could contradict the erased one.
  if (isInRange(state.forgotten, message)) return

  const slot = slotAt(state, sequence)
  if (slot.accepted?.view === view || slot.proposed?.view === view) return
  if (!isPhaseSignedBy(pbft, 'prePrepare', message, from, message.signature)) return

  storeProposed(pbft, message)
}

/**
 * Stores a valid pre-prepare for the current view, and accepts it if possible. No other pre-prepare will be accepted
 * for its sequence number.
 */
export function storeProposed(pbft: PbftContext, prePrepare: PrePrepare): void {
  const { state, env } = pbft
  const { view, sequence, digest } = prePrepare
  slotAt(state, sequence).proposed = prePrepare
  state.lastOrdered = Math.max(state.lastOrdered, sequence)
  acceptProposed(pbft, sequence)

  // If the pre-prepare could not be accepted, fetch its request now. A faulty member may have sent the request only to
  // the primary, and all later requests would be held up until our next periodic fetch.
  const isStillPending = state.slots[sequence]?.proposed !== undefined
  const primary = primaryOf(state, view)
  if (isStillPending && primary !== env.self) env.sendAhead(primary, { type: 'fetchRequest', sequence, digest })
}

/**
 * Accepts the slot's proposed pre-prepare, provided that the replica has the request and room to store it. A replica
 * that voted for a request without having it could not pass it on, so a decided request could be lost.
 */
export function acceptProposed(pbft: PbftContext, sequence: Sequence): void {
  const { state, env } = pbft
  const slot = state.slots[sequence]
  if (slot?.proposed === undefined) return

  const { view, digest } = slot.proposed
  const request = requestOf(state, sequence, digest)
  if (request === undefined && digest !== nullRequest) {
    noteMissing(state, sequence)
    return
  }
  if (request !== undefined && !hasRoomFor(state, sequence, request)) return

  const prePrepare = slot.proposed
  slot.proposed = undefined

  // The commits of other replicas may already have decided a different request for this sequence number. A primary that
  // contradicts a decision is faulty, and gets no vote. The check also applies to the pre-prepares in a new-view
  // message, because a faulty primary can start its view twice, with different contents.
  const decidedDigest = entryAt(state, sequence)?.certificate.digest
  if (decidedDigest !== undefined && decidedDigest !== digest) return

  // `recordLater` is like `record`, but puts the write off until the next `record`.
  const isStored = slot.requests[digest] !== undefined
  recordLater(pbft, { type: 'prePrepared', prePrepare, request: isStored ? undefined : request })
  if (primaryOf(state, view) !== env.self) sendPrepare(pbft, signedPhase(pbft, 'prepare', prePrepare))
  proceedWithPrepares(pbft, sequence, slot)
}

// Unlike in the paper, a prepare is sent before it is on disk, which saves one sync. The danger is that the replica
// forgets the prepare in a power failure, and then sends another for a different request.
//
// To prevent that, the replica first writes a `voting` record, which says, for example: "In view 3, I may send prepares
// for the sequence numbers up to 128." Once that record is durable, prepares in its range are sent without waiting.
// After a restart, the replica accepts no new pre-prepare in the recorded range, and only repeats the votes that it
// remembers.
//
// The state therefore has three ranges:
// - `voting` is the latest range that was recorded. It may still be on its way to the disk.
// - `promised` is the latest range that is known to be durable.
// - `forgotten` is the range that was on disk at startup.

/** Whether the proposal is within this range of votes: in the same view, and at or below its last sequence number. */
function isInRange(voting: Voting | undefined, { view, sequence }: Proposal): boolean {
  return voting?.view === view && sequence <= voting.through
}

/** One `voting` record covers all sequence numbers up to the next checkpoint. */
function votingRangeFor({ options }: PbftContext, { view, sequence }: Proposal): Voting {
  return { view, through: checkpointFrom(sequence, options.checkpointInterval) }
}

/** Sends the prepare to all replicas. It waits for the disk only until its range is known to be durable. */
function sendPrepare(pbft: PbftContext, prepare: Prepare): void {
  const { state } = pbft
  if (!isInRange(state.voting, prepare)) record(pbft, { type: 'voting', ...votingRangeFor(pbft, prepare) })

  const when = isInRange(state.promised, prepare) ? 'ahead' : 'durable'
  for (const id of state.replicas) sendTogether(pbft, id, [prepare], when)
}

/** Notes that the request for this sequence number must be fetched. */
export function noteMissing(state: PbftState, sequence: Sequence): void {
  if (!state.missing.includes(sequence)) state.missing.push(sequence)
}

/** Keeps each backup's latest prepare, because it may arrive before the pre-prepare or before the view starts here. */
export function onPrepare(pbft: PbftContext, message: Prepare, from: NodeId): void {
  const { state } = pbft
  const { view, sequence } = message

  // Our own prepare arrives only after the `voting` record is durable, so later prepares in this range need not wait
  // for the disk.
  if (from === pbft.env.self && !isInRange(state.promised, message)) state.promised = votingRangeFor(pbft, message)

  if (view < state.view || from === primaryOf(state, view) || !isInWindow(pbft, sequence)) return

  const slot = slotAt(state, sequence)
  const isAlreadyPrepared = slot.prepared?.view === view
  // Views start at 0, so -1 stands for no earlier prepare from this backup.
  const isRepeatedOrOlder = (slot.prepares[from]?.view ?? -1) >= view
  if (isAlreadyPrepared || isRepeatedOrOlder) return
  if (!isAuthentic(pbft, 'prepare', message, from)) return

  slot.prepares[from] = message
  proceedWithPrepares(pbft, sequence, slot)
}

/** Whether the vote really comes from `from`. A replica's messages to itself need no signature check. */
function isAuthentic(pbft: PbftContext, phase: 'prepare' | 'commit', message: Prepare | Commit, from: NodeId): boolean {
  return from === pbft.env.self || isPhaseSignedBy(pbft, phase, message, from, message.signature)
}

// Phase 3: the replicas exchange commits

/**
 * Sends the commit once the request is "prepared": the replica has the pre-prepare and quorum − 1 matching prepares.
 */
function proceedWithPrepares(pbft: PbftContext, sequence: Sequence, slot: Slot): void {
  const { state } = pbft
  const { accepted } = slot
  if (accepted === undefined || accepted.view !== state.view || slot.prepared?.view === state.view) return

  const prepares = matchingSignatures(slot.prepares, accepted, quorumOf(state) - 1)
  if (prepares === undefined) return

  const { view, digest, signature } = accepted
  record(pbft, { type: 'prepared', certificate: { view, sequence, digest, prePrepare: signature, prepares } })
  sendCommit(pbft, signedPhase(pbft, 'commit', accepted))
}

/**
 * Sends the commit at once to three replicas: this one, the request's origin, where a client is waiting, and the
 * primary, which needs the decision before it orders the origin's next request.
 *
 * To save messages, the other replicas get the commit later, unless the option `commitDelay` is 0:
 *
 * 1. Until the commit may be sent, that is, until our records are durable, `state.unsaid` lists those replicas.
 * 2. `queueCommitForOthers` then puts the commit in `state.heldBack`, where it waits for the next message to each one.
 * 3. If there is no such message within `commitDelay`, `sendHeldBack` sends the commit by itself.
 */
function sendCommit(pbft: PbftContext, commit: Commit): void {
  const { state, env, options } = pbft
  const origin = requestOf(state, commit.sequence, commit.digest)?.command.origin
  const needsItNow = (id: NodeId): boolean => [env.self, origin, primaryOf(state, state.view)].includes(id)
  const immediate = state.replicas.filter((id) => options.commitDelay === 0 || needsItNow(id))

  for (const id of immediate) sendTogether(pbft, id, [commit])
  if (immediate.length < state.replicas.length)
    state.unsaid[commit.sequence] = state.replicas.filter((id) => !immediate.includes(id))
}

/**
 * Called when our own commit comes back to us, which shows that it is durable. Queues it for the remaining replicas.
 */
function queueCommitForOthers({ state, env, options }: PbftContext, commit: Commit): void {
  const others = state.unsaid[commit.sequence] ?? []
  delete state.unsaid[commit.sequence]

  for (const id of others) {
    const commits = (state.heldBack[id] ??= [])
    commits.push(commit)
  }
  if (others.length > 0) env.setTimer('commits', options.commitDelay, options.commitDelay)
}

/** Sends the delayed commits that no other message has carried yet. */
export function sendHeldBack(pbft: PbftContext): void {
  // `sendTogether` adds a replica's delayed commits to whatever it is given, here nothing.
  for (const id of Object.keys(pbft.state.heldBack)) sendTogether(pbft, id, [])
}

/**
 * Collects commits until a quorum of them match. Those prove the decision, even to a replica that has not prepared the
 * request, or that is waiting for a later view.
 */
export function onCommit(pbft: PbftContext, message: Commit, from: NodeId): void {
  const { state } = pbft
  const { view, sequence, digest } = message
  if (from === pbft.env.self) queueCommitForOthers(pbft, message)

  if (!isInWindow(pbft, sequence) || sequence <= decidedOf(state)) return

  const slot = slotAt(state, sequence)
  const isRepeatedOrOlder = (slot.commits[from]?.view ?? -1) >= view
  if (slot.committed !== undefined || isRepeatedOrOlder) return
  if (!isAuthentic(pbft, 'commit', message, from)) return

  slot.commits[from] = message
  const commits = matchingSignatures(slot.commits, message, quorumOf(state))
  if (commits !== undefined) slot.committed = { view, sequence, digest, commits }
}

/** Returns `count` signatures from different replicas for this view and digest, or undefined if there are too few. */
function matchingSignatures(
  votes: Readonly<Record<NodeId, Prepare | Commit>>,
  { view, digest }: PrePrepare | Commit,
  count: number,
): readonly Signed[] | undefined {
  const signatures: Signed[] = []
  // A cluster with a single replica needs no prepares.
  if (count === 0) return signatures

  for (const signer in votes) {
    const vote = votes[signer]
    if (vote?.view === view && vote.digest === digest) signatures.push({ signer, signature: vote.signature })
    if (signatures.length === count) return signatures
  }
  return undefined
}

/**
 * Resends this replica's votes for a sequence number in the current view. They may have been lost, and after a restart
 * the replica must also count its own votes again.
 */
export function repeatVotes(pbft: PbftContext, sequence: Sequence): void {
  const { state } = pbft
  const { accepted, prepared } = state.slots[sequence] ?? {}
  if (accepted?.view !== state.view) return

  if (isPrimary(pbft)) multicast(pbft, accepted)
  else sendPrepare(pbft, signedPhase(pbft, 'prepare', accepted))
  if (prepared?.view === state.view) multicast(pbft, signedPhase(pbft, 'commit', accepted))
}
