import type { Index, NodeId, ReadId, RecoveryStage, SnapshotId, Term } from '../../core/index.ts'
import { noBallot } from './ballot.ts'
import type { Accepted, Ballot, PlacedMembership, Repair, TellPromise } from './messages.ts'

// The state of a Multi-Paxos member. Terms:
//
// - A _slot_ is a position in the log. Its value is _chosen_ once a quorum has accepted it. A member has _decided_ a
//   slot once it knows the chosen values of that slot and of all earlier ones.
// - A _ballot_ is one member's attempt to lead. Its _ballot round_ counts the elections, like a term in Raft, and has
//   the type `Term`. A value's _term_ is the ballot round in which it was first proposed.
// - A _promise_ is a member's response in phase 1. The member will accept nothing from a lower ballot, and reports the
//   values that it has accepted so far. A _large_ promise has so many of those that it takes long to send.
// - A _heartbeat round_ is unrelated to ballots. It is a counter that the leader puts in its requests, and that the
//   responses echo. It shows the leader whether a response is to a request that was sent after some event.
// - A member whose disk has lost records needs a _repair_, in which it recovers its promise and values from its peers.
// - The _host_ is the program that runs this protocol, and applies the decided values.

/**
 * What a member does as a proposer. A _canvasser_ asks the others whether they would elect it, a _candidate_ runs phase
 * 1 of Paxos, and a _leader_ runs phase 2. In every role, the member is also an acceptor and a learner.
 */
export type Role = 'follower' | 'canvasser' | 'candidate' | 'leader'

/** How much of its phase 1 response a member has sent in this ballot. */
export interface PromiseProgress {
  /** The member has reported its slots up to here. */
  readonly through: Index
  /** The member has reported everything. */
  readonly complete: boolean
}

/** The leader's view of one member, which may be itself. */
export interface Progress {
  /** Whether the member has responded since the leader's last periodic check that a quorum still follows it. */
  recentActive: boolean
  /** Whether the member responded between the last two of those checks. */
  wasActive: boolean
  /** The latest heartbeat round that the member has responded to. */
  round: number
  /**
   * The latest heartbeat round for which the member has sent a sign of life. A member sends one while its real response
   * waits for a slow disk. Unlike `round`, this says nothing about what the member has stored.
   */
  liveRound?: number
  /** The member has decided up to here. */
  decided: Index
  /** The highest decided slot that was announced to the member. */
  toldDecided: Index
  /**
   * The highest slot that the member has accepted in this ballot. It starts at the last slot that was proposed before
   * the leader began to track the member.
   */
  accepted: Index
  /**
   * Limits resending. When the leader resends lost values, it sets this to the slot of its next proposal. It resends no
   * more until the member has accepted that slot.
   */
  resentBefore?: Index
  /**
   * The latest round in which a heartbeat was sent while values were still queued for the member. Such a heartbeat can arrive
   * before those values, so a response to it does not show that they were lost.
   */
  overtakingRound?: number
  /** Set for a removed member until it learns of its removal, or for a limited number of election timeouts. */
  removedPeer: RemovedPeer | undefined
}

/** A removed member, to which the leader keeps sending until the member knows of its removal. */
interface RemovedPeer {
  /** The heartbeat round at the removal. A response to a later one shows that the member was told. */
  readonly round: number
  /** The number of election timeouts after which the leader gives up. */
  timeoutsLeft: number
}

/** A slot for which the leader has proposed a value, and that is not decided. */
export interface OpenSlot {
  /** The members that have durably accepted it in the leader's ballot. */
  readonly accepted: NodeId[]
  /** Whether a quorum has accepted it. The slot stays open until all earlier ones are decided too. */
  chosen: boolean
  /** The size of the value, which counts toward `uncommittedBytes`. */
  readonly bytes: number
  /** The leader's heartbeat round when the value was last sent. */
  sent: number
}

/** A linearizable read in progress. */
export interface PendingRead {
  /** The host's ID for the read. */
  readonly id: ReadId
  /** The read may be served once this slot has been applied. */
  readonly index: Index
  /** The heartbeat round that confirms the read, which began after the read arrived. 0 if none has begun yet. */
  round: number
}

/** The complete state of a Multi-Paxos member, as a plain object that can be copied and hashed. */
export interface MultiPaxosState {
  // Persistent: changed only by applying the record that is persisted (durable.ts).

  /** The highest ballot that was promised. If there is a leader, this is its ballot. */
  promised: Ballot
  /** The accepted value for each slot after `compacted`, or undefined if the slot has none. */
  log: (Accepted | undefined)[]
  /** The last slot that was removed from `log`, because a snapshot covers it. */
  compacted: Index
  /** The latest snapshot that is durable on this member. */
  snapshot: SnapshotId | undefined
  /** The chosen memberships, in order of their slots: they determine the quorum of each slot. */
  memberships: PlacedMembership[]
  /** The last decided slot according to the journal. While the member runs, it is at most `decided`. */
  claimed: Index
  /** Set while the member is recovering lost records. */
  repair: Repair | undefined

  // Volatile, on all members.

