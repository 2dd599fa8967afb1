import type { Membership, Milliseconds, NodeId } from '../../core/index.ts'
import type { Manual } from './manual.ts'

/**
 * Limits and timeouts for what a member proposes. An operation is one client's request. The member groups operations
 * into a batch, which becomes one entry of the log.
 */
export interface ProposalLimits {
  /** Maximum number of client operations in flight. Further operations are rejected. Default: 5,000. */
  readonly operations: number
  /** Maximum total size of the operations in flight, in bytes. Default: 64 MiB. */
  readonly bytes: number
  /** Target size of a batch in bytes. A larger operation gets a batch of its own. Default: 1 MiB. */
  readonly commandBytes: number
  /**
   * Maximum size of one operation in bytes. A batch must fit in one network frame with the rest of its message.
   * Default: 14 MiB.
   */
  readonly operationBytes?: number
  /**
   * Maximum number of this member's batches that may be undecided at once. Operations that arrive meanwhile go into the
   * next batch. A follower may have one more if that is full. Default: 2.
   */
  readonly undecided: number
  /**
   * Request timeout. An operation that was not proposed within this time fails with `Rejected`, and one that was not
   * decided within this time of being proposed fails with `Unknown`. Default: 7,000 ms.
   */
  readonly patience: Milliseconds
  /** Backoff after the engine or the leader has refused a batch. Default: 20 ms. */
  readonly pause: Milliseconds
}

/** Limits and timeouts for membership changes. */
export interface ChangeLimits {
  /** Maximum number of queued changes. Default: 64. */
  readonly waiting: number
  /** Maximum number of learners. New voters that are still catching up do not count. Default: 1. */
  readonly learners: number
  /** Timeout after which a change fails with `Rejected` or `Unknown`. Default: 7,000 ms. */
  readonly patience: Milliseconds
  /** Backoff after a temporary refusal, such as another change in progress. Default: 50 ms. */
  readonly pause: Milliseconds
}

/** When a member takes a snapshot, how much of the log it keeps, and how snapshots are transferred. */
export interface SnapshotLimits {
  /** Maximum number of log entries between snapshots. Default: 100,000. */
  readonly entries: number
  /** Maximum growth of the journal between snapshots, in bytes. Default: 256 MiB. */
  readonly bytes: number
  /**
   * Maximum number of entries to keep before a snapshot, so that a slightly lagging follower can catch up from the log.
   * Default: 10,000.
   */
  readonly keepEntries: number
  /** Maximum total size of the entries that are kept, in bytes. Default: 128 MiB. */
  readonly keepBytes: number
  /**
   * How many pieces of a snapshot the member takes from the state machine and writes in one tick. This bounds how long
   * a snapshot blocks other work. More are written only to keep up with the journal. Default: 4.
   */
  readonly piecesPerTurn: number
  /** How long a snapshot transfer may stall before the request is resent. Default: 1,000 ms. */
  readonly retry: Milliseconds
  /** The size of each message in a snapshot transfer, in bytes. Default: 256 KiB. */
  readonly chunkBytes: number
  /**
   * In a Byzantine cluster, the maximum size of a snapshot fetched from a peer, so that a faulty peer cannot fill the
   * disk. Default: 64 GiB.
   */
  readonly fetchBytesMax?: number
  /**
   * A snapshot is also due once the entries after the last one have taken this long to apply, because a restart would
   * take as long to replay them. Default: no limit.
   */
  readonly replayTime?: Milliseconds
}

