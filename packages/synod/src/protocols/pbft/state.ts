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

/** A replica's state for one sequence number above its stable checkpoint. */
export interface Slot {
  // Persistent

  /** The pre-prepare accepted in the highest view. At most one is accepted per view. */
  accepted: PrePrepare | undefined
  /** The prepared certificate from the highest view. */
  prepared: PreparedCertificate | undefined
  /**
   * All requests accepted for this sequence number. Another replica may hold a certificate for any of them, and a new
   * view may choose that request.
   */
  requests: Record<Digest, Request>

  // Volatile

  /** A pre-prepare for the current view that has not been accepted yet, usually because its request is missing. */
  proposed: PrePrepare | undefined
  /** A request that is kept because `proposed` or `committed` refers to it, even if its member has a newer one. */
  arrived: { readonly digest: Digest; readonly request: Request } | undefined
  /** The latest prepare from each backup. */
  prepares: Record<NodeId, Prepare>
  /** The latest commit from each replica. */
  commits: Record<NodeId, Commit>
  /** The commits of a quorum, once they have arrived. */
  committed: CommitCertificate | undefined
}

/** A decided request. `executed` is false if this or a newer request from the same member was already executed. */
export interface LoggedEntry extends Entry {
  readonly executed: boolean
  /** The membership with which it was executed. */
  readonly membership: Membership
}

/** A request that has not been executed yet. */
export interface Waiting {
  readonly request: Request
  readonly digest: Digest
  /** Number of status intervals since the request arrived or the view started. */
  age: number
  /** Like `age`, but for this replica's own request it includes the time in its queue. */
  ageOfOrigin: number
  /**
   * Number of status intervals since the request was sent to this view's primary, or was seen to be ordered. Undefined
   * while the primary may not have it. See `forwarding.ts`.
   */
  ageAtPrimary?: number | undefined
}

/** A request that follows its member's waiting request. See `pipelining.ts`. */
export interface Queued {
  readonly request: Request
  readonly digest: Digest
  /** The number of the member's previous request. */
  readonly after: number
  /** Number of status intervals since this replica signed the request, or 0 if it is another member's. */
  age: number
}

/** The event that the view-change timer is waiting for: a new-view message, a request's execution, or a decision. */
export type Awaited =
  | 'newView'
  | { readonly origin: NodeId; readonly sequence: number }
  | { readonly decided: Sequence }

/** A linearizable read in progress. */
export interface PendingRead {
  readonly id: ReadId
  /** How far each replica has voted to commit. */
  answers: Record<NodeId, Sequence>
  /** The number of our first request that was signed after the read began. */
  request: number | undefined
}

/** The complete state of a PBFT replica, as a plain object that can be copied and hashed. */
export interface PbftState {
  /** The voters, sorted. Empty until the first record is restored. A joining member uses `options.introduced`. */
  replicas: readonly NodeId[]

  // Persistent: only changed by applying a record that is persisted (durable.ts).

