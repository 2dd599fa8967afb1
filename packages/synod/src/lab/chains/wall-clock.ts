import type { Milliseconds, NodeId, RandomState } from '../../core/index.ts'
import { pick, type Plan } from '../../simulator/index.ts'

/** How a plan's clock faults affect the time of day. The simulator itself applies them only to monotonic clocks. */
export type ClockSettings = {
  /** A `jump` fault steps the time of day by its size times one of these factors. A negative one sets it back. */
  readonly stepFactors: readonly number[]
  /** The nodes on which every second step is a thousand times as large, which makes it minutes or hours. */
  readonly farOff: readonly NodeId[]
  /** How long a step lasts until time synchronization corrects it. */
  readonly correctedAfter: Milliseconds
}

const farFactor = 1000

/** `pace` is the subject's time scale. At most `farOffMax` nodes get very large steps. */
export function drawClocks(
  stream: RandomState,
  nodes: readonly NodeId[],
  pace: Milliseconds,
  farOffMax: number,
): ClockSettings {
  // A tenth of a jump is close to the tolerance for early blocks.
  const stepFactors = pick(stream, [[1], [0.1, -0.1], [1, -1, 0.1], [1, 1, -1]])
  const farOffCount = pick(stream, [0, Math.min(1, farOffMax), farOffMax])
  const correctedAfter = pace * pick(stream, [0.5, 2, 10])
  return { stepFactors, farOff: nodes.slice(nodes.length - farOffCount), correctedAfter }
}

/**
 * Returns a function that gives the error of a node's time of day at a simulated time. A drifting clock is corrected
 * when its fault ends. All clocks are right after the plan's duration, because progress depends on that.
 */
export function clockErrorOf(
  id: NodeId,
  { faults, duration }: Pick<Plan, 'faults' | 'duration'>,
  settings: ClockSettings,
): (now: Milliseconds) => Milliseconds {
  const clockFaults = faults.filter((fault) => (fault.type === 'jump' || fault.type === 'drift') && fault.node === id)

  return (now) => {
    if (now >= duration) return 0

    let error = 0
    for (const fault of clockFaults) {
      const elapsed = now - fault.at
      if (elapsed < 0) continue
      if (fault.type === 'drift' && elapsed < fault.for) error += elapsed * (fault.rate - 1)
      if (fault.type === 'jump' && elapsed < settings.correctedAfter) error += fault.by * factorOf(fault, settings)
    }
    return error
  }
}

/** The factor depends only on the fault itself, so it stays the same when shrinking removes other faults. */
function factorOf(
  { at, by, node }: { readonly at: Milliseconds; readonly by: Milliseconds; readonly node: NodeId },
  { stepFactors, farOff }: ClockSettings,
): number {
  const factor = stepFactors[Math.round(at) % stepFactors.length] ?? 1
  const isFar = farOff.includes(node) && Math.round(by) % 2 === 0
  return isFar ? factor * farFactor : factor
}
