import type { Command, Index, Membership, NodeId, SnapshotId, Term } from '../../core/index.ts'

// The messages that Multi-Paxos members exchange, followed by the records that they write to their journals.
//
// A slot is a position in the log. A value is "chosen" once a quorum has accepted it, and a member has "decided" a slot
// once it knows the chosen values of that slot and all earlier ones. In every message, `decided` is the sender's last
// decided slot. A "learner" is any member in the role of finding out what was chosen. "The paper" is Lamport's "Paxos
// Made Simple".
//
// Most messages come in pairs of a request and its response:
//
//   election        Canvass → Support, and then Prepare → Promise (the paper's phase 1)
//   replication     Accept → AcceptedSlots (the paper's phase 2)
//   catching up     Learn → Chosen or InstallSnapshot
//   lost records    AskPromise → TellPromise

/**
 * A ballot identifies one attempt to lead. `round` counts the elections, like a term in Raft, and `id` is the
 * candidate. Ballots are ordered by round and then by ID. A ballot is never reused, even after a restart ("Paxos Made
 * Live", §5.2). The lowest ballot has an empty ID.
 */
export interface Ballot {
  readonly round: Term
  readonly id: NodeId
}

/**
 * The content of a slot: a command, a membership, or neither, which is a no-op. It is immutable, because logs, records
 * and messages share it.
 */
export interface Value {
  /**
   * The round of the leader that first proposed the value, or 0 for a no-op that fills a gap. It stays the same when a
   * later leader proposes the value again.
   */
  readonly term: Term
  readonly command?: Command
  readonly membership?: Membership
}

/** A value, and the ballot in which it was accepted (or learned). */
export interface Accepted {
  readonly ballot: Ballot
  readonly value: Value
}

/** An accepted value with its slot, as used in messages and records. */
export interface Placed extends Accepted {
  readonly slot: Index
}

/** A proposed value and its slot. */
export interface Proposal {
  readonly slot: Index
  readonly value: Value
}

/** A membership and the slot in which it was chosen, which is 0 for the initial membership. */
export interface PlacedMembership {
  readonly index: Index
  readonly membership: Membership
}

/**
 * Asks whether the receiver would promise this round, like Raft's Pre-Vote. Not in the paper. It keeps a member that
 * was partitioned from deposing a healthy leader.
 */
export interface Canvass {
  readonly type: 'canvass'
  readonly round: Term
  /** The sender has decided up to here, and would prepare the slots after it. */
  readonly decided: Index
}

/** The response to `Canvass`. */
export interface Support {
  readonly type: 'support'
  /** The round that the candidate named. */
  readonly round: Term
  readonly granted: boolean
  /** The highest ballot that the sender has promised. */
  readonly promised: Ballot
  readonly decided: Index
}

/** Phase 1a, for all slots from `from` on at once ("Paxos Made Simple", §3). */
export interface Prepare {
  readonly type: 'prepare'
  readonly ballot: Ballot
  /** The first slot that the promise should report. */
  readonly from: Index
  /** The leader requested this election, so members consider the candidate even though they have a leader. */
  readonly transfer: boolean
}

/** Phase 1b: the values accepted in lower ballots for the slots from `from` to `through`. */
export interface Promise {
  readonly type: 'promise'
  readonly ballot: Ballot
  readonly from: Index
  /** If the promise does not fit into one message, the last slot of this part. Undefined in the final part. */
  readonly through: Index | undefined
  readonly accepted: readonly Placed[]
  /** Everything up to here is chosen, and the sender can provide it. */
  readonly decided: Index
}

/** Phase 2a. Without proposals, it serves as a heartbeat, announces decisions, or confirms leadership. */
export interface Accept {
  readonly type: 'accept'
  readonly ballot: Ballot
  readonly proposals: readonly Proposal[]
  readonly decided: Index
  /**
   * A quorum of the newest membership's voters has decided up to this slot. After a membership change, this tells a
   * follower when the old voters are no longer needed.
   */
  readonly stable: Index
  /** The number of the leader's latest heartbeat, which the response echoes. It is unrelated to `ballot.round`. */
  readonly round: number
}

/** Phase 2b, to the leader alone, which then informs the learners. */
export interface AcceptedSlots {
  readonly type: 'accepted'
  readonly ballot: Ballot
  readonly slots: readonly Index[]
  readonly decided: Index
  /** The `round` of the `Accept` to which this responds. */
  readonly round: number
}