  /** The highest view that the replica has requested or entered. */
  view: View
  /** The replica's view-change message for `view`, or undefined once that view has started. */
  changing: ViewChange | undefined
  /** The new-view message that started the latest view. Undefined in a configuration's first view. */
  newView: NewView | undefined
  /** The latest stable checkpoint. Its sequence number is the low watermark, h. */
  stable: StableCheckpoint
  /**
   * The final stable checkpoints of earlier configurations, for replicas that missed a membership change. Such a
   * replica can verify only the proof for its own configuration, so all proofs needed to follow the log are kept.
   */
  seals: readonly StableCheckpoint[]
  /** The newest checkpoint that the replica has voted for. */
  checkpoint: Checkpoint | undefined
  /** The range in which the replica may send prepares before they are on disk. */
  voting: Voting | undefined
  /** Slots above `stable`, by sequence number. */
  slots: Record<Sequence, Slot>
  /** The decided requests after `compacted`. */
  log: LoggedEntry[]
  /** Decided requests up to this sequence number have been discarded, because a snapshot covers them. */
  compacted: Sequence
  /** The latest snapshot on disk. */
  snapshot: Snapshot | undefined
  /** A digest of all decided requests. This field and the following ones, through `filled`, form `ExecutedState`. */
  history: Digest
  /** The number of each member's last executed request. Former members keep their entry. */
  lastExecuted: Record<NodeId, number>
  membership: Membership
  /** The sequence number at which the latest snapshot became due. */
  snapshotDue: Sequence
  /** The size of the requests since `snapshotDue`. It is raised artificially to force a snapshot. */
  bytesSince: number
  /** How often the voters have changed. */
  configuration: number
  /** The checkpoint at which the current voters took over. */
  since: StableCheckpoint
  /** A change of voters that is agreed, but has not taken effect yet. */
  next: NextVoters | undefined
  /** The primary must reach this sequence number, with null requests if necessary. */
  filled: Sequence
  /** The latest snapshot that became due since the journal's first record, whether or not it was taken. */
  due: Snapshot | undefined
  /** The initial membership, which lets a repair replay from the first request. */
  first: Membership | undefined
  /** Set while the replica is recovering from data loss and must not vote. See `repair.ts`. */
  repair: Repair | undefined

  // Volatile

  /** The number of the first request that the replica has signed since it started, or infinity if there is none. */
  firstSigned: number
  /** During a repair, the highest view and sequence number that a lost vote can have. Undefined until known. */
  bound: Voting | undefined
  /** Records that have been applied to the state, and will be written with the next record. */
  unwritten: Durable[]
  /** The part of `voting` that is known to be durable. */
  promised: Voting | undefined
  /** The value of `voting` at startup. The replica may have sent and forgotten prepares in this range. */
  forgotten: Voting | undefined
  /** For each sequence number, the replicas that have not been sent our commit yet. */
  unsaid: Record<Sequence, readonly NodeId[]>
  /** For each replica, the durable commits to send with the next message. */
  heldBack: Record<NodeId, Commit[]>
  /** The sizes of this member's last command and of the deferred one, and the number of deferrals. */
  gathering: { readonly last: number; readonly offered: number; readonly times: number }
  /** Each member's newest request that has not been executed, apart from those in `queues`. */
  waiting: Record<NodeId, Waiting>
  /** Each member's pipelined requests, oldest first. */
  queues?: Record<NodeId, readonly Queued[]>
  /** The number of status intervals until this member may pipeline requests again. */
  pipelinePause?: number | undefined
  /** Sequence numbers for which the replica has a pre-prepare or commits, but not the request. */
  missing: Sequence[]
  /** The highest sequence number that has a pre-prepare in this view. */
  lastOrdered: Sequence
  /** Votes for checkpoints above the stable one. */
  checkpoints: Record<Sequence, Record<NodeId, Checkpoint>>
  /** The latest view-change message from each replica. */
  viewChanges: Record<NodeId, ViewChange>
  /** The last view in which the primary stopped waiting for view-change messages whose requests it has. */
  waitedFor: View
  /** The event that the view-change timer is waiting for, or undefined if the timer is not running. */
  awaited: Awaited | undefined
  /** The number of view changes since an awaited request was executed. Each doubles the timeout. */
  failedViews: number
  /** Set while this backup believes that the primary has failed, but has not left the view. See `suspicion.ts`. */
  suspectsPrimary?: true | undefined
  /** The number of status intervals since the primary's last message. */
  silentIntervals?: number | undefined
  /** The later view that each peer named in its last status message. */
  wantedViews?: Record<NodeId, View> | undefined
  /** The last decided sequence number that each peer has reported in this status interval. */
  claims: Record<NodeId, Sequence>
  /** Peers whose status message has been handled in this status interval. */
  answered: NodeId[]
  /** Bytes of requests and decisions sent to each peer in this status interval. */
  handedOn: Record<NodeId, number>
  /** For each peer, the last sequence number in a recent large response to it. */
  largeResponses?: Record<NodeId, { readonly through: Sequence; intervalsLeft: number }>
  /** The last decided sequence number when the status timer last fired. */
  decidedBefore: Sequence
  /** Number of status intervals in which the replica was stuck or lagging. Selects the next peer to fetch from. */
  fetches: number
  reads: PendingRead[]
  /** Snapshots that the member is writing, each with the executed state at its start. */
  taking: OwnSnapshot[]
  /** Written snapshots that await f + 1 attestations and a stable checkpoint. `through` is as in `compact`. */
  taken: (OwnSnapshot & { readonly through: Sequence })[]
  /** The digest of the snapshot that each replica offered last. */
  offers: Record<NodeId, Digest>
  /** Snapshots that f + 1 replicas have offered or attested to, by digest. */
  confirmed: Record<Digest, Snapshot>
  /** The previous membership, kept until a quorum of the new voters has the new configuration on disk. */
  former: Membership | undefined
  /** The voters that have the new configuration on disk, which may include this replica. */
  crossed: NodeId[]
  /** The current measurement of the primary's latency: the intervals that requests waited, and the decisions. */
  pace: { waited: number; decided: number }
  /** The latest average wait of a request under each primary, in status intervals. */
  waits: Record<NodeId, number>
  /** Whether this replica has caught up with the others. A learner sends no requests until then. */
  caughtUp: boolean
  /** The sequence number that f + 1 replicas had executed in the previous status interval, or infinity if unknown. */
  claimed: Sequence
}

