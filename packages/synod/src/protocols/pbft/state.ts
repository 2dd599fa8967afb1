import {
  simpleMembership,
  type Digest,
  type Digests,
  type Membership,
  type NodeId,
  type ReadId,
  type Signature,
} from '../../core/index.ts'
import type {
  Checkpoint,
  Commit,
  CommitCertificate,
  Durable,
  Entry,
  ExecutedState,
  KnownVoters,
  NewView,
  NextVoters,
  Prepare,
  PreparedCertificate,
  PrePrepare,
  Request,
  Sequence,
  Snapshot,
  StableCheckpoint,
  View,
  ViewChange,
  Voting,
} from './messages.ts'
import type { PbftOptions } from './options.ts'
import { nullRequest } from './statements.ts'

/** What a replica has stored about one sequence number above its stable checkpoint. */
export interface Slot {
  // Persistent

  /** The pre-prepare that the replica accepted in its highest view. It accepts one in each view. */
  accepted: PrePrepare | undefined
  /** The certificate of the highest view in which this replica prepared a request. */
  prepared: PreparedCertificate | undefined
  /**
   * All requests that it has accepted for this number. Another replica may have a certificate for any of them, and a
   * new view may choose that request.
   */
  requests: Record<Digest, Request>

  // Volatile

  /** A pre-prepare of the current view whose request has not arrived. */
  proposed: PrePrepare | undefined
  /** A request that was received because `proposed` or `committed` names it, and that is not the newest of its member. */
  arrived: { readonly digest: Digest; readonly request: Request } | undefined
  /** The newest prepare of each backup. */
  prepares: Record<NodeId, Prepare>
  /** The newest commit of each replica. */
  commits: Record<NodeId, Commit>
  committed: CommitCertificate | undefined
}

/** `executed`: false if this request, or a newer one of the same member, was executed before. */
export interface LoggedEntry extends Entry {
  readonly executed: boolean
}

/** A request that is not executed yet. */
export interface Waiting {
  readonly request: Request
  readonly digest: Digest
  /** How often the status timer has fired since the replica received the request, or since the view started. */
  age: number
  /** The same, with the requests of its member that this one has replaced. */
  ageOfOrigin: number
}

/** What the view-change timer waits for: the new-view, the execution of this request, or the decision of this number. */
export type Awaited =
  | 'newView'
  | { readonly origin: NodeId; readonly sequence: number }
  | { readonly decided: Sequence }

/** A linearizable read that is under way here. */
export interface PendingRead {
  readonly id: ReadId
  /** How far each replica has voted to commit. */
  answers: Record<NodeId, Sequence>
  /** The first own request that was signed after the read began. */
  request: number | undefined
}

/** The whole state of a replica. */
export interface PbftState {
  /** The voters, sorted. Empty until the first record names them. A newcomer was told them (`isNewcomer`). */
  replicas: readonly NodeId[]

  // Persistent: only changed by applying a record that is persisted (durable.ts).

  /** The highest view that the replica has asked for or entered. */
  view: View
  /** Its view-change for `view`; undefined once the view has started here. */
  changing: ViewChange | undefined
  /** The new-view of its newest view; undefined in view 0, which needs none. */
  newView: NewView | undefined
  /** Its sequence number is the low water mark, h. */
  stable: StableCheckpoint
  /**
   * Proofs that earlier configurations are over, for replicas that have missed it. Each such replica can verify only the
   * one of its own configuration, so all are kept that it may need to follow the log.
   */
  seals: readonly StableCheckpoint[]
  /** The newest checkpoint that the replica has voted for. */
  checkpoint: Checkpoint | undefined
  /** For which numbers it says prepare before a record tells so. */
  voting: Voting | undefined
  /** Slots above `stable`, by sequence number. */
  slots: Record<Sequence, Slot>
  /** The decided requests after `compacted`. */
  log: LoggedEntry[]
  /** The decided requests up to here are forgotten, because a snapshot has their effects. */
  compacted: Sequence
  /** The newest snapshot on this disk. */
  snapshot: Snapshot | undefined
  /** What the execution of the requests has left so far: the fields of `ExecutedState`. */
  history: Digest
  lastExecuted: Record<NodeId, number>
  membership: Membership
  snapshotDue: Sequence
  bytesSince: number
  configuration: number
  since: StableCheckpoint
  next: NextVoters | undefined
  filled: Sequence
  /** The newest snapshot that was due since the first record of the journal, whether or not the member has taken it. */
  due: Snapshot | undefined
  /** The membership before the first decision. With it, a repair can begin at the first request. */
  first: Membership | undefined
  /** The disk has lost something, so the replica does not vote: see `repair.ts`. */
  repair: Repair | undefined

