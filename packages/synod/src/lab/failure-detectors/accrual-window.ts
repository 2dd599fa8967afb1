import type { Invariant, NodeId } from '../../core/index.ts'
import type { AccrualState, DetectorOptions, DetectorProcessState } from '../../protocols/failure-detectors/index.ts'
import type { ParticipantNode } from '../../simulator/index.ts'

/**
 * An invariant for simulations of the accrual (φ) failure detector. For each peer, that detector keeps a _window_ of
 * the intervals between the peer's latest heartbeats, from which it estimates how suspicious a silence is. The window
 * must get each new interval, must not exceed its size, and must not count a peer's downtime as an interval.
 */
export function recentIntervals(options: DetectorOptions): Invariant<ParticipantNode<DetectorProcessState>> {
  return {
    name: 'φ is based on the recent intervals',
    // With other detectors, the run does not count as a test of this invariant.
    precondition: () => options.kind === 'accrual',
    watch: () => {
      /** Each node's detector state after its previous event. */
      const previousStates = new Map<NodeId, AccrualState>()

      return ({ id, state }) => {
        if (options.kind !== 'accrual') return undefined
        // Copy the detector's state, because the detector modifies it in place.
        const after = { ...(state.detection.output as AccrualState) }
        const before = previousStates.get(id)
        previousStates.set(id, after)

        // There is nothing to compare at a node's first event, or at the first after a restart.
        if (before?.incarnation !== after.incarnation) return undefined

        const violations = Object.keys(after.heard).map((peer) => checkWindow(peer, before, after, options.samples))
        const first = violations.find((text) => text !== undefined)
        return first === undefined ? undefined : `${id} ${first}`
      }
    },
  }
}

/**
 * Compares a detector's states before and after one event, and describes what is wrong with its window for `peer`, if
 * anything. `samples` is the size of a window.
 */
function checkWindow(peer: NodeId, before: AccrualState, after: AccrualState, samples: number): string | undefined {
  // Only an event that has brought a new heartbeat matters, and the peer's first heartbeat ends no interval.
  const previous = before.heard[peer]
  const latest = after.heard[peer]
  if (previous === undefined || latest === previous) return undefined

  const intervals = after.arrivals[peer]?.intervals ?? []
  if (intervals.length > samples) return `keeps ${intervals.length} intervals of ${peer}, instead of ${samples}`

  // The detector replaces the array whenever it records an interval, so a different array means that it has done so.
  const isRecorded = intervals !== before.arrivals[peer]?.intervals
  const hasPeerRestarted = latest?.incarnation !== previous.incarnation
  if (hasPeerRestarted && isRecorded) return `records the downtime of ${peer} as an interval`
  if (!hasPeerRestarted && !isRecorded) return `does not record a heartbeat from ${peer}`
  return undefined
}
