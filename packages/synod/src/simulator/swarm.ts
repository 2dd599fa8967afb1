import { choose, random, type Milliseconds, type NodeId, type RandomState } from '../core/index.ts'
import {
  addedNodesOf,
  drawAdminOperations,
  drawAdminOperationsAt,
  drawClientOfAddedNodes,
  type AddedNode,
} from './plan/admin-operations.ts'
import { drawBottlenecks } from './plan/bottlenecks.ts'
import { drawStrikes, strikesWithout, type DrawnStrikes } from './plan/draw-strikes.ts'
import { between, chance, Draws, exponential, pick, shuffled, within, type Duration } from './plan/draws.ts'
import {
  destructiveFaults,
  lastingFaultTypes,
  partitionShapes,
  type Fault,
  type FaultType,
  type LastingFault,
  type Slowdown,
  type PartitionShape,
} from './plan/faults.ts'
import type { AdminOperation, ClientOperation, Plan } from './plan/plan.ts'
import { frailNodesOf } from './plan/strikes.ts'
import type { Subject } from './subject.ts'
import type { SimulatedNode } from './simulated-node.ts'

/** Options for `drawPlan`. Each one fixes a value that is otherwise generated from the seed. */
export interface SwarmOptions {
  /** The number of nodes. Default: one of the subject's `sizes`. */
  readonly nodes?: number
  /** How long faults and clients are active, in milliseconds. Default: 30 to 120 times the subject's `pace`, or less in a run with strikes. */
  readonly duration?: Milliseconds
  /** Operations per second, from all clients together. */
  readonly load?: number
  /** Fault types to leave out. It may also list `errands` (admin operations), `bottlenecks` and `strikes`, or be `all`. */
  readonly without?: readonly (FaultType | 'errands' | 'bottlenecks' | 'strikes')[] | 'all'
  /** @deprecated Members always fail over as in production. This affects only subjects with `withFastFailover`. */
  readonly fastFailover?: boolean
}

/** A part of a plan that `without` can leave out. */
type OptionalPart = FaultType | 'errands' | 'bottlenecks'

const nodeNames = 'abcdefghijklmnopqrstuvwxyz'

/** Each fault type's typical frequency per minute at pace 1000, in runs that have this type. */
const faultFrequencies: Readonly<Record<FaultType, number>> = {
  partition: 12,
  loss: 4,
  duplication: 4,
  corruption: 4,
  reordering: 4,
  latency: 6,
  drift: 3,
  jump: 5,
  slow: 4,
  stall: 8,
  crash: 10,
  powerCut: 10,
  blackout: 3,
  wipe: 0.7,
  bitFlip: 3,
  misdirectedWrite: 3,
  failingSync: 3,
  fullDisk: 4,
  stalledDisk: 6,
  slowDisk: 6,
  // Types are drawn in this order. Add new ones at the end, so that existing seeds keep their other faults.
  unreadable: 3,
  noDescriptors: 4,
  flapping: 8,
  truncation: 2,
  revert: 2,
}

export const faultTypes = Object.keys(faultFrequencies) as FaultType[]

/**
 * The faults that lose unsynced data. They spare the nodes whose synced data may be corrupted, because on one disk the
 * two kinds of loss cannot be told apart (docs/concepts/guarantees.md).
 */
const powerFaults: ReadonlySet<FaultType> = new Set(['powerCut'])
/** The faults that only production members can handle. */
const memberOnlyFaults: ReadonlySet<FaultType> = new Set(['flapping', 'truncation', 'revert'])
/** The faults that are left out for a protocol without a disk. */
const diskFaults: ReadonlySet<FaultType> = new Set([
  ...destructiveFaults,
  'powerCut',
  'blackout',
  'failingSync',
  'fullDisk',
  'noDescriptors',
  'stalledDisk',
  'slowDisk',
])

/**
 * Generates a run's plan from a seed. The seed also chooses which fault types occur at all, their frequency, the number
 * of nodes, the load and the latencies. This is swarm testing (Groce et al., ISSTA 2012): with one fixed mix, some
 * faults would hide the bugs that others reveal.
 *
 * A plan lists everything that the simulator will do to the system under test (`subject`). Besides faults at random
 * times, it may have strikes, which are faults that events trigger, and errands, which are admin operations. Most times
 * are multiples of the subject's `pace`, which is close to its timeouts.
 */
