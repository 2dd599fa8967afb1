import type { Milliseconds } from '../../core/index.ts'
import { faultTypes } from './draw-faults.ts'
import { between, chance, pick, within, type Draws } from './draws.ts'
import { lastingFaultTypes, restoreChanges, type LastingFault, type Restore, type Slowdown } from './faults.ts'
import type { Plan } from './plan.ts'
import type { Subject } from '../subject.ts'
import type { SimulatedNode } from '../simulated-node.ts'

// Chooses how a simulated run ends. This phase follows the liveness check, in which a healed quorum must make progress.
//
// `subject` is the system under test, and its `pace` is about one election timeout. `without` lists the types of faults
// that the user has turned off, and `errands` are the run's admin operations. `draws.for(label)` returns a separate
// random stream for each label. The label's text, such as "swarm: outage", only serves to seed that stream.

/**
 * A run may end with an outage of a minority, or else with a slowdown of all disks, or with neither. A subject opts
 * into both with `outages`.
 *
 * Unless `slowDisk` is turned off, a run without an outage gets a slowdown one time in four, or always if the subject's
 * `needsSlowdown` returns true. That is for a subject of which only a few plans can test a slowdown at all.
 */
export function drawFinalPhase<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  draws: Draws,
  { nodes, settings, errands }: Pick<Plan, 'nodes' | 'settings' | 'errands'>,
  without: readonly string[] | 'all',
): Pick<Plan, 'outage' | 'slowdown'> {
  const slowdownProbability = subject.needsSlowdown?.({ settings, errands }) === true ? 1 : 0.25
  if (subject.outages !== true || without === 'all') return {}

  const outage = drawOutage(draws, nodes.length, without)
  if (outage.length > 0) return { outage }

  const slowdown = without.includes('slowDisk') ? undefined : drawSlowdown(draws, subject.pace, slowdownProbability)
  return slowdown === undefined ? {} : { slowdown }
}

/**
 * One plan in four ends with an outage, in which each member of the largest possible minority gets a lasting fault. In
 * most outages, the leader is among them.
 */
function drawOutage(draws: Draws, nodeCount: number, without: readonly string[]): LastingFault[] {
  const stream = draws.for('swarm: outage')
  if (!chance(stream, 0.25)) return []

  const hitsLeader = chance(stream, 0.7)
  const faults = Array.from({ length: Math.floor((nodeCount - 1) / 2) }, (_, i): LastingFault => ({
    type: pick(stream, lastingFaultTypes),
    role: i === 0 && hitsLeader ? 'leader' : 'follower',
  }))

  // Leave out the faults that are turned off. The lasting faults `deaf`, `mute` and `partial` cut a member's links.
  // `without` cannot name them, so they count as `partition`.
  const isFaultType = (type: string): boolean => faultTypes.some((known) => known === type)
  return faults.filter(({ type }) => !without.includes(isFaultType(type) ? type : 'partition'))
}

/** Gives a plan a final slowdown of all disks with this probability. Its syncs take up to three election timeouts. */
function drawSlowdown(draws: Draws, pace: Milliseconds, probability: number): Slowdown | undefined {
  const stream = draws.for('swarm: slowdown')
  if (!chance(stream, probability)) return undefined
  return { syncTime: Math.round(pace * between(stream, 0.5, 3)), crashesLeader: chance(stream, 0.5) }
}

/** A restore costs far less than the rest of a plan, so each plan has several. */
const restoresPerPlan = 6

/** Draws the restores that end a plan. Older copies count as the fault `revert`, and lost snapshots as `truncation`. */
export function drawRestores(draws: Draws, without: readonly string[]): Restore[] {
  const stream = draws.for('swarm: restore')

  const restores = Array.from({ length: restoresPerPlan }, (): Restore => {
    const seed = within(stream, 0, 999_999_999)
    const loss = pick(stream, ['copies', 'copies', 'copies', 'copies', 'snapshots', 'fork'] as const)
    const change = pick(stream, ['none', 'none', ...restoreChanges] as const)
    return { seed, loss, change: without.includes('errands') ? 'none' : change }
  })
  return restores.filter(({ loss }) => !without.includes(loss === 'snapshots' ? 'truncation' : 'revert'))
}
