import {
  applyMembershipSteps,
  assert,
  decodeUtf8,
  isJoint,
  present,
  simpleMembership,
  type Membership,
} from '../../core/index.ts'
import { firstViewOf, isMember, isJoining } from './configuration.ts'
import type {
  Durable,
  Entry,
  Head,
  HeadSlot,
  KnownVoters,
  Request,
  Sequence,
  Snapshot,
  StableCheckpoint,
} from './messages.ts'
import { quorumOf } from './quorums.ts'
import { beginOrdering, considerChange, enterNextConfiguration } from './reconfiguration.ts'
import {
  decidedOf,
  executedOf,
  initialState,
  isExecuted,
  slotAt,
  type PbftState,
  type Repair,
  type Slot,
  type Folding,
} from './state.ts'
import { extendedHistory, nullRequest } from './statements.ts'

// A PBFT replica's persistent state changes only by applying ("folding") a journal record. The same code runs when a
// record is created and when the journal is replayed, so a restart arrives at the same state.
//
// - The journal consists of segments. Each begins with a "head": a record that holds all persistent state except the
//   decided requests.
// - A "configuration" is a numbered period with one set of voters. `state.replicas` lists the current ones.
// - A "slot" is the state for one sequence number, that is, for one position in the log.
// - A "checkpoint" is a replica's vote on the history up to a sequence number. It is "stable" once a quorum agrees.
// - The field `executed` of a head or a snapshot holds what the requests so far have established, such as the
//   membership.
// - A replica is "joining" while its membership is empty, which it is until a peer has sent it a snapshot.
//
// A damaged disk leaves a gap in the journal. The replica then goes through a "repair": it starts over, and catches up
// from its peers without voting. The journal of a repaired replica is replayed like this:
//
//     part of the journal        state.repair        effect
//     records before the gap     undefined           They are applied.
//     the gap                    isBegun: false      `lose` discards the state, except for the voters.
//     records after the gap      isBegun: false      They are only searched for newer voters (`skipAfterGap`).
//     `repairing` with `isAnew`  isBegun: true       The state starts over from the head in this record.
//     records of the repair      isBegun: true       They are applied.
//     `repaired`                 undefined           The replica may vote again.

/** Applies a record. `Folding` is the part of a replica that this needs: its state, options and hash function. */
export function fold(pbft: Folding, record: Durable): void {
  const { repair } = pbft.state
  const isAfterGap = repair !== undefined && !repair.isBegun
  if (isAfterGap && !beginsRepair(record)) {
    skipAfterGap(pbft.state, repair, record)
    return
  }
  if (isFromEarlierConfiguration(pbft.state, record)) return

  apply(pbft, record)
  // The record may have completed a change of voters. If it has not, this does nothing.
  enterNextConfiguration(pbft)
}

// Handling a gap in the journal

/** Handles data loss on disk: the replica discards all its state except who its peers are. */
export function lose(state: PbftState): void {
  resetState(state, knownVotersOf(state))
}

/** The newest voters that the replica knows of. During a repair, they may come from the damaged disk. */
export function knownVotersOf(state: PbftState): KnownVoters {
  const { membership, configuration } = repairAhead(state) ?? state
  return { membership, configuration }
}

/**
 * A repair remembers the membership that it found on the damaged disk, while `state.membership` starts over and catches
 * up. This returns the repair for as long as its membership may be the newer of the two, and otherwise undefined.
 */
export function repairAhead(state: PbftState): Repair | undefined {
  const { repair, bound, snapshot, configuration } = state

  // A replica that catches up from a peer's snapshot has no membership until it has installed the snapshot.
  if (isJoining(state)) return repair

  // Without a snapshot, the replica replays the peers' log from the first request, and so passes through outdated peer
  // addresses. It has caught up once it executes a request that it signed after the loss, which is what sets `bound`.
  const isReplaying = bound === undefined && snapshot === undefined && configuration === repair?.configuration
  return isReplaying ? repair : undefined
}

