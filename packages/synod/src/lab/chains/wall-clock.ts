import type { Milliseconds, NodeId, RandomState } from '../../core/index.ts'
import { pick, type Plan } from '../../simulator/index.ts'

// Wrong wall clocks for simulated blockchains, whose rules depend on the time of day.
//
// A run's plan has two kinds of clock fault. A `drift` makes a clock run at another `rate` for a while, and a `jump`
// moves it ahead `by` some time. The simulator applies them only to monotonic clocks. This file derives errors in the
// time of day from the same faults. There a jump becomes a _step_, which may also go backward.

/** How a run's clock faults affect the time of day. */
export type ClockSettings = {
  /** A step is as large as its jump, times one of these factors. A negative factor sets the clock back. */
  readonly stepFactors: readonly number[]
  /** The nodes on which about half of the steps are a thousand times as large, which makes them minutes or hours. */
  readonly farOff: readonly NodeId[]
  /** How long a step lasts until time synchronization corrects it. */
  readonly correctedAfter: Milliseconds
}

const farOffFactor = 1000

/** Draws a run's settings. `pace` is the time scale of its faults. At most `farOffMax` nodes get very large steps. */
export function drawClocks(
  stream: RandomState,
  nodes: readonly NodeId[],
  pace: Milliseconds,
  farOffMax: number,
): ClockSettings {
  // A node accepts a block whose timestamp is slightly in the future. The factor 0.1 gives errors close to that limit.
  const stepFactors = pick(stream, [[1], [0.1, -0.1], [1, -1, 0.1], [1, 1, -1]])
  const farOffCount = pick(stream, [0, Math.min(1, farOffMax), farOffMax])
  const correctedAfter = pace * pick(stream, [0.5, 2, 10])
  return { stepFactors, farOff: nodes.slice(nodes.length - farOffCount), correctedAfter }
}

/**
 * Returns a function that tells how wrong a node's time of day is at a given simulated time. A drift is corrected when
 * its fault ends. After the plan's `duration`, all clocks are right, because the nodes must then make progress.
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

/**
 * Chooses the factor for a jump. The fault's own time and size serve in place of random numbers. So the choice stays
 * the same when the simulator removes other faults to simplify a failing run.
 */
function factorOf(
  { at, by, node }: { readonly at: Milliseconds; readonly by: Milliseconds; readonly node: NodeId },
  { stepFactors, farOff }: ClockSettings,
): number {
  const factor = stepFactors[Math.round(at) % stepFactors.length] ?? 1
  const isFar = farOff.includes(node) && Math.round(by) % 2 === 0
  return isFar ? factor * farOffFactor : factor
}