export function drawPlan<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  seed: number,
  options: SwarmOptions = {},
): Plan {
  const draws = new Draws(seed)
  const shape = draws.for('swarm: the cluster')
  const size = options.nodes ?? pick(shape, subject.sizes)
  const nodes = Array.from({ length: size }, (_, i) => nodeNames[i] ?? `n${i}`)
  const { without = [] } = options
  const isWanted = (part: OptionalPart): boolean => without !== 'all' && !without.includes(part)
  const withStrikes = size > 1 && hasStrikes(subject, draws, without)
  const paces = withStrikes ? between(shape, 15, 45) : between(shape, 30, 120)
  const duration = options.duration ?? Math.round(subject.pace * paces)

  const settings = subject.settings(draws.for('swarm: settings'), nodes)
  // Undefined unless the subject still has the deprecated `withFastFailover`.
  const fastSettings = options.fastFailover === false ? undefined : subject.withFastFailover?.(settings)
  const { runsMembers = false } = subject
  const tolerated = subject.faults ?? faultTypes

  const mix = draws.for('swarm: mix of faults')
  // The nodes that may lose durable data.
  const frail = shuffled(mix, nodes).slice(0, subject.frail(nodes.length))
  // Strikes need a cluster that works most of the time, so their runs have few other faults.
  const typeProbability = withStrikes ? pick(shape, [0, 0.05, 0.15]) : 0.4
  const drawnFaults =
    without === 'all' ? [] : drawFaults(subject, draws, { mix, nodes, frail, duration, typeProbability })
  const drawnStrikes = withStrikes ? drawStrikes(draws, { pace: subject.pace, duration, frail }) : undefined
  const isApplicable = ({ type }: Fault): boolean =>
    runsMembers || !memberOnlyFaults.has(type) || (type === 'flapping' && fastSettings !== undefined)
  const applicable = drawnFaults.filter(isApplicable)

  // The administrator's operations are the same whichever faults are left out.
  const errands = isWanted('errands')
    ? drawErrands(subject, draws, { nodes, duration, faults: applicable }, drawnStrikes)
    : []
  const addedNodes = addedNodesOf(errands)
  const faults = [
    ...applicable,
    ...(subject.longPartitions === true && without !== 'all' ? drawLongPartition(draws, nodes, duration) : []),
    ...drawFaultsOfAddedNodes(draws, applicable, nodes, addedNodes, { pace: subject.pace, duration }),
  ]

  // A run may end with an outage of a minority, or else with a slowdown of all disks.
  const outage = subject.outages === true && without !== 'all' ? drawOutage(draws, size, without) : []
  const mayShareSlowDisks = subject.outages === true && isWanted('slowDisk')
  const slowdownShare = subject.needsSlowdown?.({ settings, errands }) === true ? 1 : 0.25
  const maySlowDown = mayShareSlowDisks && outage.length === 0
  const slowdown = maySlowDown ? drawSlowdown(draws, subject.pace, slowdownShare) : undefined
  if (mayShareSlowDisks) faults.push(...drawSharedSlowDisks(draws, nodes, duration, subject.pace))

  const hasBottlenecks = runsMembers && isWanted('bottlenecks')
  const added = addedNodes.map(({ id }) => id)
  const plan: Plan = {
    protocol: subject.name,
    seed,
    nodes,
    settings: fastSettings ?? settings,
    ...drawTimes(draws, nodes, subject.pace),
    operations: byTime([
      ...drawOperations(subject, draws, nodes, duration, options.load),
      ...drawClientOfAddedNodes(subject, draws, addedNodes, duration),
    ]),
    faults: byTime(faults.filter(({ type }) => !without.includes(type) && tolerated.includes(type))),
    ...(drawnStrikes !== undefined && without !== 'all' && { strikes: strikesWithout(drawnStrikes.strikes, without) }),
    errands,
    deviations: [],
    ...(hasBottlenecks && { bottlenecks: drawBottlenecks(draws, nodes, { added }) }),
    duration,
    // The time limit of the liveness check.
    patience: subject.pace * 40,
    ...(outage.length > 0 && { outage }),
    ...(slowdown !== undefined && { slowdown }),
  }

  return aimAtWork(subject, draws, plan, without)
}