/** Discards the state, and marks the replica as needing a repair. It remembers only the given voters. */
function resetState(state: PbftState, { membership, configuration }: KnownVoters): void {
  // While a change of voters is only scheduled, the membership is "joint", and the outgoing voters still vote.
  const voters = isJoint(membership) ? membership.outgoing : membership.voters
  // A replica that was still joining has an empty membership, so it keeps the voters that it was introduced to.
  const replicas = voters.length === 0 ? state.replicas : voters

  // With an empty membership, the replica waits for a snapshot. In the first configuration the peers may have none yet,
  // so it keeps the cluster's initial membership (`first`), from which it can replay every request.
  const first = configuration === 0 ? state.first : undefined
  const repair = { membership, configuration, isBegun: false }
  Object.assign(state, initialState(replicas), { membership: first ?? simpleMembership([]), first, repair })
}

/** Whether no head has been applied yet. Until then, the replica does not know any voters. */
function isBlank(state: PbftState): boolean {
  return state.replicas.length === 0
}

/** Whether this is the record with which a repair starts, as opposed to a later segment head during that repair. */
function beginsRepair(record: Durable): boolean {
  return record.type === 'repairing' && record.isAnew
}

/** Handles a record that follows a gap in the journal. It is not applied, but it may name newer voters. */
function skipAfterGap(state: PbftState, repair: Repair, record: Durable): void {
  if (record.type === 'head') {
    skipHead(state, repair, record, record.executed)
  } else if (record.type === 'repairing') {
    // This record wraps a head that was written during an earlier repair. The newest voters are in the record itself.
    skipHead(state, repair, record.head, record)
  } else if (record.type === 'snapshot') {
    skipSnapshot(state, repair, record.snapshot)
  }
}

/**
 * Keeps the newer voters: those that the head names, or those that `repair` has remembered so far. A head is newer than
 * all records before it, so its voters win even if they are of the same configuration.
 */
function skipHead(state: PbftState, repair: Repair, head: Head, namedVoters: KnownVoters): void {
  // The record with the cluster's initial membership may have been in the gap.
  state.first ??= head.first

  const isAtLeastAsNew = namedVoters.configuration >= repair.configuration
  resetState(state, isAtLeastAsNew || isBlank(state) ? namedVoters : repair)
}

/** A snapshot may be older than the head before it, so its voters are taken only from a later configuration. */
function skipSnapshot(state: PbftState, repair: Repair, { executed }: Snapshot): void {
  const isNewer = executed.configuration > repair.configuration
  resetState(state, isNewer || isBlank(state) ? executed : repair)
}

// The effect of each type of record

function apply(pbft: Folding, record: Durable): void {
  const { state } = pbft
  switch (record.type) {
    case 'prePrepared': {
      const { prePrepare, request } = record
      const slot = slotAt(state, prePrepare.sequence)
      slot.accepted = prePrepare
      if (request !== undefined) slot.requests[prePrepare.digest] = request
      return
    }
    case 'voting':
      // In this view, and up to the sequence number `through`, the replica may send prepares before they are on disk.
      state.voting = { view: record.view, through: record.through }
      return
    case 'prepared':
      slotAt(state, record.certificate.sequence).prepared = record.certificate
      return
    case 'decided': {
      const { certificate } = record
      // A record can be queued for writing while a new head is written. That head then already covers the decision.
      if (certificate.sequence <= decidedOf(state)) return

      // The record leaves out the request if an earlier record has stored it.
      const storedRequest = state.slots[certificate.sequence]?.requests[certificate.digest]
      foldDecided(pbft, { certificate, request: record.request ?? storedRequest })
      return
    }
    case 'checkpoint':
      state.checkpoint = record.checkpoint
      return
    case 'stable':
      // A stable checkpoint proves everything up to it, so the slots up to it are no longer needed.
      state.stable = record.stable
      for (const sequence of Object.keys(state.slots).map(Number))
        if (sequence <= record.stable.sequence) delete state.slots[sequence]
      return
    case 'viewChange':
      // The view advances as soon as the replica asks for it. `changing` stays set until that view starts.
      state.view = record.viewChange.view
      state.changing = record.viewChange
      return
    case 'newView':
      state.view = record.newView.view
      state.newView = record.newView
      state.changing = undefined
      return
    case 'snapshot':
      foldSnapshot(state, record.snapshot, record.through)
      return
    case 'head':
      // Only the first head matters. Later ones repeat what the records before them have established.
      if (isBlank(state)) foldHead(state, record)
      return
    case 'repairing':
      // Likewise, the head in this record matters only if it is the first, or if it begins a repair.
      if (isBlank(state) || record.isAnew) foldRepairing(state, record.head, record)
      return
    case 'repaired':
      state.repair = undefined
      return
    // A mark changes no state. The journal writes one only to show that the records before it were synced.
    case 'mark':
  }
}