  role: Role
  /** The current leader, which may be this member, or undefined if it is unknown. */
  leader: NodeId | undefined
  /** Whether a leader was heard from within `electionTimeoutMin`. A timer clears it, so the state holds no time. */
  heardFromLeader: boolean
  /**
   * Once the host suspects that the leader has failed, the next few election timeouts are shortened. This is how many
   * are left. A message from a leader clears it.
   */
  earlyRetriesLeft?: number | undefined
  /** Set while this member must not become the leader, for example because its disk is full. */
  ineligible?: boolean
  /** Set if the operator allows a special election after most members have lost records. See recovery.ts. */
  recovery?: RecoveryStage | undefined
  /**
   * Set once `recovery` has been set in this process. The host clears `recovery` whenever there is a leader, but that
   * leader may fail before it has ended the old history.
   *
   * @internal
   */
  expectsRestore?: true | undefined
  /**
   * Set when the operator expects reverted disks, until the last decided value has been compared with a peer's. A
   * reverted majority may have chosen other values, and a follower would otherwise just append to its own.
   */
  mayHaveForked?: true | undefined
  /**
   * The highest ballot round in any message so far. A restart or a leadership transfer may lower it.
   */
  highestRoundSeen: Term
  /** All slots up to this one are chosen, and their values have been passed to the host. */
  decided: Index
  /** The highest term among the decided values. A command from an older term that is decided later becomes a no-op. */
  decidedTerm: Term
  /**
   * A quorum of the newest membership's voters has decided up to this slot. After a membership change, this shows when
   * the old voters are no longer needed.
   */
  stable: Index
  /**
   * The membership that this member uses. A chosen change takes effect some slots later. Until then, this combines the
   * old and new voters, and `settled` is false.
   */
  activeMembership: PlacedMembership & { readonly settled: boolean }
  /**
   * The last decided slot that the leader's previous heartbeat announced. If this member has not decided that far by
   * the next heartbeat, it has missed a value, and requests the missing slots.
   */
  missed: Index
  /** Whether such a request for missing slots is in progress. */
  learning: boolean
  /** How often the timeout for such requests has been doubled since this member was last up to date. */
  learnBackoff?: number | undefined
  /** Set while this member is sending a large promise, or one in parts. It supports no other candidate meanwhile. */
  isSendingPromise?: true | undefined
  /** The ballot round and first slot of the last large promise that was sent, to recognize a repeated request. */
  largePromise?: { readonly round: Term; readonly first: Index }
  /**
   * The last ballot round in which this member has granted a `prepare` since it started. `promised` does not prove such
   * a promise, because a repair by 0.5.0 or earlier may have copied that field from a peer.
   */
  promisedRound?: Term
  /** After a start with lost records: the first report that each leader has sent in its latest ballot. */
  reports?: Record<NodeId, TellPromise>
  /**
   * After a start with lost records: a round beyond every forgotten promise. A restart forgets it, because the member
   * may have lost later promises by then.
   */
  demandedRound?: Term

  // Volatile, on canvassers and candidates.

  /** The responses to the current canvass: true for support, false for a refusal. */
  votes: Record<NodeId, boolean>
  /** The highest slot that any promise has reported as decided. The candidate must learn that far before it leads. */
  mustLearnThrough: Index

  // Volatile, on candidates and leaders, reset in each ballot.

  /** How much of each member's promise has arrived. A large promise comes in several messages. */
  promises: Record<NodeId, PromiseProgress>
  /** The highest-ballot value that phase 1 found for each slot that has not been proposed again yet. */
  adopted: Record<Index, Accepted>

  // Volatile, on leaders, reset in each ballot.

  /** What the leader knows about each member. */
  progress: Record<NodeId, Progress>
  /** The slots that are proposed but not decided. */
  open: Record<Index, OpenSlot>
  /** The slot of the next proposal. */
  nextSlot: Index
  /**
   * The slot of the no-op that starts the leader's ballot, after all slots found in phase 1. 0 until it is proposed.
   */
  termStart: Index
  /**
   * Set if volumes may have been restored. The leader then starts its term earlier, in the first lost slot, and at first
   * stores its proposals before it sends them.
   */
  stopsAtLostSlot?: true | undefined
  /** The newest slot for which a membership is proposed. */
  changedAt: Index
  /** The current heartbeat round. Each heartbeat begins a new one, and so does each batch of reads. */
  round: number
  heartbeatRounds: {
    /** The value of `round` at the heartbeat before the latest one. */
    previous: number
    /** The value of `round` at the latest heartbeat. */
    latest: number
    /** The last decided slot at the latest heartbeat. */
    decided: Index
  }
  /**
   * The last decided slot at each of the heartbeats before that, newest first. A distant member's responses are several
   * heartbeats old, so its progress is compared with these. They are kept only if some member is distant.
   */
  earlierCommits?: readonly Index[]
  /** The total size of the values in `open`. */
  uncommittedBytes: number
  reads: PendingRead[]
  /** The target of a leadership transfer in progress. The leader accepts no proposals meanwhile. */
  transfer: NodeId | undefined
}

/** The membership of a member that has not learned any yet. */
const noMembers = {
  voters: [],
  outgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: false,
  joining: [],
  contacts: {},
}

/** The state of a member that has never run. */
export function initialState(): MultiPaxosState {
  return {
    promised: noBallot,
    log: [],
    compacted: 0,
    snapshot: undefined,
    memberships: [],
    claimed: 0,
    repair: undefined,
    role: 'follower',
    leader: undefined,
    heardFromLeader: false,
    earlyRetriesLeft: undefined,
    highestRoundSeen: 0,
    decided: 0,
    decidedTerm: 0,
    stable: 0,
    activeMembership: { index: 0, membership: noMembers, settled: true },
    missed: 0,
    learnBackoff: undefined,
    learning: false,
    votes: {},
    mustLearnThrough: 0,
    promises: {},
    adopted: {},
    progress: {},
    open: {},
    nextSlot: 0,
    termStart: 0,
    changedAt: 0,
    round: 0,
    heartbeatRounds: { previous: 0, latest: 0, decided: 0 },
    uncommittedBytes: 0,
    reads: [],
    transfer: undefined,
  }
}
