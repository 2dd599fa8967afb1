import type { Invariant, NodeId } from '../../core/index.ts'
import type { AccrualState, DetectorOptions, DetectorProcessState } from '../../protocols/failure-detectors/index.ts'
import type { ParticipantNode } from '../../simulator/index.ts'

/**
 * An invariant for the accrual (φ) detector, which estimates from a window of heartbeat intervals how suspicious a
 * silence is. The window must hold the intervals between a process's latest heartbeats, but not its downtime.
 */
export function recentIntervals(options: DetectorOptions): Invariant<ParticipantNode<DetectorProcessState>> {
  return {
    name: 'φ is based on the recent intervals',
    precondition: () => options.kind === 'accrual',
    watch: () => {
      /** Each node's detector state after its previous event. */
      const last = new Map<NodeId, AccrualState>()

      return ({ id, state }) => {
        if (options.kind !== 'accrual') return undefined
        const after = { ...(state.detection.output as AccrualState) }
        const before = last.get(id)
        last.set(id, after)

        // Only two states of the same process can be compared.
        if (before?.incarnation !== after.incarnation) return undefined
        const violations = Object.keys(after.heard).map((other) => checkWindow(other, before, after, options.samples))
        const first = violations.find((text) => text !== undefined)
        return first === undefined ? undefined : `${id} ${first}`
      }
    },
  }
}

/**
 * Describes what is wrong with the window for `other` after one event, or returns undefined. `heard` holds each
 * process's last heartbeat, and `samples` is the size of the window.
 */
function checkWindow(other: NodeId, before: AccrualState, after: AccrualState, samples: number): string | undefined {
  const previous = before.heard[other]
  const latest = after.heard[other]
  if (previous === undefined || latest === previous) return undefined

  const intervals = after.arrivals[other]?.intervals ?? []
  if (intervals.length > samples) return `keeps ${intervals.length} intervals of ${other}, instead of ${samples}`

  // Recording an interval replaces the array.
  const isRecorded = intervals !== before.arrivals[other]?.intervals
  const hasRestarted = latest?.incarnation !== previous.incarnation
  if (hasRestarted && isRecorded) return `records the downtime of ${other} as an interval`
  return hasRestarted || isRecorded ? undefined : `does not record a heartbeat from ${other}`
}