/** Starts over from this head, with a repair under way. */
function foldRepairing(state: PbftState, head: Head, { membership, configuration }: KnownVoters): void {
  Object.assign(state, initialState([]), { repair: { membership, configuration, isBegun: true } })
  foldHead(state, head)
}

/**
 * Whether the record belongs to an earlier configuration, whose votes must not be restored. This can happen because a
 * segment head may be newer than the records after it, which were still queued when it was written.
 */
function isFromEarlierConfiguration(state: PbftState, record: Durable): boolean {
  const { configuration, since } = state
  // Each configuration has its own range of views, and begins at the checkpoint `since`.
  const firstView = firstViewOf(configuration)
  switch (record.type) {
    case 'prePrepared':
      return record.prePrepare.view < firstView
    case 'voting':
      return record.view < firstView
    case 'prepared':
      return record.certificate.view < firstView
    case 'viewChange':
      return record.viewChange.view < firstView
    case 'newView':
      return record.newView.view < firstView
    case 'checkpoint':
      return record.checkpoint.sequence <= since.sequence
    case 'stable':
      return record.stable.sequence <= since.sequence || (configuration > 0 && !hasQuorumOf(state, record.stable))
    case 'decided':
    case 'snapshot':
    case 'head':
    case 'repairing':
    case 'repaired':
    case 'mark':
      return false
  }
}

/**
 * A lagging replica may accept a checkpoint of the next configuration, if its signers are a quorum of the voters that it
 * still knows. That proof may be worthless among the new voters, who would then reject its view-change messages.
 */
function hasQuorumOf(state: PbftState, { votes }: StableCheckpoint): boolean {
  return votes.length >= quorumOf(state) && votes.every(({ signer }) => state.replicas.includes(signer))
}

/** Appends a decision to the log, and updates the state that depends on the decided requests. */
function foldDecided(pbft: Folding, { certificate, request }: Entry): void {
  const { state, env, options } = pbft
  const { sequence, digest } = certificate
  assert(sequence === decidedOf(state) + 1, 'requests must be executed in sequence-number order')
  assert(
    (request === undefined) === (digest === nullRequest),
    'a decided request must be available, unless it is the null request',
  )

  // A duplicate, or a request from a former member, takes up its sequence number but has no effect.
  const takesEffect = request !== undefined && isMember(state, request.command.origin) && !isExecuted(state, request)
  if (takesEffect) {
    // `origin` is the member that has made the request. It numbers its own requests, in `command.sequence`.
    state.lastExecuted[request.command.origin] = request.command.sequence
    // A request holds either client operations, or its member's own metadata, called its "contact".
    if (request.content === 'contact') state.membership = withContact(state.membership, request, options)
  }

  state.log.push({ certificate, request, executed: takesEffect, membership: state.membership })
  state.history = extendedHistory(env, state.history, digest)
  state.bytesSince += request?.command.bytes.length ?? 0

  // Two kinds of requests can change the membership. One is new metadata, because that is where a member states its
  // consent to a change. The other is a new member's first request, with which it becomes a voter.
  const mayChangeMembership = takesEffect && (request.content === 'contact' || state.membership.joining.length > 0)
  if (mayChangeMembership) considerChange(pbft, sequence)

  scheduleSnapshotIfDue(pbft, sequence)
}

/**
 * A snapshot is due at the first checkpoint after enough requests or bytes. This function only describes the snapshot,
 * in `state.due`. The running replica finds the description there, and takes the snapshot.
 */
