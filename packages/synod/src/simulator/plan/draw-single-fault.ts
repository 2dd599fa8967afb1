import { choose, type Milliseconds, type NodeId, type RandomState } from '../../core/index.ts'
import { drawLinks, drawPartition } from './draw-links.ts'
import { between, chance, exponential, pick, roundUpToTenth, within } from './draws.ts'
import type { Fault, FaultType } from './faults.ts'

// Chooses the target, the duration and the strength of one fault, whose type and time are given.
//
// Most times are multiples of `pace`, which is close to the protocol's timeouts. From a random stream, `between` draws
// a real number, `within` an integer, and `exponential` a positive number with mean 1. `chance` returns true with the
// given probability.

/** What a single fault depends on. */
interface FaultContext {
  /** All nodes, between which a fault may hit links. */
  readonly nodes: readonly NodeId[]
  /** The nodes that a fault of this type may hit. */
  readonly candidates: readonly NodeId[]
  /** The nodes that may lose durable data. A blackout, which cuts the power of all others, only kills their process. */
  readonly frail: readonly NodeId[]
  readonly pace: Milliseconds
}

/** Generates one fault of this type, as a list. The list is empty if there is no link that the fault could hit. */
export function drawFault(
  stream: RandomState,
  type: FaultType,
  at: Milliseconds,
  { nodes, candidates, frail, pace }: FaultContext,
): Fault[] {
  // A fault begins `at` a time, and lasts `for` about three paces on average.
  const period = { at, for: Math.round(pace * (0.1 + 3 * exponential(stream))) }
  const node = pick(stream, candidates)
  const onNode = { ...period, node }
  // Draws the links first, and then lets `faultOn` draw the rest of the fault, unless there is no link to hit.
  const onSomeLinks = (faultOn: (links: readonly string[]) => Fault): Fault[] => {
    const links = drawLinks(stream, nodes)
    return links.length === 0 ? [] : [faultOn(links)]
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
      // Between 1 and 40 % of the messages are affected.
      return onSomeLinks((links) => ({ type, ...period, share: Math.round(between(stream, 1, 40)) / 100, links }))
    case 'reordering':
      return onSomeLinks((links) => ({ type, ...period, links }))
    case 'latency':
      return onSomeLinks((links) => ({
        type,
        ...period,
        latency: { kind: 'exponential', min: 0.1, mean: roundUpToTenth(pace * between(stream, 0.02, 0.5)) },
        links,
      }))
    case 'flapping':
      // The connections are reset again and again, at the interval `every`.
      return onSomeLinks((links) => ({
        type,
        ...period,
        every: roundUpToTenth(pace * between(stream, 0.06, 1)),
        links,
      }))
    case 'drift':
      // The clock runs at 0.8 to 1.25 times its normal speed, rounded to three decimals.
      return [{ type, ...onNode, rate: Math.round(1000 * between(stream, 0.8, 1.25)) / 1000 }]
    case 'jump':
      // The clock jumps forward, which has no duration.
      return [{ type, at, node, by: Math.round(pace * between(stream, 0.1, 5)) }]
    case 'slow':
      // The process needs `turn` milliseconds for each event.
      return [{ type, ...onNode, turn: roundUpToTenth(pace * between(stream, 0.001, 0.01)) }]
    case 'powerCut':
      // The power fails after this many further disk operations, or at once if that number is 0.
      return [{ type, ...onNode, operations: chance(stream, 0.7) ? within(stream, 1, 12) : 0 }]
    case 'bitFlip':
      return [{ type, ...onNode, flips: within(stream, 1, 8) }]
    case 'unreadable':
      return [{ type, ...onNode, blocks: within(stream, 1, 3) }]
    case 'fullDisk':
      // Only `spare` bytes are free.
      return [{ type, ...onNode, spare: choose(stream, 20_000) }]
    case 'slowDisk':
      return [{ type, ...onNode, syncTime: roundUpToTenth(pace * between(stream, 0.02, 2)) }]
    case 'blackout':
      return [{ type, ...period, except: frail }]
    case 'revert':
      // The disk is copied. After at least `age` milliseconds, the node crashes, and restarts on that old copy.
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
