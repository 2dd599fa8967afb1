import type { Command, Digest, Membership, NodeId, ReadId, Signature, SnapshotId } from '../../core/index.ts'

// The messages that PBFT replicas exchange, followed by the records that they write to their journals. "§4" cites the
// paper by Castro and Liskov.
//
// Terms:
// - Of the n replicas, up to f may be faulty. A quorum is large enough that any two quorums share an honest replica.
// - In each view, one replica is the primary and the others are backups.
// - A request is ordered in three phases: pre-prepare, prepare and commit. It is then "decided", and is executed.
// - The null request is a no-op that fills a sequence number.
// - At a checkpoint, each replica signs the digest of its state. The checkpoint is "stable" once a quorum has.
// - A configuration is a numbered period with one set of voters.

/** A period with one primary, which is replica number `view` mod n (§4). */
export type View = number
/** A request's position in the total order, starting at 1. */
export type Sequence = number

/** A signature with its signer. */
export interface Signed {
  readonly signer: NodeId
  readonly signature: Signature
}

/** What a request holds: client operations, or its member's own metadata, such as an address (`contact`). */
export type Content = 'operations' | 'contact'

/**
 * A client request (§4.1). Each member acts as the paper's client, and signs its own commands. `command.origin` is
 * that member. `command.sequence` numbers the member's requests, and is not a position in the total order.
 */
export interface Request {
  readonly type: 'request'
  readonly command: Command
  readonly content: Content
  /** The signature of `command.origin`. */
  readonly signature: Signature
  /**
   * If the member's previous request is still in flight, this is its `command.sequence`. The primary then orders that
   * request first, even if this one arrives earlier. The field is neither signed nor stored, so it counts only in a
   * message from the member itself.
   */
  readonly after?: number
}

/** Assigns a request to a sequence number in a view. `digest` is the request's digest, or `nullRequest`. */
export interface Proposal {
  readonly view: View
  readonly sequence: Sequence
  readonly digest: Digest
}

/** The primary assigns a sequence number. */
export interface PrePrepare extends Proposal {
  readonly type: 'prePrepare'
  readonly signature: Signature
}

/** A backup has accepted the pre-prepare and holds the request. */
export interface Prepare extends Proposal {
  readonly type: 'prepare'
  readonly signature: Signature
}

/** A replica has the pre-prepare and quorum − 1 matching prepares, so the request is "prepared" there. */
export interface Commit extends Proposal {
  readonly type: 'commit'
  readonly signature: Signature
}

/** A replica has executed everything up to `sequence`; `digest` identifies its state. */
export interface Checkpoint {
  readonly type: 'checkpoint'
  readonly sequence: Sequence
  readonly digest: Digest
  readonly signature: Signature
}

/** Proof that a request was prepared: the primary's pre-prepare and quorum − 1 prepares, all from the same view. */
export interface PreparedCertificate extends Proposal {
  readonly prePrepare: Signature
  readonly prepares: readonly Signed[]
}

/** Proof that a request is decided: the commits of a quorum in one view. */
export interface CommitCertificate extends Proposal {
  readonly commits: readonly Signed[]
}

/** Proof that a quorum reached the same state. The initial checkpoint, at sequence number 0, needs no signatures. */
export interface StableCheckpoint {
  readonly sequence: Sequence
  readonly digest: Digest
  readonly votes: readonly Signed[]
}

/** Announces that a replica has left all views below `view`, and reports the requests that it prepared (§4.4). */
export interface ViewChange {
  readonly type: 'viewChange'
  readonly view: View
  readonly signer: NodeId
  readonly stable: StableCheckpoint
  /** For each prepared sequence number above the stable checkpoint, in order, the certificate from the highest view. */
  readonly prepared: readonly PreparedCertificate[]
  readonly signature: Signature
}

/** The primary starts `view`, with a quorum's view-change messages as proof. */
export interface NewView {
  readonly type: 'newView'
  readonly view: View
  readonly viewChanges: readonly ViewChange[]
  /**
   * Orders again what earlier views may have decided. There is a pre-prepare for each sequence number from the highest
   * stable checkpoint in `viewChanges` up to the highest prepared request in them.
   */
  readonly prePrepares: readonly PrePrepare[]
  readonly signature: Signature
}

// Retransmission messages, from §5.2 of Castro's thesis. They are not signed, because everything that a replica
// accepts from them is proved by the signatures that they contain.

