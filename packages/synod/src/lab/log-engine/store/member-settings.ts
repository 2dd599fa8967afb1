import type { Milliseconds, NodeId, RandomState } from '../../../core/index.ts'
import { defaultMemberOptions, memberTimeouts, type MemberOptions } from '../../../member/index.ts'
import { chance, pick } from '../../../simulator/index.ts'

/** The settings of a simulated run's members that are drawn from its seed. */
export interface DrawnForMembers {
  /** The shortest election timeout, in milliseconds. */
  readonly electionTimeoutMin: number
  /** The number of log entries between snapshots. */
  readonly entries: number
  /** The number of log entries that are kept behind a snapshot. */
  readonly keepEntries: number
  /** The size of a journal segment. */
  readonly segmentBytes: number
  /** The size of the chunks in which a snapshot is sent. */
  readonly chunkBytes: number
}

/**
 * Returns the options of a simulated member. They are production's, but with much smaller sizes, so that even a short
 * run takes snapshots, fills several segments of the journal, and deletes old ones.
 */
export function memberSettings({
  electionTimeoutMin,
  entries,
  keepEntries,
  segmentBytes,
  chunkBytes,
}: DrawnForMembers): Partial<MemberOptions> {
  const { electionTimeout, retry, proposals, snapshots } = defaultMemberOptions
  // Each of production's timeouts keeps its ratio to the election timeout.
  const scaled = (timeout: Milliseconds): Milliseconds => (timeout * electionTimeoutMin) / electionTimeout
  return {
    ...memberTimeouts(electionTimeoutMin),
    segmentBytes,
    // How long a member waits for the leader's response before it sends a request again.
    retry: scaled(retry),
    // Operations are batched into commands of about `commandBytes`. `patience` is an operation's timeout.
    proposals: { ...proposals, commandBytes: 1024, patience: scaled(proposals.patience) },
    snapshots: {
      ...snapshots,
      entries,
      keepEntries,
      // The counterparts of `entries` and `keepEntries` in bytes.
      bytes: 64 * 1024,
      keepBytes: 32 * 1024,
      chunkBytes,
      retry: scaled(snapshots.retry),
    },
  }
}

/** The maximum number of learners in runs with admin operations. */
const learnersMax = 3

/**
 * Returns the member options for runs with admin operations. Each segment of the journal begins with all uncompacted
 * memberships and their metadata. Such runs have many of those, so they need larger segments.
 */
export function optionsForAdminOperations({ segmentBytes = 0 }: Partial<MemberOptions>): Partial<MemberOptions> {
  const changes = { ...defaultMemberOptions.changes, learners: learnersMax }
  return { changes, segmentBytes: Math.max(segmentBytes, 128 * 1024) }
}

/**
 * Draws leader priorities for a third of the runs, and nothing for the others. There are only three values, so that
 * ties are common. The first member that a run adds later is named `n1`, and it gets a priority too.
 */
export function drawPriorities(
  stream: RandomState,
  nodes: readonly NodeId[],
): { readonly leaderPriorities?: Record<NodeId, number> } {
  if (!chance(stream, 1 / 3)) return {}

  const priorities = [...nodes, 'n1'].map((id) => [id, pick(stream, [0, 1, 2])] as const)
  return { leaderPriorities: Object.fromEntries(priorities) }
}

/**
 * A member runs either in the server, or in an application that calls the library's `replicate()`. These two "hosts"
 * set a few options differently. This draws those options at random, so that the runs cover both.
 */
export function withHostOptions(
  stream: RandomState,
  options: Partial<MemberOptions>,
  { isByzantine }: { readonly isByzantine: boolean },
): Partial<MemberOptions> {
  const { snapshots = defaultMemberOptions.snapshots } = options

  // With this option, a follower acknowledges new entries before it applies earlier ones.
  const acknowledgesFirst = !isByzantine && chance(stream, 0.5)

  // A snapshot is written in pieces, either one per turn of the event loop or the default number.
  const drawnSnapshots = { ...snapshots, piecesPerTurn: pick(stream, [1, snapshots.piecesPerTurn]) }
  // With this option, a snapshot is also due once replaying the log at a restart would take this long.
  if (chance(stream, 0.5)) drawnSnapshots.replayTime = pick(stream, [50, 500, 5000])

  return { ...options, acknowledgesFirst, snapshots: drawnSnapshots }
}
