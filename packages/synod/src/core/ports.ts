import { recognizeInAllCopies } from './copies.ts'
import type { Index, Membership, LinkDelays, Milliseconds, NodeId } from './contract.ts'
import type { Failure } from './errors.ts'
import type { LogSummary } from './log-summary.ts'

// The interfaces around a _member_, which is one node of a cluster. The member calls `Ports` for time, disk and
// network, and the ports call the member back through `Host`. The application is the member's `StateMachine`.
//
//     clock, disk and links  ── Host ──▶  member  ── StateMachine ──▶  application
//                            ◀── Ports ──
//
// The file describes `Ports` and its parts, then `StateMachine` with its snapshots, and then the handshake and `Host`.

/**
 * A member's only access to the outside world. The ports use Node.js in production, and are virtual in the simulator.
 * Completion callbacks always run in a later tick, never inside the call that started the operation.
 */
export interface Ports {
  readonly clock: Clock
  readonly disk: Disk
  readonly links: Links
  /** Schedules one call of `Host.flush` for the end of the current _tick_, which is one turn of the event loop. */
  endOfTurn(): void
  /** Returns a random number in [0, 1). */
  random(): number
  checksum: Checksum
  readonly log: Logger
  /**
   * Reports that the member cannot continue, for example after a failed write or a broken invariant. The member sends
   * and acknowledges nothing after this call.
   */
  halt(reason: Halt): void
}

/**
 * Computes the CRC-32 (IEEE) of the bytes in [from, to), continuing from `seed`. By default it covers all bytes. The
 * result must be the same on every platform.
 */
export type Checksum = (bytes: Uint8Array, seed?: number, from?: number, to?: number) => number

/** A member's clock, with a single alarm. */
export interface Clock {
  /** Returns the time of a monotonic clock. */
  now(): Milliseconds
  /** Schedules a call of `Host.alarm` at the time `at`, replacing any earlier alarm. `undefined` cancels the alarm. */
  alarm(at: Milliseconds | undefined): void
}

/** A structured logger. Each method takes a message and optional fields. */
export interface Logger {
  debug(message: string, fields?: object): void
  info(message: string, fields?: object): void
  warn(message: string, fields?: object): void
  error(message: string, fields?: object): void
}

/** Why a member stopped by itself. The server logs it and exits, with an error status unless the member was removed. */
export interface Halt {
  readonly code:
    /** A disk operation failed. */
    | 'disk'
    | 'corrupt'
    /** The peers know this member with another data directory. */
    | 'lost-disk'
    /** Another process is running as this member. */
    | 'running-elsewhere'
    | 'removed'
    | 'incompatible'
    | 'assertion'
    /** This member's state differs from that of the majority. */
    | 'diverged'
    /** The data directory is an older copy. The peers repair the member when it is started again. */
    | 'reverted'
    /** This member has committed entries that conflict with a quorum's, because one side was reverted. */
    | 'forked'
  readonly message: string
  readonly cause?: unknown
}

/**
 * Why a disk operation failed.
 *
 * - `unreadable`: the disk cannot read some sectors. The rest of the file may be intact, and overwriting the bad
 *   sectors makes them readable again.
 * - `no-descriptor`: the process or the system has reached its limit of open files and connections.
 */
export type DiskErrorCode = 'no-space' | 'no-descriptor' | 'not-found' | 'unreadable' | 'io'

/** A failed `Disk` operation. */
export class DiskError extends Error {
  static {
    recognizeInAllCopies(this, 'DiskError')
  }

  override readonly name = 'DiskError'
  readonly code: DiskErrorCode
  constructor(code: DiskErrorCode, message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause })
    this.code = code
  }

  /**
   * The resource that ran out, if that was the cause. In that case no data is damaged, and a retry may succeed later.
   */
  get lacks(): 'space' | 'file descriptor' | undefined {
    if (this.code === 'no-space') return 'space'
    return this.code === 'no-descriptor' ? 'file descriptor' : undefined
  }
}

/**
 * The files in one member's data directory, addressed by name. Written data survives a process crash, but only synced
 * data survives a power loss. Creating, renaming or removing a file becomes durable when the directory is synced.
 */
