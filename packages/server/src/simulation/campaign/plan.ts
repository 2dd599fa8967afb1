import type { EngineName } from 'synod/internal/assembly/names'
import type { RandomState } from 'synod/internal/core'
import { chance, drawBottlenecks, Draws, pick } from 'synod/internal/simulator'
import type { Bottleneck } from 'synod/internal/simulator'
import type { FaultType } from '../faults.ts'
import { memberNames, simulatedEngines } from '../member-program.ts'

/** A fault at one member that lasts until the end of the run. */
export interface Outage {
  readonly type: FaultType
  readonly at: 'leader' | 'follower'
  /** Limits a network fault to the links with its peers. A member that clients still reach is harder to avoid. */
  readonly sparesClients: boolean
}

/** What one seed of the campaign does. */
export interface Plan {
  readonly members: number
  readonly engine: EngineName
  readonly hasUsers: boolean
  /** How long the random faults go on before the outage, in milliseconds. */
  readonly randomFaultsMs: number
  /** Never `restore`, which breaks most of the guarantees that are checked. */
  readonly extraFaults?: readonly FaultType[]
  readonly outage: Outage
  readonly bottlenecks: readonly Bottleneck[]
  /** If set, there are bursts of values of this size. */
  readonly largeValueBytes?: number | undefined
  /** The members' leader priorities, in the order of their names. Default: 0 for each. */
  readonly leaderPriorities?: readonly number[] | undefined
  /** Whether the run ends with a restore of the members' volumes. */
  readonly restoresVolumes?: boolean
}

/** The two faults that are hardest to detect appear twice. */
const outageTypes: readonly FaultType[] = [
  'crash',
  'power-failure',
  'half-open',
  'partition',
  'pause',
  'drop-incoming',
  'hanging-disk',
  'drop-outgoing',
  'slow-network',
  'slow-reader',
  'firewall',
  'firewall',
  'full-disk',
  'full-disk',
]

/** Milliseconds per revision. Every member must keep up with the clients in the long run. */
const applyMax = 16

/** Links at the supported limits, which uniform draws rarely reach. */
function distantLinks(random: RandomState, names: readonly string[]): Bottleneck[] {
  return names.flatMap((name, i) =>
    names.slice(0, i).map((peer) => ({
      type: 'link',
      between: [peer, name],
      roundTrip: pick(random, [1, 60, 220, 300, 300, 300]),
      megabits: pick(random, [10, 10, 100]),
    })),
  )
}

export function planOf(seed: number): Plan {
  const draws = new Draws(seed)
  const random = draws.for('campaign')
  const members = chance(random, 0.1) ? 5 : 3
  const names = memberNames(members)
  const drawn = drawBottlenecks(draws, names, { limits: { apply: applyMax } })
  const links = draws.for('campaign: links')
  const isDistant = chance(links, 0.25)
  const priorities = draws.for('campaign: priorities')
  const extras = draws.for('campaign: extra faults')
  return {
    members,
    extraFaults: (['clock-jump', 'compaction', 'replace-member'] as const).filter(() => chance(extras, 0.4)),
    leaderPriorities: chance(priorities, 1 / 3) ? names.map(() => pick(priorities, [0, 1, 2])) : undefined,
    bottlenecks: isDistant ? [...drawn.filter(({ type }) => type !== 'link'), ...distantLinks(links, names)] : drawn,
    largeValueBytes: chance(links, isDistant ? 0.6 : 0.2) ? pick(links, [20_000, 100_000, 1_000_000]) : undefined,
    engine: pick(random, simulatedEngines),
    hasUsers: chance(random, 0.5),
    restoresVolumes: chance(draws.for('campaign: volumes'), 0.4),
    randomFaultsMs: 40_000,
    outage: {
      type: pick(random, outageTypes),
      at: pick(random, ['leader', 'follower']),
      sparesClients: chance(random, 0.7),
    },
  }
}
