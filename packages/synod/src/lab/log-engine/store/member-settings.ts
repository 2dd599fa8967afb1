import type { Milliseconds, NodeId, RandomState } from '../../../core/index.ts'
import { defaultMemberOptions, memberTimeouts, type MemberOptions } from '../../../member/index.ts'
import { chance, pick } from '../../../simulator/index.ts'

/** The settings of a simulated run's members that are drawn from its seed. */
export interface DrawnForMembers {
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
 * Production's options with smaller sizes, so that a short run takes snapshots, uses several segments and shortens the
 * journal. Timeouts keep their ratio to the election timeout.
 */
export function memberSettings({
  electionTimeoutMin,
  entries,
  keepEntries,
  segmentBytes,
  chunkBytes,
}: DrawnForMembers): Partial<MemberOptions> {
  const { electionTimeout, retry, proposals, snapshots } = defaultMemberOptions
  const scaled = (timeout: Milliseconds): Milliseconds => (timeout * electionTimeoutMin) / electionTimeout
  return {
    ...memberTimeouts(electionTimeoutMin),
    segmentBytes,
    retry: scaled(retry),
    proposals: { ...proposals, commandBytes: 1024, patience: scaled(proposals.patience) },
    snapshots: {
      ...snapshots,
      entries,
      keepEntries,
      bytes: 64 * 1024,
      keepBytes: 32 * 1024,
      chunkBytes,
      retry: scaled(snapshots.retry),
    },
  }
}

/**
 * Draws leader priorities for a third of the runs. There are only three values, so ties are common. `n1`, the first
 * member that a run may add, gets a priority too.
 */
export function drawPriorities(
  stream: RandomState,
  nodes: readonly NodeId[],
): { readonly leaderPriorities?: Record<NodeId, number> } {
  if (!chance(stream, 1 / 3)) return {}

  const entries = [...nodes, 'n1'].map((id) => [id, pick(stream, [0, 1, 2])] as const)
  return { leaderPriorities: Object.fromEntries(entries) }
}

/** Draws the options that the two hosts of a member, the server and the library's `replicate()`, set differently. */
export function withHostOptions(
  stream: RandomState,
  options: Partial<MemberOptions>,
  { isByzantine }: { readonly isByzantine: boolean },
): Partial<MemberOptions> {
  const { snapshots = defaultMemberOptions.snapshots } = options

  const acknowledgesFirst = !isByzantine && chance(stream, 0.5)
  const drawnSnapshots = { ...snapshots, piecesPerTurn: pick(stream, [1, snapshots.piecesPerTurn]) }
  if (chance(stream, 0.5)) drawnSnapshots.replayTime = pick(stream, [50, 500, 5000])

  return { ...options, acknowledgesFirst, snapshots: drawnSnapshots }
}
