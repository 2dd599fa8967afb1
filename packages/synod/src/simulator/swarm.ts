import type { Milliseconds, NodeId } from '../core/index.ts'
import {
  addedNodesOf,
  drawAdminOperations,
  drawAdminOperationsAt,
  drawClientOfAddedNodes,
} from './plan/admin-operations.ts'
import { drawBottlenecks } from './plan/bottlenecks.ts'
import {
  drawFaults,
  drawFaultsOfAddedNodes,
  drawLongPartition,
  drawSharedSlowDisks,
  faultTypes,
} from './plan/draw-faults.ts'
import { drawFinalPhase, drawRestores } from './plan/draw-final-phase.ts'
import { delayUntilAFault, drawOperations } from './plan/draw-operations.ts'
import { drawStrikes, strikesWithout, type DrawnStrikes } from './plan/draw-strikes.ts'
import { between, chance, Draws, pick, roundUpToTenth, shuffled, type Duration } from './plan/draws.ts'
import { contestsOf } from './phases/contests.ts'
import type { Fault, FaultType } from './plan/faults.ts'
import type { AdminOperation, Plan } from './plan/plan.ts'
import { frailNodesOf } from './plan/strikes.ts'
import { themeOf, type Theme } from './plan/themes.ts'
import type { Subject } from './subject.ts'
import type { SimulatedNode } from './simulated-node.ts'

/** Options for `drawPlan`. Each one fixes a value that is otherwise generated from the seed. */
export interface SwarmOptions {
  /** The number of nodes. Default: one of the subject's `sizes`. */
  readonly nodes?: number
  /**
   * How long faults and clients are active, in milliseconds. Default: 30 to 120 times the subject's `pace`, or less in
   * a run with strikes.
   */
  readonly duration?: Milliseconds
  /** Operations per second, from all clients together. */
  readonly load?: number
  /**
   * Fault types to leave out. It may also list `errands` (admin operations), `bottlenecks` and `strikes`, or be `all`.
   */
  readonly without?: readonly (FaultType | 'errands' | 'bottlenecks' | 'strikes')[] | 'all'
  /**
   * @internal Whether the plan is one of a full campaign. If the subject supports them, it then begins with contests,
   * may have a theme or be a drill, and ends with restores. A drill ignores the other options. Default: false.
   */
  readonly withContests?: boolean
}

/** What the caller wants to leave out of a plan. */
type Exclusions = NonNullable<SwarmOptions['without']>

/** A part of a plan that `without` can leave out. */
type OptionalPart = FaultType | 'errands' | 'bottlenecks'

const nodeNames = 'abcdefghijklmnopqrstuvwxyz'

/**
 * The faults that only Synod's production members can handle: connections that are reset again and again, files that
 * are truncated, and disks that revert to an older copy. A subject with such nodes sets `runsMembers`.
 */
const memberOnlyFaults: ReadonlySet<FaultType> = new Set(['flapping', 'truncation', 'revert'])

/**
 * Generates a run's plan from a seed. The seed also chooses which fault types occur at all, their frequency, the number
 * of nodes, the load and the latencies. This is swarm testing (Groce et al., ISSTA 2012): with one fixed mix, some
 * faults would hide the bugs that others reveal.
 *
 * A plan lists everything that the simulator will do to the system under test (`subject`). Besides faults at random
 * times, it may have strikes, which are faults that events trigger, and errands, which are admin operations. Most times
 * are multiples of the subject's `pace`, which is close to its timeouts.
 *
 * Each part of the plan has its own random stream, `draws.for(purpose)`. Unwanted faults are generated and then
 * filtered out. In this way, leaving out one type of fault does not change the rest of a seed's plan.
 */
export function drawPlan<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  seed: number,
  options: SwarmOptions = {},
): Plan {
  if (options.withContests !== true) return drawOrdinaryPlan(subject, seed, options)

  const plan = subject.drawDrill?.(seed) ?? drawOrdinaryPlan(subject, seed, options)
  return subject.contests === undefined ? plan : { ...plan, contests: contestsOf(seed, subject.contests) }
}

