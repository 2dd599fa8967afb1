import type { Index, NodeId, ReadId, RecoveryStage, SnapshotId, Term } from '../../core/index.ts'
import type { Entry, PlacedMembership, Position, Repair, TellTerm } from './messages.ts'

// The state of a Raft member. "Figure 2" cites the Raft paper, and "Ongaro §9.6" the dissertation.
//
// Several fields count _rounds_. The leader begins a new round for each heartbeat and for each batch of reads. Every
// request carries the current round, and its response echoes it. So the leader can tell, without a clock, whether a
// response is to a request that was sent after some event.

/** A member's role (Figure 4). A pre-candidate asks who would vote for it, without raising the term (Ongaro §9.6). */
export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader'

/** An AppendEntries request that the follower has not acknowledged yet. */
export interface Inflight {
  readonly lastIndex: Index
  readonly bytes: number
  /** The leader's round when it was sent. */
  readonly round: number
}

/**
 * The leader's view of one member, which may be itself. The modes are:
 *
 * - `probe`: the point where the logs diverge is unknown, so one append is sent at a time.
 * - `replicate`: entries are sent without waiting for acknowledgements.
 * - `snapshot`: the member needs entries that were compacted, so it is offered a snapshot until it has one.
 */
export interface Progress {
  mode: 'probe' | 'replicate' | 'snapshot'
  /** The next entry to send. */
  nextIndex: Index
  /** The member's log is known to match the leader's up to this index. */
  matchIndex: Index
  /**
   * The leader's round when `matchIndex` was last raised. If the member rejects that index in a request of a later
   * round, the rejection cannot be an old one, so the member has lost entries.
   */
  matchRound: number
  /** The unacknowledged appends, oldest first. */
  inflight: Inflight[]
  inflightBytes: number
  /**
   * Heartbeats overtake appends that are queued on a slow link. This is the latest round with a heartbeat while any were
   * queued, so a response to it does not show that they were lost.
   */
  overtakingRound?: number
  /** Whether the member has responded since the last quorum check. The leader checks once per election timeout. */
  recentActive: boolean
  /** Whether the member responded between the last two quorum checks. */
  wasActive: boolean
  /** The latest round that the member has responded to. */
  round: number
  /**
   * How far the member has been told to commit: the commit index that was sent, limited to the entries sent with it.
   */
  toldCommit: Index
  /** The snapshot that is offered in mode `snapshot`. */
  snapshot: SnapshotId | undefined
  /** Set for a removed member that has to learn of its removal. */
  removedPeer: RemovedPeer | undefined
}

/**
 * The leader's view of a removed member. The leader keeps sending to it until it knows that its removal is committed.
 */
export interface RemovedPeer {
  /** The entry that removed it. */
  readonly removedAt: Index
  /** Once that entry is committed, the leader gives up on a silent member after this many more election timeouts. */
  timeoutsLeft: number
  /** From this round on, every message to the member tells it that the removal is committed. */
  round: number | undefined
}

/** A linearizable read in progress. */
export interface PendingRead {
  readonly id: ReadId
  /** The read may be served once this index has been applied. */
  readonly index: Index
  /**
   * A round that started after the read arrived, or 0 if none has started yet. A quorum's responses to it prove that
   * this member was the leader at the time of the read.
   */
  round: number
}

/** The complete state of a Raft member: Figure 2 of the paper, plus flow control, reads, snapshots and repair. */
export interface RaftState {
  // Persistent state on all servers. It changes only when a record is written to the journal (durable.ts).

  currentTerm: Term
  /** The candidate that this member voted for in the current term. It is never cleared within that term. */
  votedFor: NodeId | undefined
  /** The entries after `compacted`. */
  log: Entry[]
  /** The index and term of the last entry that was dropped from the front of the log. */
  compacted: Position
  /** The latest snapshot that is durable on this member. It always covers the log up to `compacted`. */
  snapshot: SnapshotId | undefined
  /**
   * The membership as of `compacted`, followed by those in the log. The last one is in effect. The list is empty until
   * the first record is restored.
   */
  memberships: PlacedMembership[]
  /** Set while the member has lost journal records, and its peers have not restored them yet. */
  repair: Repair | undefined
  /** The newest entry that the journal records as committed. It may lag behind `commitIndex`. */
  committed?: Position | undefined

  // Volatile state on all servers.

  role: Role
  /** The current leader, which may be this member, or undefined if it is unknown. */
  leader: NodeId | undefined
  /** Whether a leader was heard from within `electionTimeoutMin`. A timer clears it, so the state holds no time. */
  heardFromLeader: boolean
  /**
   * A member that suspects its leader has failed retries elections early. This is the number of shortened timeouts that
   * are left. A message from a leader clears it.
   */
  earlyRetriesLeft?: number | undefined
  /** Set while this member must not become the leader, for example because its disk is full. */
  ineligible?: boolean
  /** Set if the operator allows an election among members that have lost records (recovery.ts). */
  recovery?: RecoveryStage | undefined
  /** The index of the last entry known to be committed. */
  commitIndex: Index
  /** On a follower, the index up to which its log is known to match the current leader's. */
  verified: Index
  /** Only during a startup: the last index of each segment head that the log does not match (stale-heads.ts). */
  unmatchedHeads?: readonly Index[]
  /** What each leader has reported about its term and log since this member started with lost records (repair.ts). */
  reports?: Record<NodeId, TellTerm>
  /** Set once this process, while under repair, has voted for another member in an election that `recovery` allows. */
  votedInRecovery?: true

  // Volatile state on candidates.

  /** The responses in the current election or pre-vote: true for a vote, false for a refusal. */
  votes: Record<NodeId, boolean>

  // Volatile state on leaders, reset in each term.

  progress: Record<NodeId, Progress>
  /** The index of the no-op that starts the leader's term. */
  termStart: Index
  /** The current round. */
  round: number
  heartbeatRounds: {
    /** The round of the heartbeat before the latest. */
    previous: number
    /** The round of the latest heartbeat. */
    latest: number
    /** The commit index at the latest heartbeat. */
    commitIndex: Index
  }
  /** The commit index at earlier heartbeats, newest first. It is used to judge whether a distant learner keeps up. */
  earlierCommits?: readonly Index[]
  /** The total size of the entries after `commitIndex`, which `maxUncommittedBytes` limits. */
  uncommittedBytes: number
  /** Reads in progress, in order of arrival. */
  reads: PendingRead[]
  /** The target of a leadership transfer in progress. The leader accepts no proposals meanwhile. */
  transfer: NodeId | undefined
}

/** The state of a member that has never run. */
export function initialState(): RaftState {
  return {
    currentTerm: 0,
    votedFor: undefined,
    log: [],
    compacted: { index: 0, term: 0 },
    snapshot: undefined,
    memberships: [],
    repair: undefined,
    committed: undefined,
    role: 'follower',
    leader: undefined,
    heardFromLeader: false,
    earlyRetriesLeft: undefined,
    commitIndex: 0,
    verified: 0,
    votes: {},
    progress: {},
    termStart: 0,
    round: 0,
    heartbeatRounds: { previous: 0, latest: 0, commitIndex: 0 },
    uncommittedBytes: 0,
    reads: [],
    transfer: undefined,
  }
}
