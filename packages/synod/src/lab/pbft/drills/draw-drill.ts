import type { NodeId, RandomState } from '../../../core/index.ts'
import { chance, Draws, drawPlan, pick, within } from '../../../simulator/index.ts'
import type { Plan, SimulatedNode, Subject } from '../../../simulator/index.ts'
import { frailNodesOf } from '../../../simulator/plan/strikes.ts'
import { attacks } from '../attacks.ts'
import { drawSettings, type PbftSettings } from '../settings.ts'
import { abuses } from './abuses.ts'
import { withBusyMember } from './busy-member.ts'
import { drawChanges } from './draw-changes.ts'
import { withLargeValues } from './large-values.ts'
import { withDamage, withSetbacks } from './setbacks.ts'

// A _drill_ is a short, dense plan for PBFT's whole members. An ordinary plan lasts about a minute on up to seven
// nodes, and spends most of its CPU time on routine requests and status messages. A drill lasts a few seconds on four or
// five nodes. Its windows are so small that a membership change, a snapshot or a repair takes only a few requests, and
// it makes them overlap.

/** The share of a campaign's plans that are drills. The others still take about a third of its CPU time. */
const drillShare = 0.92

/** What a drill is mainly about. The kinds take turns, so that a few seeds have all of them. */
const kinds = ['changes', 'faults', 'changes', 'busy', 'idle', 'changes', 'faults', 'busy', 'idle', 'large'] as const

type Kind = (typeof kinds)[number]

/** The probability that a drill has a faulty member. Its own requests keep a cluster from being idle. */
const liarChances: Readonly<Record<Kind, number>> = { changes: 0.7, faults: 0.4, busy: 0.7, idle: 0.1, large: 0.7 }

/** The clients' operations per second. An idle drill drops them, and a busy one adds its own. */
const loads: Readonly<Record<Kind, readonly number[]>> = {
  changes: [3, 10, 25],
  faults: [3, 10, 25],
  busy: [3],
  idle: [3],
  large: [10],
}

/** Returns the seed's drill, or undefined if the seed has an ordinary plan. */
export function drawDrill<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  seed: number,
): Plan | undefined {
  const draws = new Draws(seed)
  if (!chance(draws.for('drill'), drillShare)) return undefined

  const kind = kinds[seed % kinds.length] ?? 'faults'
  const base = drawBase(subject, seed, kind)
  const stream = draws.for(`drill: ${kind}`)

  switch (kind) {
    case 'faults':
      return withSlowdownOrDamage(stream, withSetbacks(stream, base))
    case 'changes':
      return withDamage(stream, withSetbacks(stream, { ...base, errands: drawChanges(stream, base) }))
    case 'busy':
      return withBusyMember(stream, base, (clientStream) => subject.operation(clientStream))
    case 'large':
      return withLargeValues(stream, base)
    case 'idle': {
      // Changes must complete, and members must catch up, although no client makes the log advance.
      const errands = drawChanges(stream, base, { endsWithNewVoter: true })
      return withSetbacks(stream, { ...base, errands, operations: [], strikes: [] })
    }
  }
}

/** Lets the usual generators draw a short plan without admin operations. */
function drawBase<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  seed: number,
  kind: Kind,
): Plan {
  const stream = new Draws(seed).for('drill: outline')
  const drillSubject: Subject<Simulated, Node> = {
    ...subject,
    // With half the time scale, faults come twice as often. That scale is PBFT's view-change timeout.
    pace: subject.pace / 2,
    settings: (settingsStream, nodes) => drawDrillSettings(settingsStream, nodes, kind),
    // A consent can take effect at any later time, so no outage or slowdown could be checked after one.
    outages: kind === 'faults',
  }

  const nodes = kind === 'changes' ? pick(stream, [4, 5]) : pick(stream, [4, 4, 4, 5])
  const duration = kind === 'changes' || kind === 'faults' ? within(stream, 3000, 6000) : within(stream, 2000, 3500)
  const load = pick(stream, loads[kind])
  const plan = drawPlan(drillSubject, seed, { nodes, duration, load, without: ['errands'] })
  return { ...plan, patience: 2 * plan.patience }
}

function drawDrillSettings(stream: RandomState, nodes: readonly NodeId[], kind: Kind): PbftSettings {
  const { pbft, member } = drawSettings(stream, nodes)
  // With a longer interval, an idle cluster more often decides nothing after the snapshot that a new member gets.
  const checkpointInterval = kind === 'idle' ? 4 : pick(stream, [1, 2, 2, 4])
  const snapshotInterval = pick(stream, [2, 6, 20, 100_000])
  // Requests are pipelined only in a window that has room for them.
  const window = kind === 'busy' ? 16 : checkpointInterval * pick(stream, [2, 3, 4])
  const settings = { pbft: { ...pbft, checkpointInterval, window, snapshotInterval }, member, liars: {} }
  if (!chance(stream, liarChances[kind])) return settings

  // The first node is the first primary. Attacks that withhold most messages would also withhold the abuses.
  const liar = chance(stream, kind === 'busy' ? 0.6 : 0.2) ? 'a' : pick(stream, nodes)
  const attack = chance(stream, 0.6) ? pick(stream, ['stale', 'withhold'] as const) : pick(stream, attacks)
  const chosen = abuses.filter((abuse) => chance(stream, abuse === 'oversized-request' ? 0.25 : 0.7))
  return { ...settings, liars: { [liar]: attack }, abuses: chosen }
}

/**
 * A slowdown of all disks is worth its time only in a healthy cluster, which must keep its primary. Outages are left to
 * the ordinary plans, because their large writes would take longer than ten drills.
 */
function withSlowdownOrDamage(stream: RandomState, plan: Plan): Plan {
  const { outage: _, slowdown, ...short } = plan
  const settings = plan.settings as PbftSettings
  const isHealthy = frailNodesOf(plan).length === 0 && Object.keys(settings.liars).length === 0
  if (slowdown === undefined || !isHealthy) return withDamage(stream, short)

  // The slowdown is checked only if the window has two sequence numbers for each member.
  return { ...short, slowdown, settings: { ...settings, pbft: { ...settings.pbft, window: 12 } } }
}