function scheduleSnapshotIfDue({ state, options }: Folding, sequence: Sequence): void {
  // `snapshotDue` is the sequence number at which the previous snapshot became due.
  const requestsSince = sequence - state.snapshotDue
  const isDue = requestsSince >= options.snapshotInterval || state.bytesSince >= options.snapshotBytes
  if (!isDue || sequence % options.checkpointInterval !== 0) return

  state.snapshotDue = sequence
  state.bytesSince = 0
  state.due = {
    // Other protocols identify a snapshot by its index and term. PBFT has no terms.
    id: { index: sequence, term: 0, membership: state.membership },
    executed: executedOf(state),
    // Vouchers are the signatures of replicas that have written the same snapshot.
    vouchers: [],
  }
}

/**
 * Updates the sender's own member metadata. A faulty member can publish anything, so invalid metadata is ignored
 * instead of stopping the replica.
 */
function withContact(
  membership: Membership,
  { command }: Request,
  { isContact = () => true }: Folding['options'],
): Membership {
  const contact = decodeUtf8(command.bytes)
  if (!isContact(contact, membership.contacts[command.origin])) return membership
  // The member keeps its role, and only its metadata changes.
  return applyMembershipSteps(membership, [{ id: command.origin, become: 'same', contact }])
}

/**
 * Makes this the latest snapshot. One that is ahead of this replica's decisions must have come from a peer, and
 * replaces the log. Otherwise the log is only shortened, up to the sequence number `through`.
 */
function foldSnapshot(state: PbftState, snapshot: Snapshot, through: number): void {
  state.snapshot = snapshot

  if (snapshot.id.index > decidedOf(state)) continueFromSnapshot(state, snapshot)
  else discardLogThrough(state, through)
}

/** Replaces the whole log with a peer's snapshot. */
function continueFromSnapshot(state: PbftState, { id, executed }: Snapshot): void {
  const isSameConfiguration = !isJoining(state) && executed.configuration === state.configuration
  state.log = []
  state.compacted = id.index
  restoreExecutedState(state, executed)

  // The snapshot has moved the replica into a new configuration, which starts in its own first view, without any votes.
  if (!isSameConfiguration) beginOrdering(state)
}

/** Discards the decided requests up to `through`. The log begins after the sequence number `compacted`. */
function discardLogThrough(state: PbftState, through: Sequence): void {
  state.log.splice(0, through - state.compacted)
  state.compacted = Math.max(state.compacted, through)

  // A "seal" is the last stable checkpoint of an earlier configuration, and proves its end to a lagging replica. One
  // that lags behind the start of the log gets the snapshot instead, so it needs no seal from before that point.
  state.seals = state.seals.filter(({ sequence }) => sequence >= state.compacted)
}

/** Restores what the executed requests have established. `lastExecuted` is copied, because it is changed in place. */
function restoreExecutedState(state: PbftState, executed: Snapshot['executed']): void {
  Object.assign(state, executed, { lastExecuted: { ...executed.lastExecuted } })
}

/** Restores the persistent state from a segment head. The decided requests before the head are not in the log. */
function foldHead(state: PbftState, head: Head): void {
  const { replicas, view, changing, newView, stable, seals, checkpoint, snapshot, decided, executed, voting, slots } =
    head
  Object.assign(state, { replicas, view, changing, newView, stable, seals, checkpoint, snapshot, voting })

  state.log = []
  state.compacted = decided
  restoreExecutedState(state, executed)
  // If nothing has been decided, the current membership is still the initial one.
  state.first = decided === 0 && !isJoining(state) ? state.membership : head.first

  for (const { sequence, accepted, prepared, requests } of slots) {
    const slot = slotAt(state, sequence)
    slot.accepted = accepted
    slot.prepared = prepared
    for (const { digest, request } of requests) slot.requests[digest] = request
  }
}

// Copying the persistent state

