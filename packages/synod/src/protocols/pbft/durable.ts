import {
  applyMembershipSteps,
  assert,
  decodeUtf8,
  isJoint,
  present,
  simpleMembership,
  type Membership,
} from '../../core/index.ts'
import { firstViewOf, isMember, isNewcomer } from './configuration.ts'
import type { Durable, Entry, Head, KnownVoters, Request, Snapshot } from './messages.ts'
import { beginOrdering, considerChange, enterNextConfiguration } from './reconfiguration.ts'
import {
  decidedOf,
  executedOf,
  initialState,
  isExecuted,
  slotAt,
  type PbftState,
  type Repair,
  type Folding,
} from './state.ts'
import { extendedHistory, nullRequest } from './statements.ts'

/** Applies a record to the state: while the replica runs, and when it reads its journal again. */
export function fold(pbft: Folding, record: Durable): void {
  const { repair } = pbft.state
  if (repair?.isBegun === false && !beginsRepair(record)) return skip(pbft.state, repair, record)
  if (isOver(pbft.state, record)) return
  apply(pbft, record)
  enterNextConfiguration(pbft)
}

/** The disk has lost something, so the replica forgets all but its peers. */
export function lose(state: PbftState): void {
  beginAnew(state, knownVotersOf(state))
}

export function knownVotersOf(state: PbftState): KnownVoters {
  const { membership, configuration } = repairAhead(state) ?? state
  return { membership, configuration }
}

/**
 * The repair, while the membership on the damaged disk may be newer than the executed one. A replica that begins with the
 * first request goes through addresses that its peers have left, until it executes a request that it has signed since.
 */
export function repairAhead(state: PbftState): Repair | undefined {
  const { repair, bound, snapshot, configuration } = state
  const isReplaying = bound === undefined && snapshot === undefined && configuration === repair?.configuration
  return isNewcomer(state) || isReplaying ? repair : undefined
}

/** It waits for a snapshot, like a newcomer. While the first voters are in force, the others may have none yet. */
function beginAnew(state: PbftState, { membership, configuration }: KnownVoters): void {
  const first = configuration === 0 ? state.first : undefined
  const voters = isJoint(membership) ? membership.outgoing : membership.voters
  const repair = { membership, configuration, isBegun: false }
  const blank = initialState(voters.length === 0 ? state.replicas : voters)
  Object.assign(state, blank, { membership: first ?? simpleMembership([]), first, repair })
}

function beginsRepair(record: Durable): boolean {
  return record.type === 'repairing' && record.isAnew
}

/** A record behind the hole may name newer voters. The hole may have taken the first membership, which a head repeats. */
function skip(state: PbftState, repair: Repair, record: Durable): void {
  let named: KnownVoters
  if (record.type === 'repairing') named = record
  else if (record.type === 'head') named = record.executed
  else if (record.type === 'snapshot') named = record.snapshot.executed
  else return
  const head = record.type === 'repairing' ? record.head : record
  if (head.type === 'head') state.first ??= head.first
  // A snapshot may be older than the head before it.
  const isNewer = named.configuration >= repair.configuration + (head.type === 'head' ? 0 : 1)
  beginAnew(state, isNewer || state.replicas.length === 0 ? named : repair)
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
      // The head of a segment tells it already: this record waited for the disk while the head was written.
      if (certificate.sequence <= decidedOf(state)) return
      const known = state.slots[certificate.sequence]?.requests[certificate.digest]
      return foldDecided(pbft, { certificate, request: record.request ?? known })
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
      return foldSnapshot(state, record.snapshot, record.through)
    case 'head':
      // The later heads of a journal repeat what the records before them have told.
      if (state.replicas.length === 0) foldHead(state, record)
      return
    case 'repairing':
      if (state.replicas.length > 0 && !record.isAnew) return
      Object.assign(state, initialState([]), {
        repair: { membership: record.membership, configuration: record.configuration, isBegun: true },
      })
      return foldHead(state, record.head)
    case 'repaired':
      state.repair = undefined
      return
    case 'mark':
  }
}

/**
 * The head of a segment may be newer than the records behind it, which waited for the disk. Votes of an earlier
 * configuration must not come back.
 */
