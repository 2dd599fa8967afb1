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

// The state of a PBFT replica. Terms:
// - Up to f replicas may be faulty. In each "view", one replica is the primary and the others are backups.
// - A request is ordered in three phases: pre-prepare, prepare and commit. It is then "decided", and is executed.
// - A "sequence number" is a request's position in the total order.
// - A "certificate" is a quorum's signed messages, which prove that a request was prepared or committed.
// - A "member" is a replica in its role as a client. It signs its own requests, and gives each a "request number".
//   It "pipelines" a request if it sends it before the previous one has been executed.
// - At a checkpoint, each replica signs the digest of its state. The checkpoint is "stable" once a quorum has.
// - A "configuration" is a numbered period with one set of voters. A learner follows the log without voting.
// - A "status interval" is the period of the timer with which a replica reports its progress and resends messages.
// - A "repair" follows a loss of data on disk: the replica starts over, and catches up without voting.
// - Persistent fields are rebuilt from the journal after a restart. Volatile ones start empty.
//
// Three mechanisms are spread over several fields of `PbftState`, which are named in parentheses below.
//
// Prepares that are sent early. To save a disk sync, a replica sends a prepare before that prepare is on disk:
// 1. It first records a range of sequence numbers in which it may do so (`voting`).
// 2. Once that record is known to be on disk (`promised`), prepares in the range are sent at once.
// 3. After a restart, it cannot know what it has sent in the range (`forgotten`), so it casts no new vote there.
//
// Snapshots. All replicas take them at the same sequence numbers:
// 1. After enough requests or bytes (`snapshotDue`, `bytesSince`), a snapshot becomes due (`due`).
// 2. The replica writes it (`taking`).
// 3. The snapshot waits (`taken`) until its checkpoint is stable, and f + 1 replicas have signed a "voucher" for it.
// 4. It becomes the replica's `snapshot`, and the requests that it covers can be discarded (`compacted`).
//
// A change of voters:
// 1. The change is agreed, and is scheduled for a later checkpoint (`next`).
// 2. If there are too few requests to reach that checkpoint, the primary orders no-ops (`filled`).
// 3. At the checkpoint, the new voters take over (`configuration`, `since`, `seals`).
// 4. The old members stay (`former`) until a quorum of the new voters has the change on disk (`crossed`).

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
  /**
   * A received request that `proposed` or `committed` refers to. It is kept here, because a newer request from the same
   * member would replace it in `PbftState.waiting`.
   */
  arrived: { readonly digest: Digest; readonly request: Request } | undefined
  /** The latest prepare from each backup. */
  prepares: Record<NodeId, Prepare>
  /** The latest commit from each replica. */
  commits: Record<NodeId, Commit>
  /** The commits of a quorum, once they have arrived. */
  committed: CommitCertificate | undefined
}

/** A decided request. */
export interface LoggedEntry extends Entry {
  /** Whether it took effect. It did not if it is a no-op or a duplicate, or if its member has been removed. */
  readonly executed: boolean
  /** The membership with which it was executed. */
  readonly membership: Membership
}

/**
 * A request that has not been executed yet. Its three ages all count status intervals. `ageOfOrigin` decides when the
 * request is sent again. The other two decide when the primary is blamed for the delay.
 */
export interface Waiting {
  readonly request: Request
  readonly digest: Digest
  /** Number of status intervals since the request arrived or the view started. */
  age: number
  /** Like `age`, but for this replica's own request it includes the time spent behind its earlier requests. */
  ageOfOrigin: number
  /**
   * Number of status intervals since the request was sent to this view's primary, or was seen to be ordered. Undefined
   * while the primary may not have it, and so cannot be blamed for the delay.
   */
  ageAtPrimary?: number | undefined
}

/** A pipelined request, which follows its member's waiting request. */
export interface Queued {
  readonly request: Request
  readonly digest: Digest
  /** The request number of the member's previous request. */
  readonly after: number
  /** Number of status intervals since this replica signed the request, or 0 if it is another member's. */
  age: number
}

/** The event that the view-change timer is waiting for. */
export type Awaited =
  /** The new-view message that starts the requested view. */
  | 'newView'
  /** The execution of a request of the member `origin`. Here, `sequence` is the member's request number. */
  | { readonly origin: NodeId; readonly sequence: number }
  /** A decision for this sequence number, which a membership change needs. */
  | { readonly decided: Sequence }

/** A linearizable read in progress. */
export interface PendingRead {
  readonly id: ReadId
  /** Each replica's response to the read: the sequence number up to which it has voted to commit. */
  answers: Record<NodeId, Sequence>
  /** The number of our first request that was signed after the read began. Its decision also completes the read. */
  request: number | undefined
}

