/**
 * The interfaces that a protocol implements, and those that its environment provides.
 *
 * A protocol is a class of event handlers: a message arrives or a timer fires, and a handler updates the state and asks
 * the environment for effects. A protocol never awaits, imports no platform API, and keeps all mutable data in one
 * plain object. The same class can therefore run in the server, the simulator, the model checker and the browser.
 *
 * Start with `Protocol`, which lists the handlers, and `Environment`, which lists the effects. They are all that a
 * simple protocol needs. `LogEngine` adds the methods that a member calls on Raft, Multi-Paxos or PBFT. The small
 * interfaces after `Environment`, such as `Decides`, are further effects that a protocol may ask for.
 *
 * These terms are used below:
 *
 * - An _engine_ is a protocol that decides a log of commands. "Decided" and "committed" mean the same.
 * - A _member_ is one node of a cluster. Where it is contrasted with the engine, "the member" means the code around the
 *   engine on that node, which connects the engine to the disk, the network and the clients.
 * - The _journal_ is a node's write-ahead log on disk. The type parameter `Durable` is the type of its records.
 * - "Ongaro" is Diego Ongaro's dissertation on Raft.
 */

import type { Digest } from './sha256.ts'

/** The ID of a node. It is compared as a string, and has at most 64 bytes in UTF-8. */
export type NodeId = string

/**
 * Whether the text is a valid node ID. Properties of `Object.prototype`, such as `constructor`, are rejected because a
 * lookup in any record would find them.
 */
export function isNodeId(text: string): text is NodeId {
  return text !== '' && !(text in {})
}

/** A position in the log. The first index is 1. */
export type Index = number
/** The number of a period of leadership: Raft's term, Paxos's ballot round or PBFT's view. It never decreases. */
export type Term = number
/** A duration, or a reading of a clock, in milliseconds. */
export type Milliseconds = number
/** Identifies one of a protocol's timers. */
export type TimerName = string
/** Identifies a linearizable read on one member. An ID is never reused, not even for a retry (etcd#20418). */
export type ReadId = number

/**
 * The value that members agree on: a batch of operations that one member accepted. Each log entry, slot or sequence
 * number holds one command. Protocols must treat it as opaque and immutable, because cloned states share it.
 */
export interface Command {
  /** The member that created the command. It responds to the clients once the command is decided. */
  readonly origin: NodeId
  /** A number that the origin never reuses, not even after a restart. */
  readonly sequence: number
  /**
   * The CRC-32 of `bytes`. The origin computes it and each receiver verifies it once. State hashes use it in place of
   * the bytes.
   */
  readonly checksum: number
  /** The operations, each prefixed with its length. Do not modify them. */
  readonly bytes: Uint8Array
}

/**
 * The members of a cluster and their roles. Each list is sorted and has no duplicates, so equal memberships encode to
 * equal bytes. While `outgoing` is not empty, the cluster is in joint consensus (C_old,new in Ongaro §4.3): elections
 * and commits need a majority of `voters` *and* a majority of `outgoing`.
 */
export interface Membership {
  /** The voters. During joint consensus, these are the new voters. */
  readonly voters: readonly NodeId[]
  /** The old voters during joint consensus. Otherwise it is empty. */
  readonly outgoing: readonly NodeId[]
  /** Members that receive the log, but do not count toward a quorum or start elections. */
  readonly learners: readonly NodeId[]
  /** Outgoing voters that become learners when joint consensus ends. They vote until then. */
  readonly learnersNext: readonly NodeId[]
  /** If true, the leader ends joint consensus automatically. If false, an operator must end it. */
  readonly autoLeave: boolean
  /** Learners that the leader promotes automatically once they have caught up. */
  readonly joining: readonly NodeId[]
  /** Each member's metadata, such as its addresses. Protocols treat it as opaque. */
  readonly contacts: Readonly<Record<NodeId, string>>
}