/** Moves a plan's operations and faults so that the faults hit the protocol at work, if the subject asks for that. */
function aimAtWork<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  draws: Draws,
  plan: Plan,
  without: NonNullable<SwarmOptions['without']>,
): Plan {
  const timed = subject.decidesOnce === true ? { ...plan, operations: closeToAFault(draws, plan, subject.pace) } : plan
  if (subject.aimFaults === undefined || without === 'all') return timed

  const aimedFaults = subject.aimFaults(draws.for('swarm: aimed faults'), timed)
  const wanted = aimedFaults.filter(({ type, at }) => !without.includes(type) && at < plan.duration)
  return { ...timed, faults: byTime(wanted) }
}

/** Generates the usual delays of the network and the disks. In half of the runs, the clocks begin at different times. */
function drawTimes(
  draws: Draws,
  nodes: readonly NodeId[],
  pace: Milliseconds,
): Pick<Plan, 'latency' | 'diskTime' | 'syncTime' | 'skew'> {
  const times = draws.for('swarm: times')

  return {
    latency: pick<Duration>(times, [
      { kind: 'uniform', min: 0.1, max: rounded(pace * between(times, 0.001, 0.02)) },
      { kind: 'exponential', min: 0.1, mean: rounded(pace * between(times, 0.001, 0.01)) },
      { kind: 'stragglers', min: 0.1, max: rounded(pace / 200), straggle: rounded(pace * 0.2) },
    ]),
    diskTime: { kind: 'uniform', min: 0.05, max: 0.5 },
    syncTime: pick<Duration>(times, [
      { kind: 'uniform', min: 0.1, max: 2 },
      { kind: 'exponential', min: 0.2, mean: rounded(pace / 200) },
    ]),
    skew: Object.fromEntries(
      chance(times, 0.5) ? nodes.map((id) => [id, Math.round(between(times, 0, 1e7))] as const) : [],
    ),
  }
}

/** Two runs in three have strikes, if the subject supports them. */
function hasStrikes<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  draws: Draws,
  without: NonNullable<SwarmOptions['without']>,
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
  const lossy = frailNodesOf({ faults, strikes: drawnStrikes?.strikes ?? [] })
  if (drawnStrikes === undefined) return drawAdminOperations(subject, draws, nodes, duration, lossy)
  return drawAdminOperationsAt(subject, draws, nodes, drawnStrikes.adminTimes, lossy)
}

/**
 * Delays all operations, so that the first comes either during a fault or just before it. A decision takes a few round
 * trips, and would otherwise be over before the first fault begins.
 */
function closeToAFault(draws: Draws, { operations, faults, duration }: Plan, pace: Milliseconds): Plan['operations'] {
  const stream = draws.for('swarm: first operation')
  // The later faults remain to test whether the decision is remembered.
  const early = faults.filter(({ at }) => at < duration / 2)
  const [first] = operations
  if (first === undefined || early.length === 0) return operations

  const fault = pick(stream, early)
  const offset = 'for' in fault && chance(stream, 0.5) ? between(stream, 0, fault.for) : -between(stream, 0, pace / 25)
  const delay = Math.max(0, Math.round(fault.at + offset) - first.at)

  const delayed = operations.map((operation) => ({ ...operation, at: operation.at + delay }))
  return delayed.filter(({ at }) => at < duration)
}

/** One plan in four has an outage, with a fault for each member of the largest minority. Most hit the leader. */
function drawOutage(draws: Draws, nodes: number, without: readonly string[]): LastingFault[] {
  const stream = draws.for('swarm: outage')
  if (!chance(stream, 0.25)) return []

  const hitsLeader = chance(stream, 0.7)
  const faults = Array.from({ length: Math.floor((nodes - 1) / 2) }, (_, i): LastingFault => ({
    type: pick(stream, lastingFaultTypes),
    role: i === 0 && hitsLeader ? 'leader' : 'follower',
  }))

  // `deaf`, `mute` and `partial` are not fault types that `without` can name, so they are left out with `partition`.
  return faults.filter(({ type }) => !without.includes(Object.hasOwn(faultFrequencies, type) ? type : 'partition'))
}

