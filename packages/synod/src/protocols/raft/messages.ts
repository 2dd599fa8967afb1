import type { Command, Index, Membership, NodeId, SnapshotId, Term } from '../../core/index.ts'

// The messages that Raft members exchange, followed by the records that they write to their journals. "§5.2" cites the
// Raft paper, and "Ongaro §9.6" the dissertation.

/**
 * A log entry: a command, a membership, or the no-op that starts a leader's term. It is immutable, because logs,
 * records and messages share it.
 */
export interface Entry {
  readonly term: Term
  readonly command?: Command
  readonly membership?: Membership
}

/** An entry's index and term. Two logs that share a position are identical up to it (Log Matching, Figure 3). */
export interface Position {
  readonly index: Index
  readonly term: Term
}

/** A membership and the index of its entry, which is 0 for the initial membership. */
export interface PlacedMembership {
  readonly index: Index
  readonly membership: Membership
}

/** RequestVote RPC (§5.2). */
export interface RequestVote {
  readonly type: 'requestVote'
  readonly term: Term
  readonly lastLogIndex: Index
  readonly lastLogTerm: Term
  /** A pre-vote only asks whether the receiver would vote in `term`, the one after the sender's own (Ongaro §9.6). */
  readonly preVote: boolean
  /** The leader requested this election (Ongaro §3.10), so voters consider it even though they have a leader. */
  readonly transfer: boolean
}

/**
 * The response to RequestVote. `term` is the voter's own term, except in a granted pre-vote, which repeats the term
 * that was asked about.
 */
export interface Vote {
  readonly type: 'vote'
  readonly term: Term
  readonly granted: boolean
  readonly preVote: boolean
}

/**
 * AppendEntries RPC (§5.3). The leader also sends it without entries: as a heartbeat, to announce a new commit index,
 * or to confirm its leadership for a read (Ongaro §6.4).
 */
export interface AppendEntries {
  readonly type: 'appendEntries'
  readonly term: Term
  readonly prevLogIndex: Index
  readonly prevLogTerm: Term
  readonly entries: readonly Entry[]
  readonly leaderCommit: Index
  /**
   * The leader numbers its rounds of messages within its term. The response echoes the number, which shows that the
   * follower still recognized the leader after that round began.
   */
  readonly round: number
}

/** Why an append was rejected. It lets the leader back up by a whole term per round trip, not by one entry (§5.3). */
export interface Rejection {
  /** The `prevLogIndex` that did not match. */
  readonly prevLogIndex: Index
  /** The term of the follower's entry at that index, or undefined if its log is shorter. */
  readonly conflictTerm: Term | undefined
  /** The follower's first index with `conflictTerm`. If its log is shorter, the index after its last entry. */
  readonly conflictIndex: Index
}

/**
 * The response to AppendEntries and InstallSnapshot. A leader also sends it to itself once an entry is on its disk.
 * `matchIndex` is cumulative: all entries up to it are durable and match the leader's log, so any later response makes
 * up for a lost one.
 */
export interface Appended {
  readonly type: 'appended'
  readonly term: Term
  readonly matchIndex: Index
  /** Undefined if the request was accepted. */
  readonly rejection: Rejection | undefined
  /** The round of the request. */
  readonly round: number
}

/** TimeoutNow RPC (Ongaro §3.10). */
export interface TimeoutNow {
  readonly type: 'timeoutNow'
  readonly term: Term
}

/** InstallSnapshot RPC (§7). It only identifies the snapshot, and is delivered once that is on the follower's disk. */
export interface InstallSnapshot {
  readonly type: 'installSnapshot'
  readonly term: Term
  readonly snapshot: SnapshotId
  readonly round: number
}

/** Not in the paper. A member that has lost records asks for the leader's term and log length (README, "Repair"). */
export interface AskTerm {
  readonly type: 'askTerm'
}

/** The leader's response to `AskTerm`. */
export interface TellTerm {
  readonly type: 'tellTerm'
  readonly term: Term
  readonly lastIndex: Index
  /**
   * The members according to the newest membership that the sender knows to be committed, and to each later one. Only
   * releases up to 0.4.0 read this.
   */
  readonly memberships: readonly PlacedMembers[]
}

