import type { EngineName } from 'synod/internal/assembly/names'
import type { RandomState } from 'synod/internal/core'
import { chance, drawBottlenecks, Draws, pick } from 'synod/internal/simulator'
import type { Bottleneck } from 'synod/internal/simulator'
import type { FaultType } from '../faults.ts'
import { memberNames, simulatedEngines } from '../member-program.ts'
import type { Overload } from './overload.ts'

/** A fault at one member that lasts until the end of the run. */
export interface Outage {
  readonly type: FaultType
  readonly at: 'leader' | 'follower'
  /** Limits a network fault to the links with its peers. A member that clients still reach is harder to avoid. */
  readonly sparesClients: boolean
}

/** What one seed of the server's campaign does. `planOf` draws it from the seed, and `campaignSetup` carries it out. */
export interface Plan {
  readonly members: number
  readonly engine: EngineName
  /** Whether authentication is enabled. */
  readonly hasUsers: boolean
  /** How long the random faults go on before the outage, in milliseconds. */
  readonly randomFaultsMs: number
  /** Random faults beyond the default types. Never `restore`, which breaks most of the guarantees that are checked. */
  readonly extraFaults?: readonly FaultType[]
  readonly outage: Outage
  /** The links, disks and state machines that are slow for the whole run. */
  readonly bottlenecks: readonly Bottleneck[]
  /** If set, there are bursts of values of this size. */
  readonly largeValueBytes?: number | undefined
  /** The members' leader priorities, in the order of their names. Default: 0 for each. */
  readonly leaderPriorities?: readonly number[] | undefined
  /** Whether the run ends with a restore of the members' volumes. */
  readonly restoresVolumes?: boolean
  /** If set, the run ends with this overload. */
  readonly overload?: Overload | undefined
}

/** `firewall` and `full-disk` are the hardest to detect, so they appear twice and are drawn twice as often. */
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

/** The slowest state machine, in milliseconds per revision. Every member must keep up with the clients in the end. */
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

/** Links between nearby members that carry 25 values of 50 KB per second. */
function narrowLinks(random: RandomState, names: readonly string[]): Bottleneck[] {
  return names.flatMap((name, i) =>
    names.slice(0, i).map((peer) => ({
      type: 'link',
      between: [peer, name],
      roundTrip: pick(random, [1, 10, 60]),
      megabits: 10,
    })),
  )
}

/** Draws an overload for a cluster with `narrowLinks`, which determine its capacity. */
function drawOverload(random: RandomState): Overload {
  return {
    capacity: 25,
    valueBytes: 50_000,
    burstSeconds: pick(random, [0, 2, 6]),
    through: pick(random, ['leader', 'follower', 'all']),
    timeoutMs: pick(random, [2000, 3000]),
    hasDeadline: chance(random, 0.7),
  }
}

export function planOf(seed: number): Plan {
  const draws = new Draws(seed)
  const random = draws.for('campaign')
  const members = chance(random, 0.1) ? 5 : 3
  const names = memberNames(members)
  const drawnBottlenecks = drawBottlenecks(draws, names, { limits: { apply: applyMax } })

  // Each aspect of the plan draws from a random generator of its own.
  const linkRandom = draws.for('campaign: links')
  const isDistant = chance(linkRandom, 0.25)
  const priorityRandom = draws.for('campaign: priorities')
  const extraFaultRandom = draws.for('campaign: extra faults')

  const overloadRandom = draws.for('campaign: overload')
  const overload = !isDistant && chance(overloadRandom, 0.15) ? drawOverload(overloadRandom) : undefined
  let bottlenecks = drawnBottlenecks
  if (isDistant)
    bottlenecks = [...drawnBottlenecks.filter(({ type }) => type !== 'link'), ...distantLinks(linkRandom, names)]
  // The capacity is known only if the links are the bottleneck, and not the disks.
  if (overload !== undefined)
    bottlenecks = [...drawnBottlenecks.filter(({ type }) => type === 'apply'), ...narrowLinks(overloadRandom, names)]

  return {
    members,
    overload,
    extraFaults: (['clock-jump', 'compaction', 'replace-member'] as const).filter(() => chance(extraFaultRandom, 0.4)),
    leaderPriorities: chance(priorityRandom, 1 / 3) ? names.map(() => pick(priorityRandom, [0, 1, 2])) : undefined,
    bottlenecks,
    largeValueBytes: chance(linkRandom, isDistant ? 0.6 : 0.2)
      ? pick(linkRandom, [20_000, 100_000, 1_000_000])
      : undefined,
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
