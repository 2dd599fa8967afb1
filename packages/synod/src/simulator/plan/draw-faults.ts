// Generates the faults of a simulator's plan that happen at random times.
//
// `subject` is the system under test. Most times are multiples of its `pace`, which is close to its timeouts.
// `draws.for(purpose)` returns a separate random stream for each purpose. From a stream, `between` draws a real number,
// `within` an integer, and `exponential` a positive number with mean 1. The prefix "swarm" in a purpose refers to swarm
// testing, in which each run has its own mix of fault types.

import type { Milliseconds, NodeId, RandomState } from '../../core/index.ts'
import type { SimulatedNode } from '../simulated-node.ts'
import type { Subject } from '../subject.ts'
import type { AddedNode } from './admin-operations.ts'
import { linksBetween } from './draw-links.ts'
import { drawFault } from './draw-single-fault.ts'
import { between, chance, exponential, roundUpToTenth, shuffled, within, type Draws } from './draws.ts'
import { destructiveFaults, type Fault, type FaultType } from './faults.ts'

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
 * The faults that lose unsynced data. A run divides its nodes in two: `destructiveFaults` damage the synced data of the
 * "frail" nodes, and these faults hit only the others. If one disk suffered both kinds of loss, recovery could not tell
 * them apart (docs/concepts/guarantees.md).
 */
const powerFaults: ReadonlySet<FaultType> = new Set(['powerCut'])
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

/** The mean time between two faults of a type. `intensity` multiplies the type's typical frequency. */
function meanIntervalOf(type: FaultType, pace: Milliseconds, intensity: number): Milliseconds {
  // The frequencies are per 60 paces, which is a minute at a pace of 1000 ms.
  return (60 * pace) / (faultFrequencies[type] * intensity)
}

/** What the faults of one run depend on. */
interface FaultMix {
  /** The stream that chooses the types and their frequency. */
  readonly mix: RandomState
  readonly nodes: readonly NodeId[]
  /** The nodes that may lose durable data. */
  readonly frail: readonly NodeId[]
  readonly duration: Milliseconds
  /** The probability that the run has any one type of fault. */
  readonly typeProbability: number
  /** The types of the plan's theme. The run has them for certain, and often. */
  readonly favored?: readonly FaultType[] | undefined
}

/** A favored type of fault is this many times as frequent as usual. */
const favoredIntensity = 5

/** Chooses the run's fault types, and generates the faults of each type as a Poisson process. */
export function drawFaults<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  draws: Draws,
  { mix, nodes, frail, duration, typeProbability, favored = [] }: FaultMix,
): Fault[] {
  // Some runs are calm and others are rough: all faults come at 0.3 to 2 times their typical frequency.
  const intensity = between(mix, 0.3, 2)
  const reliable = nodes.filter((id) => !frail.includes(id))
  const candidatesFor = (type: FaultType): readonly NodeId[] => {
    if (destructiveFaults.has(type)) return frail
    return powerFaults.has(type) ? reliable : nodes
  }

  const faults: Fault[] = []
  for (const type of faultTypes) {
    // Drawn even if the type could hit no node, so that the later types get the same random numbers.
    const isFavored = favored.includes(type)
    const wanted = chance(mix, typeProbability) || isFavored
    const candidates = candidatesFor(type)
    const lacksDisk = diskFaults.has(type) && !subject.durable
    if (!wanted || candidates.length === 0 || lacksDisk) continue

    const stream = draws.for(`swarm: ${type}`)
    const meanInterval = meanIntervalOf(type, subject.pace, isFavored ? favoredIntensity : intensity)
    for (let at = exponential(stream) * meanInterval; at < duration; at += exponential(stream) * meanInterval) {
      faults.push(...drawFault(stream, type, Math.round(at), { nodes, candidates, frail, pace: subject.pace }))
    }
  }
  return faults
}

/**
 * Generates faults for the nodes that an administrator adds during the run. They get the types that occur in `faults`,
 * except those that destroy durable data.
 */
export function drawFaultsOfAddedNodes(
  draws: Draws,
  faults: readonly Fault[],
  nodes: readonly NodeId[],
  addedNodes: readonly AddedNode[],
  { pace, duration }: { readonly pace: Milliseconds; readonly duration: Milliseconds },
): Fault[] {
  if (addedNodes.length === 0) return []

  const drawn: Fault[] = []
  for (const type of new Set(faults.map((fault) => fault.type))) {
    // A blackout hits all nodes anyway.
    if (destructiveFaults.has(type) || type === 'blackout') continue

    const stream = draws.for(`swarm: ${type} with newcomers`)
    const intensity = between(stream, 0.3, 2)
    const meanInterval = meanIntervalOf(type, pace, intensity)
    for (let at = exponential(stream) * meanInterval; at < duration; at += exponential(stream) * meanInterval) {
      const started = addedNodes.filter(({ startsAt }) => startsAt < at).map(({ id }) => id)
      if (started.length === 0) continue
      const context = { nodes: [...nodes, ...started], candidates: started, frail: [], pace }
      drawn.push(...drawFault(stream, type, Math.round(at), context))
    }
  }
  return drawn
}

/**
 * With this probability, all disks are slow for a while. Elections and reads then spend a long time waiting for syncs,
 * so the other faults are likely to hit them.
 */
export function drawSharedSlowDisks(
  draws: Draws,
  nodes: readonly NodeId[],
  duration: Milliseconds,
  { pace, probability }: { readonly pace: Milliseconds; readonly probability: number },
): Fault[] {
  const stream = draws.for('swarm: shared slow disks')
  if (!chance(stream, probability)) return []

  const at = Math.floor(duration * between(stream, 0.1, 0.6))
  const lasts = Math.ceil(duration * between(stream, 0.1, 0.4))
  const syncTime = roundUpToTenth(pace * between(stream, 0.15, 3))
  return nodes.map((node) => ({ type: 'slowDisk', node, at, for: lasts, syncTime }))
}

/** One plan in three splits the nodes into two groups for a fifth to two thirds of the run. */
export function drawLongPartition(draws: Draws, nodes: readonly NodeId[], duration: Milliseconds): Fault[] {
  const stream = draws.for('swarm: long partition')
  if (nodes.length < 2 || !chance(stream, 1 / 3)) return []

  const order = shuffled(stream, nodes)
  const size = within(stream, 1, nodes.length - 1)
  const links = linksBetween([order.slice(0, size), order.slice(size)])

  const length = Math.round(duration * between(stream, 0.2, 0.67))
  const at = Math.round(between(stream, 0, duration - length))
  return [{ type: 'partition', at, for: length, shape: 'halves', links }]
}