/** The complete state of a PBFT replica, as a plain object that can be copied and hashed. */
export interface PbftState {
  /**
   * The voters, sorted. Empty until the first record is restored. A replica that is joining a running cluster has the
   * voters that it was given at startup.
   */
  replicas: readonly NodeId[]

  // Persistent. These fields change only when a journal record is applied.

  /** The highest view that the replica has requested or entered. */
  view: View
  /** The replica's view-change message for `view`, or undefined once that view has started. */
  changing: ViewChange | undefined
  /** The new-view message that started the latest view. Undefined in a configuration's first view. */
  newView: NewView | undefined
  /** The latest stable checkpoint. The replica votes only on a limited window of sequence numbers after it. */
  stable: StableCheckpoint
  /**
   * The stable checkpoint with which each earlier configuration ended. A replica that missed membership changes knows
   * only its old voters, so it must verify these one after another.
   */
  seals: readonly StableCheckpoint[]
  /** The newest checkpoint that the replica has voted for. */
  checkpoint: Checkpoint | undefined
  /** The range of sequence numbers for which the replica may send a prepare before that prepare is on disk. */
  voting: Voting | undefined
  /** Slots above `stable`, by sequence number. */
  slots: Record<Sequence, Slot>
  /** The decided requests after `compacted`. */
  log: LoggedEntry[]
  /** Decided requests up to this sequence number have been discarded, because a snapshot covers them. */
  compacted: Sequence
  /** The latest snapshot on disk that f + 1 replicas have vouched for. */
  snapshot: Snapshot | undefined
  /** A digest of all decided requests. */
  history: Digest
  /** The number of each member's last executed request. Former members keep their entry. */
  lastExecuted: Record<NodeId, number>
  membership: Membership
  /** The sequence number at which the latest snapshot became due. */
  snapshotDue: Sequence
  /** The size of the requests since `snapshotDue`. Setting it to `options.snapshotBytes` forces a snapshot. */
  bytesSince: number
  /** The number of the current configuration, which is how often the voters have changed. */
  configuration: number
  /** The checkpoint at which the current voters took over. */
  since: StableCheckpoint
  /** A change of voters that is agreed, but has not taken effect yet. */
  next: NextVoters | undefined
  /** A membership change needs the checkpoint at this sequence number, so an idle primary orders no-ops up to it. */
  filled: Sequence
  /** Describes the snapshot that became due at `snapshotDue`. The running replica finds it here, and takes it. */
  due: Snapshot | undefined
  /** The initial membership, which lets a repair replay from the first request. */
  first: Membership | undefined
  /** Set during a repair. */
  repair: Repair | undefined

  // Volatile: the journal and repairs

  /** Records that have been applied to the state, and will be written with the next record. */
  unwritten: Durable[]
  /** The part of the range `voting` that is known to be on disk. Only prepares within it are sent early. */
  promised: Voting | undefined
  /** The value of `voting` at startup. The replica may have sent and forgotten prepares in this range. */
  forgotten: Voting | undefined
  /**
   * During a repair, the highest view and sequence number that a lost vote can have. It is undefined until a new
   * request of this replica is decided. If that happens at 1,000 in view 3, and the window is 256, the bound is 1,256
   * in view 3. The repair ends once a checkpoint at or after the bound is stable.
   */
  bound: Voting | undefined

  // Volatile: requests that have not been executed

  /** The number of the first request that the replica has signed since it started, or infinity if there is none. */
  firstSigned: number
  /**
   * A request holds one command, which is a batch of client operations. A member puts off a small command a few times,
   * so that the command can gather more operations.
   */
  gathering: {
    /** The size of this member's previous command. */
    readonly last: number
    /** The size of the current command when it was last put off. */
    readonly offered: number
    /** How often the current command has been put off. */
    readonly times: number
  }
  /** One request for each member, which is the next of that member's requests to be executed. */
  waiting: Record<NodeId, Waiting>
  /** Each member's pipelined requests, oldest first. */
  queues?: Record<NodeId, readonly Queued[]>
  /** The number of status intervals until this member may pipeline requests again. */
  pipelinePause?: number | undefined

  // Volatile: ordering and reads

  /** The highest sequence number that has a pre-prepare in this view. */
  lastOrdered: Sequence
  /** Sequence numbers for which the replica has a pre-prepare or commits, but not the request. */
  missing: Sequence[]
  /**
   * To save messages, our commit goes at once only to the replicas that are waiting for it. The others get it later:
   *
   * 1. Until the commit is on disk, they are listed here, under its sequence number.
   * 2. The commit is then put in `heldBack` for each of them.
   */
  unsaid: Record<Sequence, readonly NodeId[]>
  /** For each replica, our commits that wait to be sent along with the next message to it. */
  heldBack: Record<NodeId, Commit[]>
  /** Votes for checkpoints above the stable one. */
  checkpoints: Record<Sequence, Record<NodeId, Checkpoint>>
  reads: PendingRead[]