  // Volatile

  /** The number of the first request that the replica has signed since it started. */
  firstSigned: number
  /** During a repair: no forgotten vote is of a later view or a higher number. undefined: not known yet. */
  bound: Voting | undefined
  /** Records whose changes are made, and which are written with the next one. */
  unwritten: Durable[]
  /** `voting` as far as it is known to be durable. */
  promised: Voting | undefined
  /** `voting` when the replica started. It may have said prepare for these numbers, and have forgotten it. */
  forgotten: Voting | undefined
  /** The replicas that did not get this replica's commit for a number yet. */
  unsaid: Record<Sequence, readonly NodeId[]>
  /** For each replica, the durable commits that it gets with the next message. */
  heldBack: Record<NodeId, Commit[]>
  /** The bytes of this member's last command, and of the next one when it was offered last. See `isGathering`. */
  gathering: { readonly last: number; readonly offered: number; readonly times: number }
  /** For each member, its newest request that is not executed. */
  waiting: Record<NodeId, Waiting>
  /** Sequence numbers for which the replica has a pre-prepare or commits, but not the request. */
  missing: Sequence[]
  /** The highest sequence number with a pre-prepare of this view. */
  lastOrdered: Sequence
  /** Votes for checkpoints above the stable one. */
  checkpoints: Record<Sequence, Record<NodeId, Checkpoint>>
  /** The newest view-change of each replica. */
  viewChanges: Record<NodeId, ViewChange>
  /** The last view for which this replica has waited long enough for view-changes whose requests it has. */
  waitedFor: View
  /** What the view-change timer waits for; undefined: it does not run. */
  awaited: Awaited | undefined
  /** The number of view changes since an awaited request was executed. Each doubles the timeout. */
  failedViews: number
  /** The decided sequence numbers that other replicas have claimed since the status timer last fired. */
  claims: Record<NodeId, Sequence>
  /** Replicas whose status was answered since then. */
  answered: NodeId[]
  /** The bytes of requests and decisions that each replica has got since the status timer last fired. */
  handedOn: Record<NodeId, number>
  /** The last decided sequence number when the status timer last fired. */
  decidedBefore: Sequence
  /** The number of status intervals in which the replica was stuck or lagged. In each, it asks another one. */
  fetches: number
  reads: PendingRead[]
  /** Snapshots that the member is taking, with what was executed when they began. */
  taking: OwnSnapshot[]
  /** The snapshots that it has written, until f + 1 vouch for one whose checkpoint is stable. `through`: as in `compact`. */
  taken: (OwnSnapshot & { readonly through: Sequence })[]
  /** For each replica, the digest of the snapshot that it has offered last. */
  offers: Record<NodeId, Digest>
  /** The snapshots that f + 1 replicas have offered or vouched for, by these digests. */
  confirmed: Record<Digest, Snapshot>
  /** The membership before the newest change of the voters, until a quorum of the new ones has come to that change. */
  former: Membership | undefined
  /** Other voters that have come to it. */
  crossed: NodeId[]
  /** What was measured in this view since the last result: see `pace.ts`. */
  pace: { waited: number; decided: number }
  /** How many status intervals a request has waited under each primary, when that was measured last. */
  waits: Record<NodeId, number>
  /** Whether this replica has executed as much as the others. A learner says nothing before. */
  caughtUp: boolean
  /** f + 1 replicas had executed this much at the last status. */
  claimed: Sequence
}