/** One change for `LogEngine.change`. Changes that are passed in the same call take effect together. */
export type MembershipChange =
  /** Adds a learner that is promoted once it has caught up (Ongaro §4.2.1). In an empty cluster it votes at once. */
  | { readonly type: 'addVoter'; readonly id: NodeId; readonly contact: string }
  /** The node becomes a learner, and stays one until it is promoted. */
  | { readonly type: 'addLearner'; readonly id: NodeId; readonly contact: string }
  /** A learner that has caught up becomes a voter. */
  | { readonly type: 'promote'; readonly id: NodeId; readonly contact?: string }
  /** A voter becomes a learner. */
  | { readonly type: 'demote'; readonly id: NodeId }
  | { readonly type: 'remove'; readonly id: NodeId }
  /** Replaces the member's metadata. */
  | { readonly type: 'update'; readonly id: NodeId; readonly contact: string }

/** Why a membership change was refused. The change is not in the log. */
export interface ChangeRefused {
  readonly code:
    | 'not-leader'
    /** The previous change is not committed yet, or joint consensus has not ended. */
    | 'pending'
    /** No entry of the leader's own term is committed yet. */
    | 'too-early'
    | 'unknown-member'
    | 'exists'
    | 'not-learner'
    | 'not-caught-up'
    /** The leader has heard from fewer voters than the new quorum needs. */
    | 'loses-quorum'
    | 'no-voters'
  /** A human-readable explanation. */
  readonly message: string
}

/** Identifies a snapshot: the state after applying all entries up to and including `index`. */
export interface SnapshotId {
  readonly index: Index
  readonly term: Term
  readonly membership: Membership
  /** A SHA-256 digest of the state. It is set only by engines that tolerate Byzantine faults. */
  readonly digest?: Digest
}

/** How the members of a cluster may fail, and the sizes that follow from it. */
export interface FaultModel {
  /**
   * If false, a member can only crash. The members elect a leader, forward their requests to it, and believe each
   * other.
   *
   * If true, a member may send anything, so no single peer is believed. Members sign their messages, broadcast their
   * requests, lead in a fixed order, and change the membership only with the consent of a quorum.
   */
  readonly isByzantine: boolean
  /** Returns how many of `voters` must agree to commit a command. */
  readonly quorum: (voters: number) => number
  /** Returns how many of `peers` must report the same thing, so that at least one of the reports is honest. */
  readonly witnesses: (peers: number) => number
  /** How many members a new cluster may have. */
  readonly initialMembers: { readonly min: number; readonly max: number }
  /** The customary terms, for messages to operators. */
  readonly terms: Readonly<Record<'leader' | 'follower' | 'term' | 'quorum', string>>
}

/**
 * One node of a protocol. Each handler depends only on the state and its input, so all mutable data must be in `state`.
 */
export interface Protocol<State, Message, Durable> {
  /** One plain object. The model checker or a test may replace it between two events. */
  state: State
  /** Applies one journal record to the state during recovery. It must not call the environment. */
  restore(record: Durable): void
  /** Called once, after the last record is restored. Set timers and send the first messages here. */
  start(): void
  /** Handles a message. Its checksums and signatures are already verified, and any attached snapshot is durable. */
  receive(message: Message, from: NodeId): void
  /** Called when a timer fires. */
  timeout(timer: TimerName): void
}

