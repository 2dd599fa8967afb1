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
import type { Durable, Entry, Head, HeadSlot, KnownVoters, Request, Sequence, Snapshot } from './messages.ts'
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

// A replica's persistent state changes only by applying ("folding") a journal record. The same code runs when a record
// is created and when the journal is replayed, so a restart arrives at the same state.
//
// The journal consists of segments. Each begins with a "head", a record that holds all persistent state except the
// decided requests. If the journal has a gap, the replica discards its state and begins a repair (`repair.ts`).
//
// A "configuration" is a numbered period with one set of voters, which are in `state.replicas`. That list is empty
// until the first head has been applied.

/** Applies a record to the state, both at run time and when replaying the journal. */
export function fold(pbft: Folding, record: Durable): void {
  const { repair } = pbft.state
  if (repair?.isBegun === false && !beginsRepair(record)) {
    skipAfterGap(pbft.state, repair, record)
    return
  }
  if (isFromEarlierConfiguration(pbft.state, record)) return

  apply(pbft, record)
  enterNextConfiguration(pbft)
}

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
 * Returns the repair state if the voters that were found on the damaged disk are to be used instead of
 * `state.membership`, and otherwise undefined. That is the case while the replica waits for a snapshot, and while it
 * replays the log from the start. A replay passes through outdated peer addresses, until the replica executes a request
 * that it signed after the loss, which sets `bound`.
 */
export function repairAhead(state: PbftState): Repair | undefined {
  const { repair, bound, snapshot, configuration } = state
  const isReplaying = bound === undefined && snapshot === undefined && configuration === repair?.configuration
  return isJoining(state) || isReplaying ? repair : undefined
}

/**
 * Resets the state to wait for a snapshot, like a joining member. In the initial configuration the peers may have no
 * snapshot yet, so the replica keeps the initial membership and can replay from the first request.
 */
function resetState(state: PbftState, { membership, configuration }: KnownVoters): void {
  const first = configuration === 0 ? state.first : undefined
  const voters = isJoint(membership) ? membership.outgoing : membership.voters
  const repair = { membership, configuration, isBegun: false }
  const blank = initialState(voters.length === 0 ? state.replicas : voters)
  Object.assign(state, blank, { membership: first ?? simpleMembership([]), first, repair })
}

/** Whether this is the record with which a repair starts, as opposed to a later segment head during that repair. */
function beginsRepair(record: Durable): boolean {
  return record.type === 'repairing' && record.isAnew
}

/**
 * Skips a record that follows a gap in the journal, but keeps any newer voters that it names. It also recovers the
 * initial membership from a segment head, in case the gap contained it.
 */
function skipAfterGap(state: PbftState, repair: Repair, record: Durable): void {
  let namedVoters: KnownVoters
  if (record.type === 'repairing') namedVoters = record
  else if (record.type === 'head') namedVoters = record.executed
  else if (record.type === 'snapshot') namedVoters = record.snapshot.executed
  else return

  const head = record.type === 'repairing' ? record.head : record
  if (head.type === 'head') state.first ??= head.first

  // A snapshot may be older than the segment head that precedes it. Its voters therefore count as newer only if they
  // belong to a later configuration, while those of a head also count for the same one.
  const isNewer = namedVoters.configuration >= repair.configuration + (head.type === 'head' ? 0 : 1)
  resetState(state, isNewer || state.replicas.length === 0 ? namedVoters : repair)
}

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
      state.voting = { view: record.view, through: record.through }
      return
    case 'prepared':
      slotAt(state, record.certificate.sequence).prepared = record.certificate
      return
    case 'decided': {
      const { certificate } = record
      // The segment head already covers this decision: the record was still queued when the head was written.
      if (certificate.sequence <= decidedOf(state)) return

      const known = state.slots[certificate.sequence]?.requests[certificate.digest]
      foldDecided(pbft, { certificate, request: record.request ?? known })
      return
    }
    case 'checkpoint':
      state.checkpoint = record.checkpoint
      return
    case 'stable':
      state.stable = record.stable
      for (const sequence of Object.keys(state.slots).map(Number))
        if (sequence <= record.stable.sequence) delete state.slots[sequence]
      return
    case 'viewChange':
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
      // Later segment heads only repeat what the preceding records established.
      if (state.replicas.length === 0) foldHead(state, record)
      return
    case 'repairing':
      // As above, a later head of a repair that is already under way adds nothing.
      if (state.replicas.length > 0 && !record.isAnew) return
      Object.assign(state, initialState([]), {
        repair: { membership: record.membership, configuration: record.configuration, isBegun: true },
      })
      foldHead(state, record.head)
      return
    case 'repaired':
      state.repair = undefined
      return
    // A mark changes no state.
    case 'mark':
  }
}