/** Gives a plan a slowdown with the probability `share`. Its syncs take up to three election timeouts. */
function drawSlowdown(draws: Draws, pace: Milliseconds, share: number): Slowdown | undefined {
  const stream = draws.for('swarm: slowdown')
  if (!chance(stream, share)) return undefined
  return { syncTime: Math.round(pace * between(stream, 0.5, 3)), crashesLeader: chance(stream, 0.5) }
}

/** In one plan in ten, all disks are slow for a while, so that the other faults meet elections and reads that wait for them. */
function drawSharedSlowDisks(
  draws: Draws,
  nodes: readonly NodeId[],
  duration: Milliseconds,
  pace: Milliseconds,
): Fault[] {
  const stream = draws.for('swarm: shared slow disks')
  if (!chance(stream, 0.1)) return []

  const at = Math.floor(duration * between(stream, 0.1, 0.6))
  const lasts = Math.ceil(duration * between(stream, 0.1, 0.4))
  const syncTime = rounded(pace * between(stream, 0.15, 3))
  return nodes.map((node) => ({ type: 'slowDisk', node, at, for: lasts, syncTime }))
}

/** Rounds up to a tenth of a millisecond. */
function rounded(time: Milliseconds): Milliseconds {
  return Math.ceil(time * 10) / 10
}

/** Generates the operations of one to six clients, each as a Poisson process. `load` is in operations per second. */
function drawOperations<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  draws: Draws,
  nodes: readonly NodeId[],
  duration: Milliseconds,
  load: number | undefined,
): ClientOperation[] {
  const stream = draws.for('swarm: load')
  const clients = within(stream, 1, 6)
  const perSecond = load ?? between(stream, 0.5, 20) * (1000 / subject.pace)
  const everyMs = (1000 * clients) / perSecond

  const operations: ClientOperation[] = []
  for (let i = 0; i < clients; i++) {
    const client = `client${i + 1}`
    const clientStream = draws.for(`swarm: ${client}`)
    for (let at = exponential(clientStream) * everyMs; at < duration; at += exponential(clientStream) * everyMs) {
      operations.push({
        at: Math.round(at),
        client,
        node: pick(clientStream, nodes),
        operation: subject.operation(clientStream),
      })
    }
  }
  return operations
}

interface FaultMix {
  /** The stream that chooses the types and their frequency. */
  readonly mix: RandomState
  readonly nodes: readonly NodeId[]
  /** The nodes that may lose durable data. */
  readonly frail: readonly NodeId[]
  readonly duration: Milliseconds
  /** The probability that the run has any one type of fault. */
  readonly typeProbability: number
}

/** Chooses the run's fault types, and generates the faults of each type as a Poisson process. */
function drawFaults<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  draws: Draws,
  { mix, nodes, frail, duration, typeProbability }: FaultMix,
): Fault[] {
  const intensity = between(mix, 0.3, 2)
  const sound = nodes.filter((id) => !frail.includes(id))
  const candidatesFor = (type: FaultType): readonly NodeId[] => {
    if (destructiveFaults.has(type)) return frail
    return powerFaults.has(type) ? sound : nodes
  }

  const faults: Fault[] = []
  for (const type of faultTypes) {
    // Drawn even if the type could hit no node, so that the later types get the same random numbers.
    const wanted = chance(mix, typeProbability)
    const candidates = candidatesFor(type)
    if (!wanted || candidates.length === 0 || (diskFaults.has(type) && !subject.durable)) continue

    const stream = draws.for(`swarm: ${type}`)
    const meanInterval = (60 * subject.pace) / (faultFrequencies[type] * intensity)
    for (let at = exponential(stream) * meanInterval; at < duration; at += exponential(stream) * meanInterval) {
      faults.push(...drawFault(stream, type, Math.round(at), { nodes, candidates, frail, pace: subject.pace }))
    }
  }
  return faults
}