/** A protocol that decides a sequence of commands: Raft, Multi-Paxos, PBFT. */
export interface LogEngine<State, Message, Durable> extends Protocol<State, Message, Durable> {
  /** Returns the first record for an empty disk. It holds the initial membership, which all initial members share. */
  bootstrap(membership: Membership): Durable
  /** Returns a record that restores everything except the log. Each journal segment begins with one. */
  checkpoint(): Durable
  /**
   * Returns a small record that changes nothing when it is restored. The journal needs such a record to mark that the
   * earlier ones were synced. Without this method it writes a checkpoint, so define it if checkpoints are large.
   */
  mark?(): Durable
  /**
   * Reports data loss during recovery:
   *
   * - `records`: the journal is unreadable between the previous call of `restore` and the next.
   * - `snapshot`: the latest snapshot is unreadable.
   *
   * Until its peers have repaired the log, the engine must not campaign, vote, acknowledge entries after the hole, or
   * serve reads from its own data.
   */
  lost(what: 'records' | 'snapshot'): void
  /**
   * Records in the journal how far the log is decided, unless the journal already says so. After a restart, `start` can
   * then report these decisions again without waiting for a quorum. Safety never depends on this record, so the member
   * asks for it only when that is cheap: together with another write, or when idle.
   */
  persistDecided?(): void
  /**
   * Returns what the log holds after the snapshot, for disaster recovery. Called after the last record instead of
   * `start`. The engine cannot be used afterwards.
   */
  salvage?(): SalvagedLog
  /**
   * @internal Returns the entries after the last decided one. An engine has this method if it takes two logs to be
   * equal up to an index at which their terms are, because the member must then check that this is true.
   */
  undecidedEntries?(): readonly { readonly term: Term; readonly command?: Command | undefined }[]
  /** Proposes a command. Returns false if it was rejected, in which case it will never be decided. */
  propose(command: Command): boolean
  /**
   * Starts a linearizable read. The engine later reports, through `AnswersReads`, up to which index the log must be
   * applied before the read is served. Returns false if this member cannot serve reads now.
   */
  read(id: ReadId): boolean
  /** Returns the ID for a snapshot at `index`, which must be decided and not yet compacted. */
  snapshotAt(index: Index): SnapshotId
  /** Called when `snapshot` is durable. The engine may discard entries up to `through`, which is at most its index. */
  compact(snapshot: SnapshotId, through: Index): void
  /**
   * Transfers leadership to `to`, or by default to the most up-to-date voter. Returns false if this member is not the
   * leader, or if no other voter can take over.
   */
  transfer(to?: NodeId): boolean
  /** Makes the leader step down immediately. On other members it has no effect. */
  resign(): void
  /**
   * Hints that there is no working leader: its connections have closed, or the cluster is starting. The engine may then
   * replace it without waiting for a timeout. The hint can be wrong, so one member's hint must never depose a leader.
   */
  suspectLeader?(): void
  /**
   * Whether a message that `peer` sends in the current term proves that this member still leads, so that a read needs
   * no round of heartbeats. That is so if this member leads, has decided everything that earlier leaders decided, and
   * forms a quorum together with `peer` alone.
   */
  isConfirmedBy?(peer: NodeId): boolean
  /**
   * Handles a follower's report that it has received the heartbeat numbered `round`. A follower sends such a report
   * while its real response waits for a slow disk (`SlowSyncs.sendSignOfLife`). The report acknowledges no entry.
   */
  receiveSignOfLife?(from: NodeId, term: Term, round: number): void
  /**
   * While a member is not eligible, it starts no elections and ignores leadership transfers, but still votes. An engine
   * with rotating leadership does not have this method.
   */
  setEligible?(isEligible: boolean): void
  /**
   * Sets this member's part in a recovery election (see `RecoveryStage`). With `undefined`, the default, the member
   * refuses such an election. An engine that cannot recover in this way does not have this method.
   */
  setRecovery?(stage: RecoveryStage | undefined): void
  /** The last index that a journal record shows this member's own log to have reached, or 0 if it shows none. */
  lastIndexIn?(record: Durable): Index
  /** @internal The term of the entry at that index, or undefined if the record does not show it. */
  lastTermIn?(record: Durable): Term | undefined
  /**
   * Appends a membership change and returns its index, or returns why it was refused. An appended change is committed
   * or lost like any other entry, and `decide` reports it without a command.
   */
  change(changes: readonly MembershipChange[]): { readonly index: Index } | ChangeRefused
  /**
   * Maximum number of commands that the leader can have in flight. Distant members pace themselves to stay below it.
   */
  readonly undecidedMax?: number
  /** A live view of the engine's state: each field is current when it is read. */
  readonly status: EngineStatus
  /** The faults that the engine tolerates. With `byzantineFaults`, it must implement `ByzantineEngine`. */
  readonly faultModel: FaultModel
}

/**
 * A member's part in a recovery election. Such an election lets a cluster continue after a majority of its members were
 * reverted to older copies of their disks. It needs the vote of every voter, including those under repair.
 *
 * In all stages, the member votes in a recovery election. They differ in which elections it starts:
 *
 * - `allowed`: it starts ordinary elections.
 * - `waiting`: it starts no election, because it does not know yet which kind is needed.
 * - `abstaining`: it starts no election, and does not vote in an ordinary one either.
 * - `due`: it starts only recovery elections.
 */
export type RecoveryStage = 'allowed' | 'waiting' | 'abstaining' | 'due'