function drawOrdinaryPlan<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  seed: number,
  options: SwarmOptions,
): Plan {
  const draws = new Draws(seed)
  const { without = [] } = options
  const isWanted = (part: OptionalPart): boolean => without !== 'all' && !without.includes(part)

  // 1. The nodes, the length of the run, and the protocol's settings.
  const outline = drawOutline(subject, draws, options, hasThemes(subject, options) ? themeOf(seed) : undefined)
  const { nodes, duration, theme } = outline
  const settings = drawSettings(subject, draws, outline)

  // 2. The random faults and the strikes.
  const { drawnFaults, drawnStrikes } = drawFaultsAndStrikes(subject, draws, outline, without)
  const { runsMembers = false } = subject
  const randomFaults = drawnFaults.filter(({ type }) => runsMembers || !memberOnlyFaults.has(type))

  // 3. The admin operations, which may add nodes. `randomFaults` still includes the unwanted faults at this point, so
  // that leaving out a fault does not change the admin operations.
  const errands = isWanted('errands')
    ? drawErrands(subject, draws, { nodes, duration, faults: randomFaults }, drawnStrikes)
    : []
  const addedNodes = addedNodesOf(errands)

  // 4. The special faults: a long partition, faults of the added nodes, and a period in which all disks are slow. A
  // subject with `outages` may also get a final phase, in which a minority has lasting faults or all disks slow down.
  const faults = [
    ...randomFaults,
    ...(subject.longPartitions === true && without !== 'all' ? drawLongPartition(draws, nodes, duration) : []),
    ...drawFaultsOfAddedNodes(draws, randomFaults, nodes, addedNodes, { pace: subject.pace, duration }),
  ]
  const finalPhase = theme === undefined ? drawFinalPhase(subject, draws, { nodes, settings, errands }, without) : {}
  const probability = theme?.faults.includes('slowDisk') === true ? 0.7 : 0.1
  if (subject.outages === true && isWanted('slowDisk'))
    faults.push(...drawSharedSlowDisks(draws, nodes, duration, { pace: subject.pace, probability }))

  // 5. The plan. It keeps the faults that the caller wants, and whose types the subject says that it tolerates.
  const toleratedTypes = subject.faults ?? faultTypes
  // A bottleneck is a link, disk or state machine that is slow for the whole run.
  const hasBottlenecks = runsMembers && isWanted('bottlenecks')
  const hasRestores = options.withContests === true && subject.runRestore !== undefined && without !== 'all'
  const bottleneckOptions = { added: addedNodes.map(({ id }) => id), hasNarrowLinks: theme?.name === 'largeValues' }
  const plan: Plan = {
    protocol: subject.name,
    seed,
    nodes,
    settings,
    ...drawTimes(draws, nodes, subject.pace),
    ...(subject.reliableLinks === true && { reliableLinks: true }),
    operations: byTime([
      ...drawOperations(subject, draws, nodes, duration, outline.load),
      ...drawClientOfAddedNodes(subject, draws, addedNodes, duration),
    ]),
    faults: byTime(faults.filter(({ type }) => isWanted(type) && toleratedTypes.includes(type))),
    ...(drawnStrikes !== undefined && without !== 'all' && { strikes: strikesWithout(drawnStrikes.strikes, without) }),
    errands,
    // A deviation is a fault of one single message. Only short runs and shrunk plans have any.
    deviations: [],
    ...(hasBottlenecks && { bottlenecks: drawBottlenecks(draws, nodes, bottleneckOptions) }),
    duration,
    // The time limit of the liveness check.
    patience: subject.pace * 40,
    ...finalPhase,
    ...(hasRestores && { restores: drawRestores(draws, without) }),
  }

  return alignFaultsWithOperations(subject, draws, plan, without)
}

/** The basic choices for a run, on which the other parts of its plan depend. */
interface Outline {
  readonly nodes: readonly NodeId[]
  readonly duration: Milliseconds
  readonly withStrikes: boolean
  readonly theme: Theme | undefined
  /** The clients' operations per second, or undefined for a random load. */
  readonly load: number | undefined
  /** The probability that any one type of random fault occurs in the run at all. */
  readonly typeProbability: number
}

function drawOutline<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  draws: Draws,
  options: SwarmOptions,
  theme: Theme | undefined,
): Outline {
  const stream = draws.for('swarm: the cluster')
  const size = options.nodes ?? pick(stream, theme?.sizes ?? subject.sizes)
  const nodes = nodesOf(size)

  if (theme !== undefined) {
    const drawnDuration = Math.round(subject.pace * theme.paces * between(stream, 1, 1.5))
    const twoPerPace = 2000 / subject.pace
    const { duration = drawnDuration, load = twoPerPace } = options
    return { nodes, duration, withStrikes: true, theme, load, typeProbability: pick(stream, [0, 0.05]) }
  }

  const withStrikes = size > 1 && drawHasStrikes(subject, draws, options.without ?? [])
  // The length of the run, as a multiple of the subject's `pace`.
  const paces = withStrikes ? between(stream, 15, 45) : between(stream, 30, 120)
  const duration = options.duration ?? Math.round(subject.pace * paces)

  // Strikes need a cluster that works most of the time, so their runs have few other faults.
  const typeProbability = withStrikes ? pick(stream, [0, 0.05, 0.15]) : 0.4
  return { nodes, duration, withStrikes, theme, load: options.load, typeProbability }
}

/** Returns the names of the nodes in a cluster of this size. */
export function nodesOf(size: number): NodeId[] {
  return Array.from({ length: size }, (_, i) => nodeNames[i] ?? `n${i}`)
}

function hasThemes<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  { withContests = false, without = [] }: SwarmOptions,
): boolean {
  return withContests && subject.settingsForTheme !== undefined && without !== 'all' && !without.includes('strikes')
}

function drawSettings<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  draws: Draws,
  { nodes, theme }: Outline,
): unknown {
  const stream = draws.for('swarm: settings')
  const settings = subject.settings(stream, nodes)
  return theme === undefined ? settings : subject.settingsForTheme?.(theme.name, settings, stream)
}