/** Gives added nodes the same types of faults as the rest of the run, except those that destroy durable data. */
function drawFaultsOfAddedNodes(
  draws: Draws,
  faults: readonly Fault[],
  nodes: readonly NodeId[],
  addedNodes: readonly AddedNode[],
  { pace, duration }: { readonly pace: Milliseconds; readonly duration: Milliseconds },
): Fault[] {
  const drawn: Fault[] = []

  if (addedNodes.length === 0) return drawn
  for (const type of new Set(faults.map((fault) => fault.type))) {
    // A blackout hits all nodes anyway.
    if (destructiveFaults.has(type) || type === 'blackout') continue

    const stream = draws.for(`swarm: ${type} with newcomers`)
    const meanInterval = (60 * pace) / (faultFrequencies[type] * between(stream, 0.3, 2))
    for (let at = exponential(stream) * meanInterval; at < duration; at += exponential(stream) * meanInterval) {
      const started = addedNodes.filter(({ from }) => from < at).map(({ id }) => id)
      if (started.length === 0) continue
      const context = { nodes: [...nodes, ...started], candidates: started, frail: [], pace }
      drawn.push(...drawFault(stream, type, Math.round(at), context))
    }
  }
  return drawn
}

function byTime<Event extends { readonly at: Milliseconds }>(events: readonly Event[]): Event[] {
  return events.toSorted((a, b) => a.at - b.at)
}

interface FaultContext {
  /** All nodes, between which a fault may hit links. */
  readonly nodes: readonly NodeId[]
  /** The nodes that a fault of this type may hit. */
  readonly candidates: readonly NodeId[]
  readonly frail: readonly NodeId[]
  readonly pace: Milliseconds
}

/** Generates one fault of this type, or none if there is no link that it could hit. */
function drawFault(
  stream: RandomState,
  type: FaultType,
  at: Milliseconds,
  { nodes, candidates, frail, pace }: FaultContext,
): Fault[] {
  const period = { at, for: Math.round(pace * (0.1 + 3 * exponential(stream))) }
  const node = pick(stream, candidates)
  const onNode = { ...period, node }
  const onSomeLinks = (fault: (links: readonly string[]) => Fault): Fault[] => {
    const links = someLinks(stream, nodes)
    return links.length === 0 ? [] : [fault(links)]
  }

  switch (type) {
    case 'partition': {
      if (nodes.length < 2) return []
      const [shape, links] = drawPartition(stream, nodes)
      return links.length === 0 ? [] : [{ type, ...period, shape, links }]
    }
    case 'loss':
    case 'duplication':
    case 'corruption':
      return onSomeLinks((links) => ({ type, ...period, share: Math.round(between(stream, 1, 40)) / 100, links }))
    case 'reordering':
      return onSomeLinks((links) => ({ type, ...period, links }))
    case 'latency':
      return onSomeLinks((links) => ({
        type,
        ...period,
        latency: { kind: 'exponential', min: 0.1, mean: rounded(pace * between(stream, 0.02, 0.5)) },
        links,
      }))
    case 'flapping':
      return onSomeLinks((links) => ({ type, ...period, every: rounded(pace * between(stream, 0.06, 1)), links }))
    case 'drift':
      return [{ type, ...onNode, rate: Math.round(1000 * between(stream, 0.8, 1.25)) / 1000 }]
    case 'jump':
      return [{ type, at, node, by: Math.round(pace * between(stream, 0.1, 5)) }]
    case 'slow':
      return [{ type, ...onNode, turn: rounded(pace * between(stream, 0.001, 0.01)) }]
    case 'powerCut':
      return [{ type, ...onNode, operations: chance(stream, 0.7) ? within(stream, 1, 12) : 0 }]
    case 'bitFlip':
      return [{ type, ...onNode, flips: within(stream, 1, 8) }]
    case 'unreadable':
      return [{ type, ...onNode, blocks: within(stream, 1, 3) }]
    case 'fullDisk':
      return [{ type, ...onNode, spare: choose(stream, 20_000) }]
    case 'slowDisk':
      return [{ type, ...onNode, syncTime: rounded(pace * between(stream, 0.02, 2)) }]
    case 'blackout':
      return [{ type, ...period, except: frail }]
    case 'revert':
      return [{ type, ...onNode, age: Math.round(pace * 8 * exponential(stream)) }]
    case 'truncation':
    case 'stall':
    case 'crash':
    case 'wipe':
    case 'misdirectedWrite':
    case 'failingSync':
    case 'noDescriptors':
    case 'stalledDisk':
      return [{ type, ...onNode }]
  }
}