/**
 * An engine that tolerates Byzantine faults. It accepts `propose` and `read` on every voter, retries them itself until
 * they complete, and chooses when to take snapshots (`TakesSnapshots`).
 */
export interface ByzantineEngine<State, Message, Durable> extends LogEngine<State, Message, Durable> {
  /** Number of peers that must report the same thing before the member believes it. At least one of them is honest. */
  readonly witnesses: number
  /** Whether enough peers have reported this snapshot. Only then does the member fetch it and verify its digest. */
  expectsSnapshot(snapshot: SnapshotId): boolean
  /**
   * Returns the membership that was in force when a decided entry was executed. This also works while the entry is
   * replayed after a restart, but not once it is compacted.
   */
  membershipAt(index: Index): Membership | undefined
  /**
   * Called when the member deletes a snapshot that it had passed to `compact`. That can happen only before the engine
   * has begun to rely on the snapshot, which it shows by reporting the snapshot in `EngineStatus.snapshot`.
   */
  abandonSnapshot(index: Index): void
  /**
   * Proposes this member's own metadata for the membership. `sequence` is a number like `Command.sequence`. Returns
   * false if the proposal was rejected. It will then never be applied.
   */
  publishContact(contact: string, sequence: number): boolean
  /**
   * Whether `propose` would accept a command of this size although one of this member's commands is still in flight.
   * Without this method, only one is in flight at a time. Note that once a command is decided, any earlier command of
   * the same member that is still undecided will never be decided.
   */
  canPipeline?(bytes: number): boolean
  /**
   * Returns the commands of all members that the engine holds, and that are undecided or come after the index
   * `applied`. The member uses them to avoid proposing what another member has already proposed.
   *
   * @internal
   */
  unappliedCommands?(applied: Index): readonly Command[]
  /** @internal For how long recent large requests may keep a peer too busy to read or send anything. */
  silenceAllowance?(): Milliseconds
  /** @internal Reports that the members are busy with a client's input of this size, which one of them will propose. */
  expectCommand?(bytes: number): void
}

/** Whether the engine tolerates Byzantine faults. */
export function isByzantineEngine<State, Message, Durable>(
  engine: LogEngine<State, Message, Durable>,
): engine is ByzantineEngine<State, Message, Durable> {
  return engine.faultModel.isByzantine
}

/** The entries after the snapshot in one member's log, in order and without gaps. */
export interface SalvagedLog {
  /** The command of each entry, or undefined for an entry that does not change the state machine. */
  readonly commands: readonly (Command | undefined)[]
  /** The last index that is known to be decided. Later entries may have been decided, or may have been replaced. */
  readonly decided: Index
  /** How many uncommitted entries were left out because an entry before them is missing. */
  readonly omitted: number
  /** Lets a recovery compare this log with those of other members. It is not set if members may lie about their logs. */
  readonly end?: LogEnd
  /** The term with which each entry would be decided. Like `end`, it serves to compare logs. */
  readonly terms?: readonly Term[]
}

/** Up to `index`, a log is decided, or equals that of the leader of `term`. */
export interface LogEnd {
  /** The highest term among the entries up to `index`, or 0 if it is unknown. */
  readonly term: Term
  readonly index: Index
  /** How many entries the member has accepted after `index`. Only Multi-Paxos accepts entries out of order. */
  readonly unordered: number
}