/**
 * Not in the paper: tells a candidate or leader that its ballot is too low, which saves it a timeout. `promised` is the
 * ballot to exceed.
 *
 * A member that has lost its promise in a disk failure also sends this. Its `promised` is then higher than any promise
 * that it may have forgotten. That makes the others elect a leader whose ballot is higher still.
 */
export interface Refused {
  readonly type: 'refused'
  readonly promised: Ballot
}

/** Leadership transfer: the receiver starts an election immediately. */
export interface HandOver {
  readonly type: 'handOver'
  readonly ballot: Ballot
}

/** A learner asks for slots that it has missed. */
export interface Learn {
  readonly type: 'learn'
  /** The first slot that the learner lacks. */
  readonly from: Index
}

/** The values chosen in consecutive slots, starting at `first`. They are valid from any member and in any ballot. */
export interface Chosen {
  readonly type: 'chosen'
  readonly first: Index
  readonly values: readonly Accepted[]
  readonly decided: Index
}

/**
 * Identifies a snapshot that covers the requested slots, which have been compacted. The message is delivered once the
 * snapshot is durable on the learner's disk.
 */
export interface InstallSnapshot {
  readonly type: 'installSnapshot'
  readonly snapshot: SnapshotId
}

/** A member that has lost records asks the leader for its ballot and its last slot (README, "Repair"). */
export interface AskPromise {
  readonly type: 'askPromise'
}

/** The response to `AskPromise`. */
export interface TellPromise {
  readonly type: 'tellPromise'
  readonly promised: Ballot
  /** The last slot in which the sender has, or may have had, a value. */
  readonly lastIndex: Index
  /**
   * The members that the sender knows of, for an asking member of 0.5.0 or earlier, which asks those too. The first list
   * is of a decided membership. Later ones may only have been accepted.
   */
  readonly memberships: readonly PlacedMembers[]
}

/** The IDs of the members, according to the membership at the slot `index`. */
export interface PlacedMembers {
  readonly index: Index
  readonly members: readonly NodeId[]
}

/** A message between Multi-Paxos members. */
export type Message =
  | Canvass
  | Support
  | Prepare
  | Promise
  | Accept
  | AcceptedSlots
  | Refused
  | HandOver
  | Learn
  | Chosen
  | InstallSnapshot
  | AskPromise
  | TellPromise

/** The fields that every journal record has, so that any one readable record restores them. */
export interface HardState {
  readonly promised: Ballot
  /** All slots up to here are chosen, and their values are in the records before this one. */
  readonly decided: Index
}

/**
 * The state of a repair. Some of this member's records are unreadable, so it may have forgotten promises and accepted
 * values. Only `through` is used. In the other fields, 0.5.0 and earlier recorded the reports of their peers.
 */
export interface Repair {
  /** The last slot in which this member may have accepted a value, according to its readable records. */
  readonly through: Index
  readonly known: boolean
  readonly round: Term | undefined
  readonly awaiting: readonly NodeId[]
  readonly told: readonly NodeId[]
  readonly members: readonly PlacedMembers[]
}

/** Values accepted in a ballot, or learned to be chosen. */
export interface AcceptedRecord extends HardState {
  readonly type: 'accepted'
  readonly accepted: readonly Placed[]
}

/** A local or downloaded snapshot is durable, and the log up to `through` is no longer needed. */
export interface SnapshotRecord extends HardState {
  readonly type: 'snapshot'
  readonly snapshot: SnapshotId
  readonly through: Index
}

/**
 * The first record of a journal segment. It has all persistent state except the log, so that older segments can be
 * deleted.
 *
 * A checkpoint is written ahead of any records that were still waiting for the disk. For example, it may say that slot
 * 10 is decided, although the record with the value of slot 10 comes after it. No other type of record does that.
 */
export interface CheckpointRecord extends HardState {
  readonly type: 'checkpoint'
  /** The last slot of the log when this record was made. */
  readonly last: Index
  readonly snapshot: SnapshotId | undefined
  readonly memberships: readonly PlacedMembership[]
  readonly repair: Repair | undefined
}

/** The member has found at startup that records were lost. */
export interface RepairingRecord extends HardState {
  readonly type: 'repairing'
  readonly repair: Repair
}

/** The repair is complete. `digest` is a hash of the log after the snapshot, by which a restart verifies that log. */
export interface RepairedRecord extends HardState {
  readonly type: 'repaired'
  readonly digest: number
}

/** A record that a Multi-Paxos member writes to its journal. Pass these to `restore` after a restart. */
export type Durable =
  | ({ readonly type: 'hard' } & HardState)
  | AcceptedRecord
  | SnapshotRecord
  | CheckpointRecord
  | RepairingRecord
  | RepairedRecord
