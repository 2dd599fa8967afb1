import type { Milliseconds, NodeId, RandomState } from '../../../core/index.ts'
import { defaultMemberOptions, memberTimeouts, type MemberOptions } from '../../../member/index.ts'
import { chance, pick } from '../../../simulator/index.ts'

/**
 * The randomly drawn settings of a simulated run's members. `entries`, `keepEntries` and `chunkBytes` are for
 * snapshots.
 */
export interface DrawnForMembers {
  readonly electionTimeoutMin: number
  readonly entries: number
  readonly keepEntries: number
  readonly segmentBytes: number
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

/** Draws leader priorities for a third of the runs. They are often equal, and include the first added member. */
export function drawPriorities(
  stream: RandomState,
  nodes: readonly NodeId[],
): { readonly leaderPriorities?: Record<NodeId, number> } {
  if (!chance(stream, 1 / 3)) return {}

  const entries = [...nodes, 'n1'].map((id) => [id, pick(stream, [0, 1, 2])] as const)
  return { leaderPriorities: Object.fromEntries(entries) }
}

/** Draws the options in which the server and `replicate()` differ. */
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