/** The state of an engine, in terms that are common to all protocols. */
export interface EngineStatus {
  readonly term: Term
  /** The current leader, or undefined if none is known. */
  readonly leader: NodeId | undefined
  /** Whether this member is the leader. */
  readonly leading: boolean
  /** The last index known to be decided. */
  readonly decided: Index
  /** True if the journal records how far the log is decided, so that `decided` survives a restart. */
  readonly remembersDecided?: boolean
  /** The index of the last log entry, which may not be decided yet. */
  readonly lastIndex: Index
  /** Set by an engine that keeps undecided entries outside its log: the highest index that it has accepted. */
  readonly lastAccepted?: Index
  /** The log begins after this index. */
  readonly compacted: Index
  /** The newest membership in the log, which is the one in force. */
  readonly membership: Membership
  /** The membership at index `decided`. It can never be rolled back. */
  readonly committedMembership: Membership
  /**
   * @internal The memberships in the log, oldest first, each with the index of its entry. After a restart, the list may
   * begin only at the snapshot. It is not set by engines whose members agree on their snapshots.
   */
  readonly memberships?: readonly { readonly index: Index; readonly membership: Membership }[]
  /** The groups of voters whose votes an election needs. It is set only if they can differ from `membership`. */
  readonly electorates?: readonly Pick<Membership, 'voters' | 'outgoing'>[]
  /**
   * Removed members that this leader still replicates to, so that they learn of their removal. The list may shrink
   * without an event.
   */
  readonly removedPeers: readonly NodeId[]
  /**
   * True while a change of voters is committed, but a quorum of the new voters is not yet known to have it on disk.
   * After a power failure, the old voters might then still be needed, although `committedMembership` no longer lists
   * them. The value may change without an event.
   */
  readonly handingOver?: boolean
  /**
   * Returns the last index that a member is known to have. Returns undefined if this member is not the leader, or knows
   * nothing about that member.
   */
  reached?(id: NodeId): Index | undefined
  /** The engine orders only the indexes above `low` and up to `high`, if it has such a window. */
  readonly window?: { readonly low: Index; readonly high: Index }
  /** The snapshot that the engine relies on, if any. */
  readonly snapshot: SnapshotId | undefined
  /**
   * True while the log has a hole that the peers have not repaired yet. The repair may need further entries, so the
   * member should propose empty commands while the cluster is idle.
   */
  readonly repairing: boolean
  /** What the repair is waiting for, as text for an operator. */
  readonly repairWaitsFor?: string | undefined
  /** During a repair, the last index that this member knows to have been used. Its own log may end before that. */
  readonly repairThrough?: Index | undefined
  /** The index up to which the log has no missing entry. It is set only if it can differ from `lastIndex`. */
  readonly completeThrough?: Index
  /** @internal The last entry up to which the log is known to equal that of some leader. */
  readonly logEnd?: { readonly index: Index; readonly term: Term }
  /** @internal The highest term of any entry, even of one after `logEnd`. It is set only if it can differ from that. */
  readonly newestTerm?: Term
  /**
   * True if the repair can never finish. That happens if the member has lost both its latest vote or promise, which it
   * could only learn from its peers, and the membership that says who those peers are. It is checked at startup.
   */
  readonly unrepairable: boolean
}

/**
 * The effects that every protocol can request. The environment never calls the protocol before the current handler has
 * returned.
 */
export interface Environment<Message, Durable> extends LinkDelays, SlowSyncs {
  readonly self: NodeId
  /** Appends a record to this node's journal. Do not modify the record afterwards. */
  persist(record: Durable): void
  /**
   * Sends a message once all records persisted before it are durable. This also applies to a message to the node
   * itself. Messages may be reordered.
   */
  send(to: NodeId, message: Message): void
  /**
   * Sends a message without waiting for the disk. Use it only for messages that promise nothing, or for a leader's
   * entries and heartbeats once its term is durable.
   *
   * Set `deferrable` if the next message with log entries would carry the same information, such as a commit index. The
   * message is then delayed for a few milliseconds, and dropped if entries are sent first.
   */
  sendAhead(to: NodeId, message: Message, deferrable?: boolean): void
  /** Sets or resets a timer. It fires once, after a random delay in [min, max) that the protocol cannot observe. */
  setTimer(timer: TimerName, min: Milliseconds, max: Milliseconds): void
  /** Cancels a timer. */
  clearTimer(timer: TimerName): void
  /**
   * Returns a random integer in [0, alternatives). The simulator draws it from a seed, and the model checker tries each
   * value.
   */
  choose(alternatives: number): number
}

// Optional capabilities. A protocol's environment type lists those that it uses.

/**
 * Lets a protocol report decisions. It must report them in order and without gaps, and they are final. `command` is
 * undefined for an internal entry, such as a no-op or a membership change.
 */
export interface Decides {
  decide(index: Index, term: Term, command: Command | undefined): void
}

/**
 * Gives a protocol a local monotonic clock. A protocol that stores times in its state can be simulated, but not
 * exhaustively model-checked.
 */
export interface Clocked {
  now(): Milliseconds
}

/**
 * Lets a protocol report each change of term or leader. The member then forwards requests to the new leader. Commands
 * in flight may still be decided.
 */