/** The sender's progress. Receivers respond with whatever the sender is missing. */
export interface Status {
  readonly type: 'status'
  readonly view: View
  /**
   * Whether the sender is waiting for `view` to start. A sender that suspects its primary reports the next view this
   * way too, before it has sent a view-change message.
   */
  readonly changing: boolean
  /** The sequence number of the sender's last decided request. */
  readonly decided: Sequence
  /** The sequence number of the sender's stable checkpoint. */
  readonly stable: Sequence
}

/** Proof that a checkpoint is stable. */
export interface Stabilized {
  readonly type: 'stabilized'
  readonly stable: StableCheckpoint
}

/** Asks for the decided requests after this sequence number. */
export interface Fetch {
  readonly type: 'fetch'
  readonly after: Sequence
}

/** Asks for the request with this digest, which a pre-prepare has named. */
export interface FetchRequest {
  readonly type: 'fetchRequest'
  readonly sequence: Sequence
  readonly digest: Digest
}

/** A decided request with its proof. `request` is undefined for the null request. */
export interface Entry {
  readonly certificate: CommitCertificate
  readonly request: Request | undefined
}

/** Consecutive decided requests, from the first one that was asked for. */
export interface Entries {
  readonly type: 'entries'
  readonly entries: readonly Entry[]
}

// Not in the paper: messages for unordered reads and for snapshots.

/** Asks how far the receiver has voted to commit, for a linearizable read. */
export interface AskCommitted {
  readonly type: 'askCommitted'
  readonly id: ReadId
  /**
   * Only receivers in this configuration respond. Another configuration may decide requests that the sender's voters
   * have never seen.
   */
  readonly configuration: number
}

/** The response to `AskCommitted`. `sequence` is the highest that the sender's commits may have helped to decide. */
export interface TellCommitted {
  readonly type: 'tellCommitted'
  readonly id: ReadId
  readonly sequence: Sequence
}

/**
 * The protocol state that results from executing requests, excluding the state machine. It depends only on the decided
 * requests, so it is identical on all replicas.
 */
export interface ExecutedState {
  /** A digest of all decided requests, in order. */
  readonly history: Digest
  /** For each member, the number of its last executed command (§4.1). */
  readonly lastExecuted: Readonly<Record<NodeId, number>>
  readonly membership: Membership
  /** The sequence number at which the last snapshot was due. */
  readonly snapshotDue: Sequence
  /** Total size of the requests decided since `snapshotDue`. */
  readonly bytesSince: number
  /** The configuration number, which counts the changes to the set of voters. */
  readonly configuration: number
  /**
   * The checkpoint at which the current configuration began. Each voter has executed up to that checkpoint itself, and
   * needs no proof of it, so `votes` is empty.
   */
  readonly since: StableCheckpoint
  /** A change of voters that is agreed, but has not taken effect yet. */
  readonly next: NextVoters | undefined
  /**
   * An idle primary orders null requests up to this sequence number, to reach the checkpoint that a membership change
   * needs.
   */
  readonly filled: Sequence
}

/** The next configuration's voters, which take over after the checkpoint with the sequence number `at`. */
export interface NextVoters {
  readonly at: Sequence
  readonly voters: readonly NodeId[]
}

/** A state machine snapshot, with the protocol state that a replica needs to continue from it. */
export interface Snapshot {
  readonly id: SnapshotId
  readonly executed: ExecutedState
  /** The signatures of replicas that wrote the same snapshot. f + 1 of them prove that it is correct. */
  readonly vouchers: readonly Signed[]
}

/** Carries vouchers: signatures which confirm that their signers have written the snapshot at this index. */
export interface Vouch {
  readonly type: 'vouch'
  readonly index: Sequence
  readonly digest: Digest
  readonly vouchers: readonly Signed[]
  /** Whether the sender still needs vouchers. A receiver that has enough for this snapshot responds with them. */
  readonly asks: boolean
}

/** Offers a snapshot, because the sender has discarded requests that the receiver needs. */
export interface Offer {
  readonly type: 'offer'
  readonly snapshot: Snapshot
}

/**
 * Maximum number of messages in a bundle. An honest replica never has more for one peer at a time, and a larger bundle
 * would keep the receiver from other work.
 */
export const bundleMax = 32

/** Several messages for the same replica, sent in one frame. */
export interface Bundle {
  readonly type: 'bundle'
  readonly messages: readonly SingleMessage[]
}