  // Volatile: watching and replacing the primary

  /** The latest view-change message from each replica. */
  viewChanges: Record<NodeId, ViewChange>
  /**
   * A new primary prefers view-change messages that name only requests which it has, and waits briefly for a quorum of
   * those. This is the last view in which that wait ran out.
   */
  waitedFor: View
  /** The event that the view-change timer is waiting for, or undefined if the timer is not running. */
  awaited: Awaited | undefined
  /** The number of view changes since an awaited request was executed. Each doubles the timeout. */
  failedViews: number
  /** Set while this backup believes that the primary has failed, and is waiting for a quorum to agree. */
  suspectsPrimary?: true | undefined
  /** The number of status intervals since the primary's last message. */
  silentIntervals?: number | undefined
  /** The delay that recent large requests explain, in status intervals. Absent if there is none. */
  sizeAllowance?: number
  /** The number of slow measurements that were ignored since `sizeAllowance` was last absent (`pace.ts`). */
  excusedSamples?: number
  /** The later view that each peer named in its last status message. */
  wantedViews?: Record<NodeId, View> | undefined
  /** The current measurement of the primary's speed. */
  pace: {
    /** The status intervals that requests have waited, in total. */
    waited: number
    /** The number of requests that were decided meanwhile. */
    decided: number
    /** The highest `sizeAllowance` meanwhile. In a quiet cluster, the measurement ends long after that has run out. */
    sizeAllowance?: number
  }
  /** The latest average wait of a request under each primary, in status intervals. */
  waits: Record<NodeId, number>

  // Volatile: catching up, and helping peers to catch up

  /** Each peer's "claim": the last decided sequence number that it has reported in this status interval. */
  claims: Record<NodeId, Sequence>
  /**
   * The highest believable claim of the previous interval, or infinity if fewer than f + 1 peers reported. Peers may
   * lie, so a claim is believed only if f + 1 peers claim at least as much. With f = 1 and the claims 90, 50 and 40,
   * this is 50.
   */
  claimed: Sequence
  /** Whether this replica has caught up with the others. A learner sends no requests until then. */
  caughtUp: boolean
  /** The last decided sequence number when the status timer last fired. */
  decidedBefore: Sequence
  /**
   * Number of status intervals in which the replica was stuck or lagging. It fetches from a different peer each time,
   * and this counter says whose turn it is.
   */
  fetches: number
  /** Peers whose status message has been handled in this status interval. */
  answered: NodeId[]
  /** Bytes of requests and decisions sent to each peer in this status interval. */
  handedOn: Record<NodeId, number>
  /** A recent large response to each peer: its last sequence number, and for how long it is not to be repeated. */
  largeResponses?: Record<NodeId, { readonly through: Sequence; intervalsLeft: number }>

  // Volatile: snapshots

  /** Our snapshots that are being written. */
  taking: OwnSnapshot[]
  /**
   * Our written snapshots that still need a stable checkpoint and the vouchers of f + 1 replicas. The requests up to
   * `through` are discarded once a snapshot has both.
   */
  taken: (OwnSnapshot & { readonly through: Sequence })[]
  /** The digest of the snapshot that each replica offered last. */
  offers: Record<NodeId, Digest>
  /** Snapshots that f + 1 replicas have offered or vouched for, by digest. */
  confirmed: Record<Digest, Snapshot>

  // Volatile: the handover to new voters

  /** The previous membership, kept until a quorum of the new voters has the new configuration on disk. */
  former: Membership | undefined
  /** The voters that have the new configuration on disk, which may include this replica. */
  crossed: NodeId[]
}

/** A recovery from data loss, with the newest voters that the damaged disk named. */
export interface Repair extends KnownVoters {
  /** False from the gap in the journal until the record that begins the repair. Records in between are not applied. */
  readonly isBegun: boolean
}

/** A local snapshot that has not replaced any requests yet. */
export interface OwnSnapshot {
  readonly snapshot: Snapshot
  /** The first valid voucher from each replica. A faulty replica's may be for a different digest. */
  readonly vouchers: Record<NodeId, { readonly digest: Digest; readonly signature: Signature }>
}

/** The state of a replica that has no records yet. */
export function initialState(replicas: readonly NodeId[]): PbftState {
  // Before the first request there is nothing to digest, so the all-zero digest of the no-op request stands in.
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

/** Returns a copy of the "executed state": the fields that follow from the decided requests, and go into a snapshot. */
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

/** Everything needed to apply ("fold") a journal record to the state. */
export interface Folding {
  readonly state: PbftState
  readonly env: Digests
  readonly options: Pick<
    PbftOptions,
    'checkpointInterval' | 'window' | 'snapshotInterval' | 'snapshotBytes' | 'isContact' | 'consentIn'
  >
}