export interface Leads {
  led(by: NodeId | undefined, term: Term): void
}

/**
 * Lets a protocol respond to `LogEngine.read`. After `readable`, any state that has applied `index` can serve the read.
 * `unreadable` means that leadership was lost, and the member retries with a new ID.
 */
export interface AnswersReads {
  readable(id: ReadId, index: Index): void
  unreadable(id: ReadId): void
}

/**
 * Lets a protocol report that a membership took effect, so that the member can update its links. This happens when a
 * membership is restored, appended or installed with a snapshot, or when a later one is truncated. `index` is the index
 * of its entry, or 0 for the initial membership.
 */
export interface ChangesMembership {
  reconfigured(membership: Membership, index: Index): void
  /**
   * Whether the leader may now promote a learner of `Membership.joining` that has caught up. After a false result, the
   * leader asks again at a later heartbeat. If this method is missing, promotion is always allowed.
   */
  mayPromote?(learner: NodeId): boolean
}

/**
 * Lets a protocol replace the state machine with a snapshot that is already on disk. Decisions resume after its index.
 */
export interface InstallsSnapshots {
  install(snapshot: SnapshotId): void
}

/**
 * Lets a protocol revert its latest commands, as a blockchain does. `adopt` keeps the first `kept` commands and
 * replaces the rest with `commands`. `decide` reports a command once it is deep enough to rely on.
 */
export interface Reorganizes {
  adopt(kept: Index, commands: readonly Command[]): void
}

/**
 * Gives a protocol the wall-clock time, on which machines agree within seconds. Unlike `Clocked`, it may go backwards.
 */
export interface Dated {
  /** Returns the time since the Unix epoch. */
  date(): Milliseconds
}

/** Lets a protocol search for proofs of work. The duration of a search is random and unknown to the protocol. */
export interface Mines {
  /**
   * Starts searching for a nonce that gives the header a hash of at most `target`, and cancels any earlier search. When
   * a nonce is found, the protocol's `timeout(timer)` is called.
   */
  mine(timer: TimerName, header: Uint8Array, target: bigint): void
  /** Returns the nonce that was found for this header. */
  minedNonce(header: Uint8Array, target: bigint): number
}

/**
 * Lets a protocol request a snapshot of the state after the latest decision. It is for engines whose members must take
 * identical snapshots in order to confirm each other's. The member may skip a request if it is busy.
 */
export interface TakesSnapshots {
  takeSnapshot(snapshot: SnapshotId): void
}

/**
 * What the links have measured. Use it to decide when to send or resend, but never for safety. If a method is missing,
 * assume 0.
 */
export interface LinkDelays {
  /** The round trip to a peer without queuing. It is 0 if it is unknown, or too short to matter, as in one region. */
  roundTrip?(to: NodeId): Milliseconds
  /**
   * For how long the oldest bulk message (log entries) to a peer has been in transit, or 0 if there is none. Heartbeats
   * overtake bulk messages. So a response to a later heartbeat does not prove that earlier entries were lost.
   */
  backlog?(to: NodeId): Milliseconds
  /** @internal The full size of a bulk message from the peer that has begun to arrive, or 0 if there is none. */
  arrivingBytes?(from: NodeId): number
}

/**
 * Lets a protocol tell slow disks from failed nodes. Use it to decide how long to wait, but never for safety. If a
 * method is missing, assume that all disks are fast.
 */
export interface SlowSyncs {
  /** Whether `send` is waiting for a sync that takes a noticeable part of the election timeout. */
  isSyncSlow?(): boolean
  /** How long the disks of a quorum need for one sync. It is 0 if that is too short to matter. */
  quorumSyncTime?(): Milliseconds
  /**
   * Gives a running timer extra time for `syncs` disk syncs. When the timer is due, it is postponed by `syncs` times
   * the `quorumSyncTime` of that moment, and by a random part of one more sync. It is postponed only once, until it is
   * set again.
   */
  allowForSyncs?(timer: TimerName, syncs: number): void
  /**
   * Tells the leader of `term` that this node has received its heartbeat `round`, and has not entered a later term.
   * That promises nothing about the future, so it does not wait for the disk.
   */
  sendSignOfLife?(leader: NodeId, term: Term, round: number): void
}
