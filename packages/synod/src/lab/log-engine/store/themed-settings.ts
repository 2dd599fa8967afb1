import type { RandomState } from '../../../core/index.ts'
import { defaultMemberOptions } from '../../../member/index.ts'
import { pick, type ThemeName } from '../../../simulator/index.ts'
import type { StoreSettings } from '../tested-engine.ts'

const mebibyte = 1024 * 1024

/** The field of the settings that has the engine's options. */
type Group = 'raft' | 'multiPaxos'

/** The limits that are the same in both engines. The drawn ones are much lower. */
const productionLimits = { maxMessageBytes: mebibyte, maxUncommittedBytes: 64 * mebibyte }

/**
 * Adapts the drawn settings of Raft or Multi-Paxos to a plan's theme.
 * The result has no leader priorities and no extra clients, whose checks would make these short runs long.
 */
export function themedSettings(group: Group, theme: ThemeName, drawn: unknown, stream: RandomState): StoreSettings {
  const { member, [group]: engine } = drawn as StoreSettings & Readonly<Record<Group, object>>
  const { proposals, snapshots, segmentBytes } = { ...defaultMemberOptions, ...member }

  switch (theme) {
    case 'changes':
      return { [group]: engine, member }

    case 'rivals': {
      // Each request gets an entry of its own, and a few entries suffice for a compaction.
      const manyUndecided = { ...proposals, undecided: 32 }
      const frequent = { ...snapshots, entries: pick(stream, [4, 8, 20]), keepEntries: pick(stream, [1, 1, 5]) }
      return { [group]: engine, member: { ...member, proposals: manyUndecided, snapshots: frequent } }
    }

    case 'largeValues': {
      const { commandBytes } = defaultMemberOptions.proposals
      const { chunkBytes } = defaultMemberOptions.snapshots
      // A run writes only some megabytes, which must be enough to fill a segment and to take a snapshot.
      const bytes = pick(stream, [2, 256]) * mebibyte
      const valueBytesMax = pick(stream, [mebibyte / 4, mebibyte])
      const sizes = {
        segmentBytes: 4 * mebibyte,
        proposals: { ...proposals, commandBytes },
        snapshots: { ...snapshots, entries: 100_000, bytes, keepBytes: mebibyte, chunkBytes },
      }
      return { [group]: { ...engine, ...productionLimits }, member: { ...member, ...sizes }, valueBytesMax }
    }

    case 'diskTrouble':
      // A member notices a full disk only when it needs another segment.
      return { [group]: engine, member, valueBytesMax: Math.min(segmentBytes / 4, 16 * 1024) }
  }
}