/** A message between PBFT replicas, or a bundle of several. */
export type Message = SingleMessage | Bundle

export type SingleMessage =
  | Request
  | PrePrepare
  | Prepare
  | Commit
  | Checkpoint
  | ViewChange
  | NewView
  | Status
  | Stabilized
  | Fetch
  | FetchRequest
  | Entries
  | AskCommitted
  | TellCommitted
  | Vouch
  | Offer

/**
 * To save a disk sync, a replica sends a prepare before it is in the journal. A crash could then make it forget the
 * prepare, and send a conflicting one. So it first records a whole range: in `view`, it may have sent a prepare for any
 * sequence number up to `through`. After a restart, it casts no new vote in that range.
 */
export interface Voting {
  readonly view: View
  readonly through: Sequence
}

/** A record that a PBFT replica writes to its journal. Pass these to `Pbft.restore` after a restart. */
export type Durable =
  /** The replica accepted this pre-prepare. `request` is omitted if an earlier record for this number has it. */
  | { readonly type: 'prePrepared'; readonly prePrepare: PrePrepare; readonly request: Request | undefined }
  | ({ readonly type: 'voting' } & Voting)
  | { readonly type: 'prepared'; readonly certificate: PreparedCertificate }
  /** A decision. `request` is omitted if an earlier record for this sequence number has it. */
  | { readonly type: 'decided'; readonly certificate: CommitCertificate; readonly request: Request | undefined }
  /** The replica's own checkpoint vote. */
  | { readonly type: 'checkpoint'; readonly checkpoint: Checkpoint }
  | { readonly type: 'stable'; readonly stable: StableCheckpoint }
  | { readonly type: 'viewChange'; readonly viewChange: ViewChange }
  | { readonly type: 'newView'; readonly newView: NewView }
  /** The snapshot is on disk, and the decided requests up to `through` have been discarded. */
  | { readonly type: 'snapshot'; readonly snapshot: Snapshot; readonly through: Sequence }
  | Head
  /**
   * A replica that has lost data goes through a "repair", during which it catches up without voting. Meanwhile, each
   * journal segment begins with this record instead of a plain `Head`. `isAnew` is true in the first such record, and a
   * restart ignores all records before that one.
   */
  | ({ readonly type: 'repairing'; readonly head: Head; readonly isAnew: boolean } & KnownVoters)
  /** The repair is over, and the replica may vote again. */
  | { readonly type: 'repaired' }
  /** Changes no state. An idle journal writes it to show that the records before it were synced. */
  | { readonly type: 'mark' }

/** The first record of each journal segment. It holds all persistent state except the decided requests. */
export interface Head {
  readonly type: 'head'
  /** The voters. A member that is still joining has the list that it was given at startup. */
  readonly replicas: readonly NodeId[]
  readonly view: View
  /** The replica's view-change message for `view`, or undefined once that view has started. */
  readonly changing: ViewChange | undefined
  readonly newView: NewView | undefined
  readonly stable: StableCheckpoint
  /**
   * The stable checkpoint with which each earlier configuration ended. A replica that has missed membership changes
   * knows only its old voters, and verifies these one after another.
   */
  readonly seals: readonly StableCheckpoint[]
  /** The replica's own checkpoint vote. */
  readonly checkpoint: Checkpoint | undefined
  readonly snapshot: Snapshot | undefined
  /** The sequence number of the last decided request. */
  readonly decided: Sequence
  readonly executed: ExecutedState
  readonly voting: Voting | undefined
  /**
   * The cluster's initial membership, from which a repair can replay every request. It is kept until the voters change.
   */
  readonly first: Membership | undefined
  /** The pre-prepares and certificates for sequence numbers after `decided`. */
  readonly slots: readonly HeadSlot[]
}

/** The newest configuration found on a damaged disk. The replica uses it to reach peers, and trusts no older one. */
export interface KnownVoters {
  readonly membership: Membership
  readonly configuration: number
}

/** What a `Head` keeps of one undecided sequence number. */
export interface HeadSlot {
  readonly sequence: Sequence
  /** The pre-prepare that the replica accepted in the highest view. */
  readonly accepted: PrePrepare | undefined
  readonly prepared: PreparedCertificate | undefined
  /** Every request that the replica has accepted for this sequence number, in any view. */
  readonly requests: readonly { readonly digest: Digest; readonly request: Request }[]
}