export interface Disk {
  list(done: (outcome: readonly string[] | DiskError) => void): void
  size(name: string, done: (outcome: number | DiskError) => void): void
  /** Reads `length` bytes, or fewer if the file ends first. */
  read(name: string, offset: number, length: number, done: (outcome: Uint8Array | DiskError) => void): void
  /**
   * Creates a file of `size` zeros and reserves its disk blocks, so that later writes cannot run out of space. Replaces
   * any file with that name.
   */
  allocate(name: string, size: number, done: (error: DiskError | undefined) => void): void
  /**
   * Writes synchronously to the page cache, and creates the file if necessary. The caller may reuse `bytes` after the
   * call returns.
   */
  write(name: string, offset: number, bytes: Uint8Array): DiskError | undefined
  /** Makes the contents and the length of the file durable. */
  sync(name: string, done: (error: DiskError | undefined) => void): void
  rename(from: string, to: string, done: (error: DiskError | undefined) => void): void
  remove(name: string, done: (error: DiskError | undefined) => void): void
  /** Makes earlier file creations, renames and removals durable. */
  syncDirectory(done: (error: DiskError | undefined) => void): void
}

/** Each channel has its own queue, so votes and heartbeats never wait behind entries, nor entries behind a snapshot. */
export type Channel = 'urgent' | 'bulk' | 'snapshot'

/**
 * The connections to the other members. A frame arrives whole or not at all, and frames may be reordered. The links
 * pass a frame to `Host.arrived` only if `Host.greeted` has accepted its sender.
 */
export interface Links extends LinkDelays {
  /**
   * Sends one frame, which is the concatenation of `parts`. Returns false if the frame was dropped because there is no
   * connection or the queue is full.
   *
   * The caller may reuse `parts` after the call returns, so the links must copy them. With `isPayloadConstant`, the
   * caller promises not to change any part but the first, so only that one has to be copied.
   */
  send(to: NodeId, channel: Channel, parts: readonly Uint8Array[], isPayloadConstant?: boolean): boolean
  /**
   * The format version in which the next frame for this peer must be encoded, as agreed in the handshake. Without this
   * method, frames use this release's highest version, so the links cannot connect releases whose versions differ.
   */
  version?(to: NodeId, channel: Channel): number | undefined
  /**
   * Sets the members to stay connected to, with their metadata, and closes all other links. `contacts` includes this
   * member's own metadata, which is sent in handshakes.
   */
  reconfigure(contacts: Readonly<Record<NodeId, string>>): void
  /**
   * Stops accepting frames on the connections that this peer has opened, so that it must reconnect and repeat the
   * handshake.
   */
  requireHandshake(peer: NodeId): void
}

/**
 * The state machine that a `Member` replicates. A `Context` represents one client request on the member that accepted
 * it, and must get exactly one response.
 */
export interface StateMachine<Context> {
  /**
   * Applies a committed command, which is a batch of operations. If this process accepted the operations from its
   * clients, `contexts[i]` is the request for the i-th one. Otherwise `contexts` is undefined.
   *
   * It must not throw on client input, which is validated before it is proposed. It must copy any bytes that it keeps.
   */
  apply(index: Index, operations: Uint8Array, contexts: readonly Context[] | undefined): void
  /**
   * Like `apply`, but may stop early. If it returns true, the member calls `proceed` until that returns false, and
   * makes no other call in between.
   */
  applyInSteps?(
    index: Index,
    operations: Uint8Array,
    contexts: readonly Context[] | undefined,
    control?: ApplyControl,
  ): boolean
  /** Continues a command that `applyInSteps` has started. Returns true if more remains. */
  proceed?(control?: ApplyControl): boolean
  /** Serves a linearizable read. Called once everything up to the read's index is applied. */
  read(context: Context): void
  /** Called when a request has failed. */
  fail(context: Context, error: Failure): void
  /** Returns a consistent view of the current state. Later commands must not affect what it yields. */
  snapshot(): SnapshotSource
  /**
   * Returns a sink that replaces the whole state with a snapshot. If the machine has `increments`, the full snapshot
   * may be followed by incremental snapshots, in order. The member passes the snapshot's log index, which a machine
   * with `stored` must save together with the new state.
   */
  install(index?: Index): SnapshotSink
  /**
   * Asks the member to replace the log up to this index with a snapshot soon, because future code may be unable to
   * apply those entries. Engines whose members agree on their snapshots ignore it.
   */
  readonly obsoleteThrough?: Index
  /**
   * Called before the entry at `index` if the cluster recovered at that point from older copies of its members' disks.
   * Writes that clients had already seen may then be lost. Every member calls it at the same index, and again if it
   * replays that entry.
   */
  recovered?(index: Index): void
  /** Set this if the machine supports incremental snapshots. */
  readonly increments?: Increments | undefined
  /** Set this if the machine keeps its state in files of its own. Not supported with a Byzantine engine. */
  readonly stored?: StoredState | undefined
}

