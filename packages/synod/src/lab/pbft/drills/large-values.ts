import type { RandomState } from '../../../core/index.ts'
import { defaultMemberOptions } from '../../../member/index.ts'
import { defaultPbftOptions } from '../../../protocols/pbft/index.ts'
import { pick, within, type Fault, type Plan } from '../../../simulator/index.ts'
import type { PbftSettings } from '../settings.ts'
import { withDistantMembers } from './busy-member.ts'

const mebibyte = 1024 * 1024

/**
 * Gives a drill production's limits, and values of up to 1 MiB on narrow links. The first primary crashes meanwhile, so
 * that large requests are in transit during a view change.
 */
export function withLargeValues(stream: RandomState, plan: Plan): Plan {
  const { pbft, member, ...rest } = plan.settings as PbftSettings
  const { checkpointInterval, window, maxMessageBytes, snapshotInterval, snapshotBytes } = defaultPbftOptions
  const { proposals, snapshots } = { ...defaultMemberOptions, ...member }

  const settings: PbftSettings = {
    ...rest,
    pbft: { ...pbft, checkpointInterval, window, maxMessageBytes, snapshotInterval, snapshotBytes },
    member: {
      ...member,
      segmentBytes: 4 * mebibyte,
      proposals: { ...proposals, commandBytes: defaultMemberOptions.proposals.commandBytes },
      snapshots: { ...snapshots, chunkBytes: defaultMemberOptions.snapshots.chunkBytes },
    },
    valueBytesMax: pick(stream, [mebibyte / 16, mebibyte / 4, mebibyte]),
  }

  const crash: Fault = { type: 'crash', node: 'a', at: within(stream, 500, 1500), for: within(stream, 500, 1500) }
  const faults = [...plan.faults, crash].toSorted((a, b) => a.at - b.at)
  // The bursts of strikes would write too many megabytes.
  return withDistantMembers(stream, { ...plan, settings, faults, strikes: [] })
}