/** A recovery from data loss, with the newest voters that the damaged disk named. */
export interface Repair extends KnownVoters {
  /** False while replaying records that follow a gap in the journal, which are ignored. */
  readonly isBegun: boolean
}

/** A local snapshot that has not replaced any requests yet. */
export interface OwnSnapshot {
  readonly snapshot: Snapshot
  /** The first valid attestation from each replica. A faulty replica's may be for a different digest. */
  readonly vouchers: Record<NodeId, { readonly digest: Digest; readonly signature: Signature }>
}

/** The state of a replica that has no records yet. */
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
    suspectsPrimary: undefined,
    silentIntervals: undefined,
    wantedViews: undefined,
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

/** The decided request with this sequence number. Undefined if it is not decided yet, or has been discarded. */
export function entryAt({ compacted, log }: PbftState, sequence: Sequence): LoggedEntry | undefined {
  return log[sequence - compacted - 1]
}

/** Returns a copy of the executed state. */
export function executedOf(state: PbftState): ExecutedState {
  const { history, lastExecuted, membership, snapshotDue, bytesSince, configuration, since, next, filled } = state
  return {
    history,
    lastExecuted: { ...lastExecuted },
    membership,
    snapshotDue,
    bytesSince,
    configuration,
    since,
    next,
    filled,
  }
}

/** The slot of a sequence number above the stable checkpoint. Created on first use. */
export function slotAt(state: PbftState, sequence: Sequence): Slot {
  return (state.slots[sequence] ??= {
    accepted: undefined,
    prepared: undefined,
    // A hash table from the start. With `{}`, V8 would create a hidden class for every digest.
    requests: Object.create(null) as Slot['requests'],
    proposed: undefined,
    arrived: undefined,
    prepares: {},
    commits: {},
    committed: undefined,
  })
}

/** Whether this or a newer request from the same member was executed. If so, it must not be executed again. */
export function isExecuted({ lastExecuted }: PbftState, { command }: Request): boolean {
  return command.sequence <= (lastExecuted[command.origin] ?? 0)
}

/** Everything needed to apply a record. */
export interface Folding {
  readonly state: PbftState
  readonly env: Digests
  readonly options: Pick<
    PbftOptions,
    'checkpointInterval' | 'window' | 'snapshotInterval' | 'snapshotBytes' | 'isContact' | 'consentIn'
  >
}