/** Copies the persistent part of a state. Further records can be applied to the copy. */
export function durablePart(state: PbftState): PbftState {
  // `slotAt` creates an empty slot in the state that it is given, here a temporary one.
  const emptySlot = (): Slot => slotAt(initialState([]), 0)
  const slots: PbftState['slots'] = {}
  for (const [sequence, { accepted, prepared, requests }] of Object.entries(state.slots))
    slots[Number(sequence)] = { ...emptySlot(), accepted, prepared, requests: { ...requests } }

  const {
    replicas,
    view,
    changing,
    newView,
    stable,
    seals,
    checkpoint,
    log,
    compacted,
    snapshot,
    due,
    first,
    repair,
    voting,
  } = state
  return {
    ...initialState(replicas),
    ...executedOf(state),
    seals,
    view,
    changing,
    newView,
    stable,
    checkpoint,
    compacted,
    snapshot,
    due,
    first,
    repair,
    voting,
    lastExecuted: { ...state.lastExecuted },
    slots,
    log: [...log],
  }
}

/** Builds a segment head: all persistent state except the decided requests. */
export function headOf(state: PbftState): Head {
  const { replicas, view, changing, newView, stable, seals, checkpoint, snapshot, voting } = state
  const decided = decidedOf(state)

  const slots: HeadSlot[] = []
  for (const [key, { accepted, prepared, requests }] of Object.entries(state.slots)) {
    const sequence = Number(key)
    // Keep only the undecided slots in which this replica has voted.
    if (sequence <= decided || (accepted === undefined && prepared === undefined)) continue
    const storedRequests = Object.entries(requests).map(([digest, request]) => ({ digest, request }))
    slots.push({ sequence, accepted, prepared, requests: storedRequests })
  }

  const executed = executedOf(state)
  const copiedFields = { replicas, view, changing, newView, stable, seals, checkpoint, snapshot }
  // Only a repair in the first configuration needs the initial membership.
  const first = state.configuration === 0 ? state.first : undefined
  return { type: 'head', ...copiedFields, decided, executed, voting, first, slots }
}

// Checking a new record before it is applied

/** Asserts that the record does not contradict anything that this replica has already sent. */
export function assertForward(state: PbftState, record: Durable): void {
  switch (record.type) {
    case 'prePrepared': {
      const { view, sequence } = record.prePrepare
      const acceptedView = state.slots[sequence]?.accepted?.view
      // `changing` is set while the replica waits for `state.view` to start.
      assert(state.changing === undefined && view === state.view, 'a pre-prepare must be accepted in its own view')
      return assert(
        acceptedView === undefined || acceptedView < view,
        'only one pre-prepare may be accepted per view and sequence number',
      )
    }
    case 'voting':
      return assert(record.view === state.view, 'a replica may vote only in its current view')
    case 'prepared': {
      const { view, sequence, digest } = record.certificate
      const accepted = present(state.slots[sequence]?.accepted, 'a request must be pre-prepared before it is prepared')
      return assert(accepted.view === view && accepted.digest === digest, 'the certificate must match the pre-prepare')
    }
    case 'stable':
      // "Low watermark" is the PBFT paper's name for the sequence number of the stable checkpoint.
      return assert(record.stable.sequence > state.stable.sequence, 'the low watermark must increase')
    case 'viewChange':
      return assert(record.viewChange.view > state.view, 'a view may be requested only once')
    case 'newView': {
      const { view } = record.newView
      const isAwaited = state.changing !== undefined && view === state.view
      return assert(view > state.view || isAwaited, 'a view may be entered only once')
    }
    case 'checkpoint':
      return assert(record.checkpoint.sequence === decidedOf(state), 'a checkpoint must be at the last decision')
    case 'snapshot': {
      const { snapshot, through } = record
      const { index } = snapshot.id
      // A view change may need any request after the stable checkpoint, so a snapshot must not go beyond that. One from
      // a later configuration may, because the views of this configuration are then over.
      const isFromLaterConfiguration = isJoining(state) || snapshot.executed.configuration > state.configuration
      return assert(
        through <= index && (index <= state.stable.sequence || isFromLaterConfiguration),
        'requests may be discarded only if a snapshot covers them and no view change needs them',
      )
    }
    case 'head':
      return assert(false, 'only the journal may write segment heads')
    case 'decided':
      return assert(record.certificate.sequence === decidedOf(state) + 1, 'requests must be executed in order')
    case 'repairing':
    case 'repaired':
    case 'mark':
      return undefined
  }
}