/** The IDs of the members, according to the membership entry at `index`. */
export interface PlacedMembers {
  readonly index: Index
  readonly members: readonly NodeId[]
}

/** A message between Raft members (Ongaro and Ousterhout 2014, Figures 2 and 13). */
export type Message = RequestVote | Vote | AppendEntries | Appended | TimeoutNow | InstallSnapshot | AskTerm | TellTerm

/**
 * The current term and vote, which Raft must never forget. Every journal record includes them, so any readable record
 * restores both.
 */
export interface HardState {
  readonly currentTerm: Term
  readonly votedFor: NodeId | undefined
  /**
   * Set if the member wrote this record during a repair (see `Repair`). The member had lost data by then, so this
   * record is no evidence that the earlier ones are complete.
   */
  readonly repairing?: true
}

/**
 * The state of a repair. Damage has left a gap of unreadable records in the member's journal, so it may have forgotten
 * entries, its term or its vote. The repair recovers them from its peers.
 */
export interface Repair {
  /** Before the loss, the log reached at least this index. */
  readonly through: Index
  /**
   * Whether it is also known that the lost log reached no further than `through`. The member learns that from a
   * readable record after the gap, or from the log length that the leader reports.
   */
  readonly bounded: boolean
  /**
   * Whether the member can rely on its `HardState`, that is, its term and vote. It can if a readable record after the
   * gap has them, or if a forgotten term or vote can no longer matter.
   */
  readonly hardState: boolean
  /**
   * The last term in which a forgotten vote or acknowledgement of this member can have counted. Leaders of later terms
   * do not depend on what was lost. It is undefined until the whole journal has been read.
   */
  readonly term: Term | undefined
  /**
   * Whether a startup has already found the gap and noted it in the journal. Records after that note were written
   * without the lost data, so they say nothing about it.
   */
  readonly noted: boolean
  /** Unused, like the next three fields. They remain because they are part of the format on disk. */
  readonly awaiting: readonly NodeId[]
  readonly told: readonly NodeId[]
  readonly known: readonly PlacedMembers[]
  readonly committed: Index
}

/** A new term or vote, or a new commit index. */
export interface HardStateRecord extends HardState {
  readonly type: 'hardState'
  /** Not in the paper: the newest committed entry. With it, a restarted member can apply its log without a leader. */
  readonly committed?: Position
}

/** Truncates the log after `prevIndex`, whose entry has the term `prevTerm`, and appends `entries`. */
export interface EntriesRecord extends HardState {
  readonly type: 'entries'
  readonly prevIndex: Index
  readonly prevTerm: Term
  readonly entries: readonly Entry[]
}

/** A local or downloaded snapshot is durable, and the log up to `through` is no longer needed. */
export interface SnapshotRecord extends HardState {
  readonly type: 'snapshot'
  readonly snapshot: SnapshotId
  readonly through: Position
}

/** The first record of each journal file: all persistent state except the log, which continues after `last`. */
export interface CheckpointRecord extends HardState {
  readonly type: 'checkpoint'
  readonly last: Position
  readonly snapshot: SnapshotId | undefined
  /** In log order. The last one is in effect. If its entry is truncated, the previous one applies again. */
  readonly memberships: readonly PlacedMembership[]
  readonly repair: Repair | undefined
}

/** Notes that a startup has found a gap in the journal, or that the repair has made progress. */
export interface RepairingRecord extends HardState {
  readonly type: 'repairing'
  readonly repair: Repair
}

/** The repair is done: the log is complete up to `last`, and `snapshot` replaces any earlier snapshot. */
export interface RepairedRecord extends HardState {
  readonly type: 'repaired'
  readonly last: Position
  readonly snapshot: SnapshotId | undefined
}

/** A record that a Raft member writes to its journal. Pass these to `restore` after a restart. */
export type Durable =
  | HardStateRecord
  | EntriesRecord
  | SnapshotRecord
  | CheckpointRecord
  | RepairingRecord
  | RepairedRecord
