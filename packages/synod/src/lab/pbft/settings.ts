import { choose, present, type NodeId, type RandomState } from '../../core/index.ts'
import type { PbftOptions } from '../../protocols/pbft/index.ts'
import { memberSettings, withHostOptions } from '../log-engine/store/member-settings.ts'
import { pace } from '../log-engine/store/store-workload.ts'
import type { StoreSettings } from '../log-engine/tested-engine.ts'
import { attacks, liarsMax, type Attack } from './attacks.ts'
import type { Abuse } from './drills/abuses.ts'
import type { Omission } from './drills/omissions.ts'

// The settings of a simulated PBFT run. PBFT tolerates f faulty replicas, here called "liars", out of 3f + 1.

/** The randomly generated settings for PBFT and its members, which are stored in the plan. */
export interface PbftSettings extends StoreSettings {
  readonly pbft: Partial<PbftOptions>
  /** The faulty replicas and their attacks. More than f of them can violate the guarantees. */
  readonly liars: Readonly<Record<NodeId, Attack>>
  /** @internal What the faulty replicas do besides their attacks. */
  readonly abuses?: readonly Abuse[]
  /** @internal The periods in which honest replicas miss some types of messages. */
  readonly omissions?: readonly Omission[]
}

/**
 * In the attack `withhold`, a faulty member sends requests of its own, and keeps most of them from the primary. No
 * other attack acts as a client throughout a run, so this one is drawn more often.
 */
const weightedAttacks = [...attacks, 'withhold', 'withhold'] as const

/**
 * Draws the settings of one run. Most sizes and intervals are far below production's, so that even a short run reaches
 * checkpoints and snapshots. `PbftOptions` explains each option.
 */
export function drawSettings(stream: RandomState, nodes: readonly NodeId[]): PbftSettings {
  // The fallback is never used. It only shows the compiler that there is a result.
  const drawOneOf = <T>(choices: readonly [T, ...T[]]): T => choices[choose(stream, choices.length)] ?? choices[0]
  const checkpointInterval = drawOneOf([1, 2, 5, 16])

  // Up to f consecutive nodes are faulty.
  const liarCount = choose(stream, liarsMax(nodes) + 1)
  const first = choose(stream, nodes.length)
  const liars: Record<NodeId, Attack> = {}
  for (let i = 0; i < liarCount; i++) {
    const id = present(nodes[(first + i) % nodes.length], 'the index is within the nodes')
    liars[id] = drawOneOf(weightedAttacks)
  }

  const snapshotInterval = drawOneOf([10, 40, 200, 100_000])
  // `pace` is the time scale of a run's faults and timeouts.
  const drawn = {
    pbft: {
      checkpointInterval,
      // PBFT needs a window of at least two checkpoint intervals.
      window: checkpointInterval * drawOneOf([2, 3, 4]),
      viewChangeTimeout: pace / 2,
      viewChangeTimeoutMax: 4 * pace,
      // This is the longest that PBFT allows: a fifth of the view-change timeout.
      statusInterval: pace / 10,
      commitDelay: drawOneOf([0, 5, pace / 20]),
      maxMessageBytes: drawOneOf([64, 1024, 65_536]),
      snapshotInterval,
      snapshotBytes: drawOneOf([4096, 1024 * 1024]),
    },
    // The member is the layer around the protocol, which keeps its journal and its snapshots.
    member: memberSettings({
      electionTimeoutMin: pace,
      entries: snapshotInterval,
      keepEntries: drawOneOf([5, 20, 1000]),
      segmentBytes: drawOneOf([2, 4, 16]) * 64 * 1024,
      chunkBytes: drawOneOf([256, 1024, 65_536]),
    }),
    liars,
  }
  // A tenth of the runs have extra clients, which watch keys and take locks.
  const extraClients = choose(stream, 10) === 0 ? { watchesAndLocks: true } : {}
  // The server and the library set a few of a member's options differently, so those are drawn too.
  const member = withHostOptions(stream, drawn.member, { isByzantine: true })
  return { ...drawn, ...extraClients, member }
}