function isOver({ configuration, since }: PbftState, record: Durable): boolean {
  const first = firstViewOf(configuration)
  switch (record.type) {
    case 'prePrepared':
      return record.prePrepare.view < first
    case 'voting':
      return record.view < first
    case 'prepared':
      return record.certificate.view < first
    case 'viewChange':
      return record.viewChange.view < first
    case 'newView':
      return record.newView.view < first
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

function foldDecided(pbft: Folding, { certificate, request }: Entry): void {
  const { state, env, options } = pbft
  const { sequence, digest } = certificate
  assert(sequence === decidedOf(state) + 1, 'requests are executed in the order of their sequence numbers')
  assert((request === undefined) === (digest === nullRequest), 'a decided request is known')
  const executed = request !== undefined && isMember(state, request.command.origin) && !isExecuted(state, request)
  if (executed) {
    state.lastExecuted[request.command.origin] = request.command.sequence
    if (request.content === 'contact') state.membership = withContact(state.membership, request, options)
  }
  state.log.push({ certificate, request, executed })
  state.history = extendedHistory(env, state.history, digest)
  state.bytesSince += request?.command.bytes.length ?? 0
  if (executed && (request.content === 'contact' || state.membership.joining.length > 0)) considerChange(pbft, sequence)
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
 * A member publishes its own contact, and no other. A liar may publish anything, and every replica has to go on with
 * what it publishes.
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

/** If the snapshot has more than the replica has decided, it came from the others and replaces the log. */
function foldSnapshot(state: PbftState, snapshot: Snapshot, through: number): void {
  const { index } = snapshot.id
  state.snapshot = snapshot
  if (index > decidedOf(state)) {
    const isFollowing = !isNewcomer(state) && snapshot.executed.configuration === state.configuration
    state.log = []
    state.compacted = index
    beginWith(state, snapshot.executed)
    if (!isFollowing) beginOrdering(state)
    return
  }
  state.log.splice(0, through - state.compacted)
  state.compacted = Math.max(state.compacted, through)
  // A replica that lacks what is forgotten here follows by the snapshot.
  state.seals = state.seals.filter(({ sequence }) => sequence >= state.compacted)
}

function beginWith(state: PbftState, executed: Snapshot['executed']): void {
  Object.assign(state, executed, { lastExecuted: { ...executed.lastExecuted } })
}

function foldHead(state: PbftState, head: Head): void {
  const { replicas, view, changing, newView, stable, seals, checkpoint, snapshot, decided, executed, voting, slots } =
    head
  Object.assign(state, { replicas, view, changing, newView, stable, seals, checkpoint, snapshot, voting })
  state.log = []
  state.compacted = decided
  beginWith(state, executed)
  state.first = decided === 0 && !isNewcomer(state) ? state.membership : head.first
  for (const { sequence, accepted, prepared, requests } of slots) {
    const slot = slotAt(state, sequence)
    slot.accepted = accepted
    slot.prepared = prepared
    for (const { digest, request } of requests) slot.requests[digest] = request
  }
}

/** A copy of the persistent part of a state, to which further records can be applied. */
export function durablePart(state: PbftState): PbftState {
  const slots = Object.entries(state.slots).map(([key, { accepted, prepared, requests }]) => {
    const slot = { ...slotAt(initialState([]), 0), accepted, prepared, requests: { ...requests } }
    return [Number(key), slot] as const
  })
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
    slots: Object.fromEntries(slots),
    log: [...log],
  }
}

/** Everything but the decided requests, for the head of a segment. */
export function headOf(state: PbftState): Head {
  const { replicas, view, changing, newView, stable, seals, checkpoint, snapshot, voting } = state
  const decided = decidedOf(state)
  const slots = Object.entries(state.slots).flatMap(([key, { accepted, prepared, requests }]) => {
    const sequence = Number(key)
    if (sequence <= decided || (accepted === undefined && prepared === undefined)) return []
    const kept = Object.entries(requests).map(([digest, request]) => ({ digest, request }))
    return [{ sequence, accepted, prepared, requests: kept }]
  })
  const executed = executedOf(state)
  const own = { replicas, view, changing, newView, stable, seals, checkpoint, snapshot }
  const first = state.configuration === 0 ? state.first : undefined
  return { type: 'head', ...own, decided, executed, voting, first, slots }
}

/** A running replica never contradicts its earlier messages. */
export function assertForward(state: PbftState, record: Durable): void {
  switch (record.type) {
    case 'prePrepared': {
      const { view, sequence } = record.prePrepare
      const before = state.slots[sequence]?.accepted?.view
      assert(state.changing === undefined && view === state.view, 'a pre-prepare is accepted in the view that it names')
      return assert(
        before === undefined || before < view,
        'one pre-prepare is accepted for a view and a sequence number',
      )
    }
    case 'voting':
      return assert(record.view === state.view, 'a replica votes in its own view')
    case 'prepared': {
      const { view, sequence, digest } = record.certificate
      const accepted = present(state.slots[sequence]?.accepted, 'only what was pre-prepared is prepared')
      return assert(accepted.view === view && accepted.digest === digest, 'the accepted pre-prepare is prepared')
    }
    case 'stable':
      return assert(record.stable.sequence > state.stable.sequence, 'the low water mark only rises')
    case 'viewChange':
      return assert(record.viewChange.view > state.view, 'a view is asked for once')
    case 'newView': {
      const { view } = record.newView
      const isAwaited = state.changing !== undefined && view === state.view
      return assert(view > state.view || isAwaited, 'a view is entered once')
    }
    case 'checkpoint':
      return assert(record.checkpoint.sequence === decidedOf(state), 'a checkpoint is of what is executed')
    case 'snapshot': {
      const { snapshot, through } = record
      const { index } = snapshot.id
      const isOfOthers = isNewcomer(state) || snapshot.executed.configuration > state.configuration
      return assert(
        through <= index && (index <= state.stable.sequence || isOfOthers),
        'only what a snapshot covers and no view change needs is forgotten',
      )
    }
    case 'head':
      return assert(false, 'the journal itself writes the heads of its segments')
    case 'decided':
      return assert(record.certificate.sequence === decidedOf(state) + 1, 'requests are executed in their order')
    case 'repairing':
    case 'repaired':
    case 'mark':
      return undefined
  }
}