/** A member's identity, initial membership, timeouts and limits. */
export interface MemberOptions {
  /** This member's ID. */
  readonly self: NodeId
  /** The cluster ID, as 16 hexadecimal digits. The member refuses a data directory or a peer with a different one. */
  readonly cluster: string
  /**
   * The initial membership. It must be the same on all initial members, and empty for a member that is added later. It
   * is used only at the first start, when the member formats its empty data directory.
   */
  readonly membership: Membership
  /**
   * For a member that is added later, the contacts (addresses) of the peers through which it joins, by ID. It connects
   * to them until it has a membership. This option is used only when the directory is formatted.
   */
  readonly introducers: Readonly<Record<NodeId, string>>
  /**
   * A random ID, which is stored in the data directory when that is formatted. Peers use it to notice that the member's
   * disk was wiped or replaced.
   */
  readonly diskId: string
  /**
   * The engine's minimum election timeout. A leader whose disk takes longer than this to sync transfers its leadership.
   * Default: 1,000 ms.
   */
  readonly electionTimeout: Milliseconds
  /**
   * A non-negative integer. Leadership moves to the healthy voter with the highest priority. This needs the option
   * `watermarks`, and is not allowed with a Byzantine engine. Default: 0.
   */
  readonly leaderPriority?: number
  /**
   * What to do after most voters have lost records, for example because their volumes were restored from old copies. If
   * every voter has the same new name here, such as '2027-01-01', they wait for each other, and continue once from the
   * best log that is left, which may lack acknowledged writes. `true` accepts every such loss that the members notice,
   * and waits only ten election timeouts. This needs the option `watermarks`, and is not allowed with a Byzantine
   * engine. Default: false.
   */
  readonly acceptRevertedMajority?: boolean | string
  /**
   * If set, a member that has never taken part in its cluster halts with this text when a peer has another cluster ID.
   * Otherwise it waits for that peer to be corrected.
   *
   * @internal
   */
  readonly clusterMismatchAdvice?: string
  /**
   * Another remedy, which a member with a new directory names when its peers know it with a different one.
   *
   * @internal
   */
  readonly lostDiskAdvice?: string
  /**
   * The pages and settings that errors name. Default: those of the server.
   *
   * @internal
   */
  readonly manual?: Manual
  /**
   * The peer URLs that the settings list for each member's name.
   *
   * @internal
   */
  readonly configuredUrls?: Readonly<Record<string, readonly string[]>>
  /**
   * Two sentences for the messages about a copy of a data directory: how to admit it as the member at its new address,
   * and how to copy a cluster safely.
   *
   * @internal
   */
  readonly copyAdvice?: { readonly ifMoved: string; readonly forStaging: string }
  /**
   * If true, an election does not wait for the election timeout. It starts as soon as the leader's connections close,
   * or as soon as the members of a starting cluster have connected. True in `defaultMemberOptions`.
   */
  readonly fastFailover?: boolean
  /**
   * If true, the member records how far it has written its journal, both on its own disk and at its peers. With these
   * "watermarks", it notices if its newest files are lost, or if it runs on an older copy of its data directory.
   * Members exchange health reports only if this is on. True in `defaultMemberOptions`.
   */
  readonly watermarks?: boolean
  /**
   * If true, a follower stores and acknowledges new entries before it applies earlier ones, unless its own clients are
   * waiting. The leader thus gets its acknowledgement sooner, and both members apply entries at the same time.
   * `replicate()` sets this, and the server does not. Default: false.
   */
  readonly acknowledgesFirst?: boolean
  /** The size of a journal segment file in bytes. Default: 16 MiB. */
  readonly segmentBytes: number
  readonly proposals: ProposalLimits
  readonly changes: ChangeLimits
  /**
   * The removal grace period: how long links to a removed member stay open, and how long that member keeps running
   * after it learns of its removal. Default: 2,000 ms.
   */
  readonly farewell: Milliseconds
  readonly snapshots: SnapshotLimits
  /** How long to wait for the leader's response before resending a request. Default: 300 ms. */
  readonly retry: Milliseconds
  /**
   * How long the journal must be idle before it writes a "mark", a record that changes nothing. After a restart, the
   * mark shows that the records before it were synced. Default: 20 ms.
   */
  readonly markAfter: Milliseconds
  /**
   * How long a message that is not urgent, such as a notice of a new commit index, is held back. Entries that are sent
   * meanwhile carry the same information, and make it unnecessary. Default: 5 ms.
   */
  readonly newsDelay: Milliseconds
  /** Maximum number of bytes queued for a slow disk. Beyond it, incoming entries are dropped. Default: 32 MiB. */
  readonly waitingBytes: number
}

const mebibyte = 1024 * 1024

/** Returns the options that follow from an election timeout. */
export function memberTimeouts(electionTimeout: Milliseconds): Pick<MemberOptions, 'electionTimeout' | 'farewell'> {
  return { electionTimeout, farewell: 2 * electionTimeout }
}

/**
 * Defaults for every option except those that identify the member and its cluster. The server, `replicate()` and the
 * simulator all start from them.
 */
export const defaultMemberOptions: Omit<MemberOptions, 'self' | 'cluster' | 'membership' | 'diskId'> = {
  introducers: {},
  ...memberTimeouts(1000),
  fastFailover: true,
  watermarks: true,
  segmentBytes: 16 * mebibyte,
  proposals: {
    operations: 5000,
    bytes: 64 * mebibyte,
    commandBytes: mebibyte,
    undecided: 2,
    patience: 7000,
    pause: 20,
  },
  changes: {
    waiting: 64,
    learners: 1,
    patience: 7000,
    pause: 50,
  },
  snapshots: {
    entries: 100_000,
    bytes: 256 * mebibyte,
    keepEntries: 10_000,
    keepBytes: 128 * mebibyte,
    piecesPerTurn: 4,
    retry: 1000,
    chunkBytes: 256 * 1024,
  },
  retry: 300,
  markAfter: 20,
  newsDelay: 5,
  waitingBytes: 32 * mebibyte,
}
