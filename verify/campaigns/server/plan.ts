import type { EngineName } from 'synod/internal/assembly/names'
import type { RandomState } from 'synod/internal/core'
import { chance, drawBottlenecks, Draws, pick } from 'synod/internal/simulator'
import type { Bottleneck } from 'synod/internal/simulator'
import type { ServerConfig } from '../../../packages/server/src/config/server-config.ts'
import type { FaultType } from '../../../packages/server/src/simulation/fault-types.ts'
import { memberNames, simulatedEngines } from '../../../packages/server/src/simulation/member-configs.ts'
import type { Overload } from './overload.ts'
import { drawRegisterLoad, type RegisterLoad } from './registers.ts'

/** A fault at one member that lasts until the end of the run. */
export interface Outage {
  readonly type: FaultType
  readonly at: 'leader' | 'follower'
  /**
   * Limits a network fault to the links with the other members. That is the harder case for clients: they still reach
   * the member, and have to find out that it is useless.
   */
  readonly sparesClients: boolean
}

/**
 * What one seed of the campaign `server` does. Clients first work through random faults, and then through one lasting
 * outage. The rest of the plan varies the cluster, and adds optional checks.
 */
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
  /** Replaces the usual sizes at which members take a snapshot and begin a new journal file. */
  readonly limits?: Pick<ServerConfig, 'snapshotEntries' | 'journalSegmentBytes'>
  /** Replaces the usual mix of reads and writes. */
  readonly registerLoad?: RegisterLoad
  /** If set, there are bursts of values of this size. */
  readonly largeValueBytes?: number | undefined
  /**
   * The members' leader priorities, in the order of their names. The member with the highest should lead. Default: 0.
   */
  readonly leaderPriorities?: readonly number[] | undefined
  /** Whether the run ends by replacing the members' disks with earlier copies. */
  readonly restoresVolumes?: boolean
  /** If set, the run ends with this overload. */
  readonly overload?: Overload | undefined
  /** Leaves out the single checks that follow the outage, for a test of the outage alone. No seed draws this. */
  readonly endsAfterOutage?: boolean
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

/**
 * The longest time that a slow state machine may take for one revision, in milliseconds. A slower one could not keep up
 * with the clients, which every member has to in the end.
 */
const applyMsMax = 16

/** Each pair of members, once. */
function pairsOf(names: readonly string[]): [string, string][] {
  return names.flatMap((name, i) => names.slice(0, i).map((earlier): [string, string] => [earlier, name]))
}

/** Links of which most are at or near the slowest that Synod supports. Ordinary random bottlenecks rarely are. */
function drawDistantLinks(random: RandomState, names: readonly string[]): Bottleneck[] {
  return pairsOf(names).map((pair) => ({
    type: 'link',
    between: pair,
    roundTrip: pick(random, [1, 60, 220, 300, 300, 300]),
    megabits: pick(random, [10, 10, 100]),
  }))
}

/** Links between nearby members that carry 10 megabits per second, which is 25 values of 50 KB. */
function drawNarrowLinks(random: RandomState, names: readonly string[]): Bottleneck[] {
  return pairsOf(names).map((pair) => ({
    type: 'link',
    between: pair,
    roundTrip: pick(random, [1, 10, 60]),
    megabits: 10,
  }))
}

/** Draws an overload, which is more writes than the cluster can take, for a cluster with the narrow links above. */
function drawOverload(random: RandomState): Overload {
  return {
    // Those links carry 25 writes of this size per second.
    capacity: 25,
    valueBytes: 50_000,
    // The burst has as many writes as the cluster completes in this time.
    burstSeconds: pick(random, [0, 2, 6]),
    // The members to which the writers connect.
    through: pick(random, ['leader', 'follower', 'all']),
    timeoutMs: pick(random, [2000, 3000]),
    // Whether the writers send their timeout along with each call.
    hasDeadline: chance(random, 0.5),
    // Whether each attempt opens a new connection.
    reconnects: chance(random, 0.4),
  }
}

function drawLimits(random: RandomState): NonNullable<Plan['limits']> {
  return {
    snapshotEntries: pick(random, [20, 500, 500, 100_000]),
    journalSegmentBytes: 1024 * pick(random, [16, 64, 64, 4096]),
  }
}

/** Draws the plan of a seed. The same seed always gives the same plan. */
export function planOf(seed: number): Plan {
  // Each aspect of the plan has a random generator of its own, so that a change to one aspect leaves the others as is.
  const draws = new Draws(seed)
  const random = draws.for('campaign')
  const linkRandom = draws.for('campaign: links')
  const priorityRandom = draws.for('campaign: priorities')
  const extraFaultRandom = draws.for('campaign: extra faults')
  const overloadRandom = draws.for('campaign: overload')

  const members = chance(random, 0.1) ? 5 : 3
  const names = memberNames(members)
  const ordinaryBottlenecks = drawBottlenecks(draws, names, { limits: { apply: applyMsMax } })

  // A seed may have distant members or an overload, but not both, because each needs links of its own.
  const isDistant = chance(linkRandom, 0.25)
  const overload = !isDistant && chance(overloadRandom, 0.15) ? drawOverload(overloadRandom) : undefined

  let bottlenecks = ordinaryBottlenecks
  if (isDistant) {
    const allButLinks = ordinaryBottlenecks.filter(({ type }) => type !== 'link')
    bottlenecks = [...allButLinks, ...drawDistantLinks(linkRandom, names)]
  } else if (overload !== undefined) {
    // The check of an overload must know the cluster's capacity. So only the links may limit it, and not a slow disk.
    const slowStateMachines = ordinaryBottlenecks.filter(({ type }) => type === 'apply')
    bottlenecks = [...slowStateMachines, ...drawNarrowLinks(overloadRandom, names)]
  }

  const hasLargeValues = chance(linkRandom, isDistant ? 0.6 : 0.2)
  return {
    members,
    overload,
    extraFaults: (['clock-jump', 'compaction', 'replace-member'] as const).filter(() => chance(extraFaultRandom, 0.4)),
    leaderPriorities: chance(priorityRandom, 1 / 3) ? names.map(() => pick(priorityRandom, [0, 1, 2])) : undefined,
    bottlenecks,
    limits: drawLimits(draws.for('campaign: limits')),
    registerLoad: drawRegisterLoad(draws.for('campaign: registers')),
    largeValueBytes: hasLargeValues ? pick(linkRandom, [20_000, 100_000, 1_000_000]) : undefined,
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