/**
 * Whether the record belongs to an earlier configuration, whose votes must not be restored. This can happen because a
 * segment head may be newer than the records after it, which were still queued when it was written.
 */
function isFromEarlierConfiguration({ configuration, since }: PbftState, record: Durable): boolean {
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
      return record.stable.sequence <= since.sequence
    case 'decided':
    case 'snapshot':
    case 'head':
    case 'repairing':
    case 'repaired':
    case 'mark':
      return false
  }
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
  const executed = request !== undefined && isMember(state, request.command.origin) && !isExecuted(state, request)
  if (executed) {
    state.lastExecuted[request.command.origin] = request.command.sequence
    if (request.content === 'contact') state.membership = withContact(state.membership, request, options)
  }

  state.log.push({ certificate, request, executed, membership: state.membership })
  state.history = extendedHistory(env, state.history, digest)
  state.bytesSince += request?.command.bytes.length ?? 0

  // Metadata may hold consent to a membership change, and a joining member's first request makes it a voter.
  const mayChangeMembership = executed && (request.content === 'contact' || state.membership.joining.length > 0)
  if (mayChangeMembership) considerChange(pbft, sequence)

  scheduleSnapshotIfDue(pbft, sequence)
}

/** A snapshot is due at the first checkpoint after enough requests or bytes. `snapshots.ts` then takes it. */
function scheduleSnapshotIfDue({ state, options }: Folding, sequence: Sequence): void {
  const isDue = sequence - state.snapshotDue >= options.snapshotInterval || state.bytesSince >= options.snapshotBytes
  if (!isDue || sequence % options.checkpointInterval !== 0) return

  state.snapshotDue = sequence
  state.bytesSince = 0
  state.due = {
    id: { index: sequence, term: 0, membership: state.membership },
    executed: executedOf(state),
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
  return applyMembershipSteps(membership, [{ id: command.origin, become: 'same', contact }])
}

/**
 * Makes this the latest snapshot, and discards the decided requests up to `through`. A snapshot that is ahead of this
 * replica's decisions came from a peer, and replaces the whole log.
 */
function foldSnapshot(state: PbftState, snapshot: Snapshot, through: number): void {
  const { index } = snapshot.id
  state.snapshot = snapshot

  if (index > decidedOf(state)) {
    const isSameConfiguration = !isJoining(state) && snapshot.executed.configuration === state.configuration
    state.log = []
    state.compacted = index
    restoreExecutedState(state, snapshot.executed)
    if (!isSameConfiguration) beginOrdering(state)
    return
  }

  state.log.splice(0, through - state.compacted)
  state.compacted = Math.max(state.compacted, through)
  // A replica that needs the discarded proofs catches up from the snapshot instead.
  state.seals = state.seals.filter(({ sequence }) => sequence >= state.compacted)
}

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

/** Copies the persistent part of a state. Further records can be applied to the copy. */
export function durablePart(state: PbftState): PbftState {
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
    if (sequence <= decided || (accepted === undefined && prepared === undefined)) continue
    const storedRequests = Object.entries(requests).map(([digest, request]) => ({ digest, request }))
    slots.push({ sequence, accepted, prepared, requests: storedRequests })
  }

  const executed = executedOf(state)
  const unchanged = { replicas, view, changing, newView, stable, seals, checkpoint, snapshot }
  const first = state.configuration === 0 ? state.first : undefined
  return { type: 'head', ...unchanged, decided, executed, voting, first, slots }
}

/** Asserts that the record does not contradict anything that this replica has already sent. */
export function assertForward(state: PbftState, record: Durable): void {
  switch (record.type) {
    case 'prePrepared': {
      const { view, sequence } = record.prePrepare
      const acceptedView = state.slots[sequence]?.accepted?.view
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