export interface Repair extends KnownVoters {
  /** false: the records that are being read follow a hole, and do not count. */
  readonly isBegun: boolean
}

/** A snapshot of this replica that has not replaced any requests yet. */
export interface OwnSnapshot {
  readonly snapshot: Snapshot
  /** The first valid one of each replica. A liar's may be for another digest. */
  readonly vouchers: Record<NodeId, { readonly digest: Digest; readonly signature: Signature }>
}

export function initialState(replicas: readonly NodeId[]): PbftState {
  const beginning: StableCheckpoint = { sequence: 0, digest: nullRequest, votes: [] }
  return {
    replicas: replicas.toSorted(),
    view: 0,
    changing: undefined,
    newView: undefined,
    stable: beginning,
    seals: [],
    checkpoint: undefined,
    voting: undefined,
    slots: {},
    log: [],
    compacted: 0,
    snapshot: undefined,
    history: nullRequest,
    lastExecuted: {},
    membership: simpleMembership(replicas),
    snapshotDue: 0,
    bytesSince: 0,
    configuration: 0,
    since: beginning,
    next: undefined,
    filled: 0,
    due: undefined,
    first: undefined,
    repair: undefined,
    firstSigned: Infinity,
    bound: undefined,
    unwritten: [],
    promised: undefined,
    forgotten: undefined,
    unsaid: {},
    heldBack: {},
    gathering: { last: 0, offered: 0, times: 0 },
    waiting: {},
    missing: [],
    lastOrdered: 0,
    checkpoints: {},
    viewChanges: {},
    waitedFor: 0,
    awaited: undefined,
    failedViews: 0,
    claims: {},
    answered: [],
    handedOn: {},
    decidedBefore: 0,
    fetches: 0,
    reads: [],
    taking: [],
    taken: [],
    offers: {},
    confirmed: {},
    former: undefined,
    crossed: [],
    pace: { waited: 0, decided: 0 },
    waits: {},
    caughtUp: false,
    claimed: Infinity,
  }
}

/** The last sequence number up to which this replica has all decisions. */
export function decidedOf({ compacted, log }: Pick<PbftState, 'compacted' | 'log'>): Sequence {
  return compacted + log.length
}

export function entryAt({ compacted, log }: PbftState, sequence: Sequence): LoggedEntry | undefined {
  return log[sequence - compacted - 1]
}

/** A copy of what was executed so far. */
export function executedOf(state: PbftState): ExecutedState {
  const { history, lastExecuted, membership, snapshotDue, bytesSince, configuration, since, next, filled } = state
  const counted = { snapshotDue, bytesSince, configuration, since, next, filled }
  return { history, lastExecuted: { ...lastExecuted }, membership, ...counted }
}

/** The slot of a sequence number above the stable checkpoint. Created on first use. */
export function slotAt(state: PbftState, sequence: Sequence): Slot {
  return (state.slots[sequence] ??= {
    accepted: undefined,
    prepared: undefined,
    requests: {},
    proposed: undefined,
    arrived: undefined,
    prepares: {},
    commits: {},
    committed: undefined,
  })
}

/** Whether this request, or a newer one of its member, was executed. Then it must not be executed again. */
export function isExecuted({ lastExecuted }: PbftState, { command }: Request): boolean {
  return command.sequence <= (lastExecuted[command.origin] ?? 0)
}

/** What the meaning of a record depends on, beside the state. */
export interface Folding {
  readonly state: PbftState
  readonly env: Digests
  readonly options: Pick<
    PbftOptions,
    'checkpointInterval' | 'window' | 'snapshotInterval' | 'snapshotBytes' | 'isContact' | 'consentIn'
  >
}