/**
 * What a state machine can wait for in the middle of a command: its peers' verdict on the command, its own storage, or
 * memory to be reclaimed.
 */
export type Blocker = 'verdict' | 'storage' | 'memory'

/** Tells a state machine when to pause in the middle of a command, and lets it wait without being polled. */
export interface ApplyControl {
  /** Whether the machine has blocked the event loop for long enough, and should continue in the next step. */
  readonly isSliceOver: boolean
  /**
   * If the machine cannot continue yet, it calls this before it returns true from `applyInSteps` or `proceed`. The
   * result is a wake-up function, which the machine calls once it can continue. The member then calls `proceed`, but
   * never from inside the wake-up function. A late or repeated wake-up does nothing.
   */
  block(on: Blocker): () => void
}

/**
 * A state that survives a restart in the state machine's own files. These take the place of the member's snapshots,
 * which are then written only for a peer that needs one. After a restart, the member may replay entries whose results
 * are already in the files, so the machine must ignore the entries up to `index`.
 */
export interface StoredState {
  /** The files contain the result of all entries up to this index. It is 0 if they are empty. */
  readonly index: Index
  /** Atomically writes the current state, which is that after the entry at `index`. It need not be durable yet. */
  save(index: Index): void
  /** Makes everything saved so far durable. `done` may be called from outside the member. */
  sync(done: (error: Error | undefined) => void): void
}

/** Support for incremental snapshots, which contain only the changes since an earlier state. */
export interface Increments {
  /** The version number of the current state. */
  readonly version: number
  /** The approximate size of a full snapshot, in bytes. */
  readonly wholeBytes: number
  /** The oldest version that `since` accepts, or `Infinity` if there is none. */
  readonly oldest: number
  /** Asks the machine to track changes from this version on, for `since`. It may stop if it needs the memory. */
  keepFrom(version: number): void
  /** Returns the changes from that version to the current state. */
  since(version: number): SnapshotSource
}

/** Produces a state machine's snapshot, one chunk at a time. */
export interface SnapshotSource {
  /**
   * Returns the next chunk, or undefined at the end. A chunk has at most about 256 KiB, and may be empty. If
   * `isBorrowed` is true, the caller finishes with the chunk before its next call, so the source may reuse the buffer.
   */
  next(isBorrowed?: boolean): Uint8Array | undefined
  /** Frees the source's resources. Called exactly once, even if all chunks were read. */
  close(): void
}

/** Restores a state machine from the chunks of a snapshot. */
export interface SnapshotSink {
  /** Receives the bytes in order. The chunk boundaries may differ from those of the source. */
  write(bytes: Uint8Array): void
  /**
   * Does a small part of the work of `finish`, after the last `write`. Return true to be called again in a later tick.
   */
  prepare?(): boolean
  /**
   * Replaces the state, which must stay unchanged until this call. Throws `Malformed`, and keeps the old state, if the
   * bytes are not a complete snapshot.
   */
  finish(): void
}

/**
 * How far a member had synced its journal during one of its runs. Its peers remember the latest one, so that the member
 * can tell when it was started on an older copy of its data directory.
 */