/** Picks one link, all links of one node, or all links. A link is named `from>to`. A cluster of one node has none. */
function someLinks(stream: RandomState, nodes: readonly NodeId[]): string[] {
  const all = nodes.flatMap((from) => nodes.filter((to) => to !== from).map((to) => `${from}>${to}`))
  if (all.length === 0) return []

  const node = pick(stream, nodes)
  const singleLink = pick(stream, all)
  const linksOfNode = all.filter((link) => link.startsWith(`${node}>`) || link.endsWith(`>${node}`))
  return pick(stream, [[singleLink], linksOfNode, all])
}

/** Returns all links between different groups. */
function linksBetween(groups: readonly (readonly NodeId[])[]): string[] {
  return groups.flatMap((group, i) =>
    groups.flatMap((other, j) => (i === j ? [] : group.flatMap((from) => other.map((to) => `${from}>${to}`)))),
  )
}

/** One plan in three splits the nodes into two groups for a fifth to two thirds of the run. */
function drawLongPartition(draws: Draws, nodes: readonly NodeId[], duration: Milliseconds): Fault[] {
  const stream = draws.for('swarm: long partition')
  if (nodes.length < 2 || !chance(stream, 1 / 3)) return []

  const order = shuffled(stream, nodes)
  const size = within(stream, 1, nodes.length - 1)
  const links = linksBetween([order.slice(0, size), order.slice(size)])

  const length = Math.round(duration * between(stream, 0.2, 0.67))
  const at = Math.round(between(stream, 0, duration - length))
  return [{ type: 'partition', at, for: length, shape: 'halves', links }]
}

/** Returns a random shape, and the links that it cuts. `partitionShapes` describes the shapes. */
function drawPartition(stream: RandomState, nodes: readonly NodeId[]): [PartitionShape, string[]] {
  const order = shuffled(stream, nodes)
  const [chosen = '', ...rest] = order
  const firstGroupSize = within(stream, 1, Math.max(1, order.length - 1))
  const away = rest.map((other) => `${chosen}>${other}`)
  const towards = rest.map((other) => `${other}>${chosen}`)

  const shape = pick<PartitionShape>(stream, partitionShapes)
  switch (shape) {
    case 'halves':
      return [shape, linksBetween([order.slice(0, firstGroupSize), order.slice(firstGroupSize)])]
    case 'isolated':
      return [shape, [...away, ...towards]]
    case 'deaf':
      return [shape, towards]
    case 'mute':
      return [shape, away]
    // Only one server is connected to all others, which are cut off from each other.
    case 'quorumLoss':
      return [shape, linksBetween(rest.map((id) => [id]))]
    // The same, and the old leader, which may be any of the others, is cut off from that server, too.
    case 'constrained': {
      const [oldLeader = '', ...others] = rest
      return [
        shape,
        [...linksBetween([...others, oldLeader].map((id) => [id])), `${chosen}>${oldLeader}`, `${oldLeader}>${chosen}`],
      ]
    }
    case 'chained': {
      const links = order.flatMap((from, i) => {
        const nonNeighbors = order.filter((_, j) => Math.abs(i - j) > 1)
        return nonNeighbors.map((to) => `${from}>${to}`)
      })
      return [shape, links]
    }
    case 'random': {
      const density = random(stream)
      const links = nodes.flatMap((from) => {
        const unreachable = nodes.filter((to) => to !== from && chance(stream, density))
        return unreachable.map((to) => `${from}>${to}`)
      })
      return [shape, links]
    }
  }
}