/** Only the "frail" nodes get faults that destroy durable data, and the subject says how many of those it can survive. */
function drawFaultsAndStrikes<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  draws: Draws,
  { nodes, duration, withStrikes, theme, typeProbability }: Outline,
  without: Exclusions,
): { readonly drawnFaults: readonly Fault[]; readonly drawnStrikes: DrawnStrikes | undefined } {
  const mix = draws.for('swarm: mix of faults')
  // Reliable voters must outnumber the frail ones, so a cluster with frail nodes cannot shrink to one voter.
  const hasFrailNodes = theme === undefined || chance(mix, 0.3)
  const frail = shuffled(mix, nodes).slice(0, hasFrailNodes ? subject.frail(nodes.length) : 0)

  const faultMix = { mix, nodes, frail, duration, typeProbability, favored: theme?.faults }
  const strikeOptions = { pace: subject.pace, duration, frail, favored: theme?.patterns }
  return {
    drawnFaults: without === 'all' ? [] : drawFaults(subject, draws, faultMix),
    drawnStrikes: withStrikes ? drawStrikes(draws, strikeOptions) : undefined,
  }
}

/**
 * A fault that hits an idle protocol tests little. So a subject can ask to have the operations delayed until a fault
 * (`decidesOnce`), and can adapt the faults to the operations (`aimFaults`). This applies both to a plan.
 */
function alignFaultsWithOperations<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  draws: Draws,
  plan: Plan,
  without: Exclusions,
): Plan {
  const delayedPlan =
    subject.decidesOnce === true ? { ...plan, operations: delayUntilAFault(draws, plan, subject.pace) } : plan
  if (subject.aimFaults === undefined || without === 'all') return delayedPlan

  // The result of `aimFaults` replaces all of the plan's faults.
  const aimedFaults = subject.aimFaults(draws.for('swarm: aimed faults'), delayedPlan)
  const wanted = aimedFaults.filter(({ type, at }) => !without.includes(type) && at < plan.duration)
  return { ...delayedPlan, faults: byTime(wanted) }
}

/**
 * Generates the usual delays of the network and the disks, in milliseconds. Each is a random distribution, and most are
 * small fractions of `pace`, so that they do not cause timeouts by themselves. With `stragglers`, an occasional message
 * takes `straggle` longer.
 *
 * In half of the runs, the clocks begin at different times (`skew`), up to almost three hours apart.
 */
function drawTimes(
  draws: Draws,
  nodes: readonly NodeId[],
  pace: Milliseconds,
): Pick<Plan, 'latency' | 'diskTime' | 'syncTime' | 'skew'> {
  const times = draws.for('swarm: times')

  const delays: Pick<Plan, 'latency' | 'diskTime' | 'syncTime'> = {
    latency: pick<Duration>(times, [
      { kind: 'uniform', min: 0.1, max: roundUpToTenth(pace * between(times, 0.001, 0.02)) },
      { kind: 'exponential', min: 0.1, mean: roundUpToTenth(pace * between(times, 0.001, 0.01)) },
      { kind: 'stragglers', min: 0.1, max: roundUpToTenth(pace / 200), straggle: roundUpToTenth(pace * 0.2) },
    ]),
    diskTime: { kind: 'uniform', min: 0.05, max: 0.5 },
    syncTime: pick<Duration>(times, [
      { kind: 'uniform', min: 0.1, max: 2 },
      { kind: 'exponential', min: 0.2, mean: roundUpToTenth(pace / 200) },
    ]),
  }

  const skewedNodes = chance(times, 0.5) ? nodes : []
  const skew = Object.fromEntries(skewedNodes.map((id) => [id, Math.round(between(times, 0, 1e7))]))
  return { ...delays, skew }
}

/** Of the runs without a theme, two in three have strikes, if the subject supports them. */
function drawHasStrikes<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  draws: Draws,
  without: Exclusions,
): boolean {
  if (subject.strikes !== true || without === 'all' || without.includes('strikes')) return false
  return chance(draws.for('swarm: aim'), 2 / 3)
}

/** Generates the admin operations: at the times that the strikes need, or at random times if there are no strikes. */
function drawErrands<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  draws: Draws,
  { nodes, duration, faults }: Pick<Plan, 'nodes' | 'duration' | 'faults'>,
  drawnStrikes: DrawnStrikes | undefined,
): readonly AdminOperation[] {
  // The administrator must keep enough members whose disks are reliable, so it needs to know the others.
  const frail = frailNodesOf({ faults, strikes: drawnStrikes?.strikes ?? [] })
  if (drawnStrikes === undefined) return drawAdminOperations(subject, draws, nodes, duration, frail)
  return drawAdminOperationsAt(subject, draws, nodes, drawnStrikes, frail)
}

function byTime<Event extends { readonly at: Milliseconds }>(events: readonly Event[]): Event[] {
  return events.toSorted((a, b) => a.at - b.at)
}