export interface Watermark {
  /** The random ID of the member's data directory. */
  readonly diskId: string
  /** Counts the member's startups. After a return to an older copy of the directory, the same numbers occur again. */
  readonly epoch: number
  /** A random 32-bit number that distinguishes two runs with the same epoch. */
  readonly run: number
  /** How far the journal was synced. */
  readonly position: number
}

/** The handshake that a peer sends on every new connection. */
export interface Hello {
  /** Cluster id, as 16 hexadecimal digits. */
  readonly cluster: string
  readonly from: NodeId
  readonly to: NodeId
  /** A random ID created with the sender's data directory. A wiped or replaced disk has a different one. */
  readonly diskId: string
  /** The engine that the sender runs. It must match the receiver's. */
  readonly protocol: string
  /**
   * The sender's own metadata from its membership. A lagging receiver may not know the sender yet, and needs its
   * address to respond.
   */
  readonly contact: string
  /** The latest watermark of the receiver that the sender remembers. Only members of a log send it. */
  readonly lastSeen?: Watermark | undefined
  /** @internal What the sender has decided, which reveals a fork. Releases up to 0.5.0 do not send it. */
  readonly logSummary?: LogSummary | undefined
  /**
   * The sender's peer URLs according to its settings, if those name any. They give away a copy of a member's data
   * directory that runs at another address.
   *
   * @internal
   */
  readonly peerUrls?: readonly string[] | undefined
}

/**
 * Why a peer's handshake was refused. Both sides log it. `lost-disk`, `running-elsewhere` and `removed` halt the
 * refused member. So does `engine-mismatch` if that member has never participated in the cluster.
 */
export interface Refusal {
  readonly code:
    | 'cluster-mismatch'
    | 'engine-mismatch'
    | 'unknown-member'
    | 'wrong-address'
    | 'wrong-certificate'
    | 'lost-disk'
    | 'running-elsewhere'
    | 'unknown-address'
    | 'removed'
    | 'version'
    | 'busy'
  readonly message: string
}

/** The response to a process that is joining the cluster and does not know its own ID yet. */
export interface Introduction {
  /** Cluster id, as 16 hexadecimal digits. */
  readonly cluster: string
  /** The engine that the cluster runs. */
  readonly protocol: string
  /** The commit index that `membership` reflects. The response with the highest index is the most recent. */
  readonly decided: Index
  readonly membership: Membership
}

/** The methods through which the ports call a member. Calls must not be nested in each other or in a call to a port. */
export interface Host {
  /** Called at the time that the member set with `Clock.alarm`. */
  alarm(): void
  /** Called at the end of a tick in which the member called `Ports.endOfTurn`. */
  flush(): void
  /**
   * Delivers a complete frame from an accepted peer, in the format `version` of its connection. The member keeps a
   * reference to the frame, so do not modify it.
   */
  arrived(from: NodeId, frame: Uint8Array, version?: number): void
  /**
   * Delivers a peer's handshake. The member calls `answer` once everything that it must remember about the peer is
   * durable.
   */
  greeted(hello: Hello, answer: (refusal: Refusal | undefined) => void): void
  /** @internal Returns the refusal that `greeted` would give because of who the sender is. It has no effects. */
  screen?(hello: Hello): Refusal | undefined
  /** @internal Returns what the links send as `Hello.logSummary`. */
  logSummary?(): LogSummary | undefined
  /** Returns the peer's latest watermark, which the links send to it in each handshake. */
  lastSeen?(peer: NodeId): Watermark | undefined
  /** Called when a peer has refused this member's handshake. */
  refused(by: NodeId, refusal: Refusal): void
  /** Called each time a link to this peer is established. The member may then resend messages that were dropped. */
  connected(to: NodeId): void
  /**
   * Called when the last connection from this peer has closed, after all its frames were delivered. The peer's process
   * has probably ended, but the network may also have reset the connections.
   */
  disconnected?(from: NodeId): void
  /** @internal Whether peers may be blocked for a known reason, so that their silent connections must stay open. */
  expectsSilence?(): boolean
  /** @internal How much longer than usual a connection may be silent, because a large request keeps the peers busy. */
  silenceAllowance?(): Milliseconds
  /** Returns the cluster's membership for a joining process, or undefined if this member has not read it yet. */
  introduce(): Introduction | undefined
}
