import type { Invariant, Milliseconds, NodeId } from '../../core/index.ts'
import type { DetectorOptions, DetectorProcessState, DetectorState } from '../../protocols/failure-detectors/index.ts'
import type { ParticipantNode } from '../../simulator/index.ts'

/** What the invariant remembers about one node's detector. It starts anew when the node restarts. */
interface DetectorHistory {
  /** The number of the node's start. */
  readonly incarnation: number
  /** The detector's state after the node's previous event. */
  previous: DetectorState
  /** When the detector last accepted a message from each process, on the node's own clock. */
  readonly heardAt: Map<NodeId, Milliseconds>
}

/** Allows for rounding errors in times. */
const tolerance: Milliseconds = 0.001

/**
 * An invariant for the simulator: a failure detector suspects a process only after a silence as long as its timeout.
 * `clockOf` reads a node's own clock.
 */
export function noEarlySuspicion(
  options: DetectorOptions,
  clockOf: (id: NodeId) => Milliseconds,
): Invariant<ParticipantNode<DetectorProcessState>> {
  const silenceMin = shortestTimeout(options)

  return {
    name: 'no suspicion before the timeout',
    watch: () => {
      const histories = new Map<NodeId, DetectorHistory>()

      return ({ id, incarnation, state: { detection } }) => {
        // A gossip detector also repeats the suspicions of others, so the rule applies only to the `inner` detector on
        // which it is built. The state is copied because the detector modifies it in place.
        const current = { ...(options.kind === 'gossip' ? detection.inner : detection.output) }

        const known = histories.get(id)
        const history: DetectorHistory =
          known?.incarnation === incarnation ? known : { incarnation, previous: current, heardAt: new Map() }
        histories.set(id, history)

        const { previous, heardAt } = history
        history.previous = current

        const now = clockOf(id)
        for (const other of newlyHeard(previous, current)) heardAt.set(other, now)

        for (const other of newlySuspected(previous, current)) {
          // If the detector has never heard from the process, the silence counts as infinite.
          const silence = now - (heardAt.get(other) ?? -Infinity)
          if (silence + tolerance < silenceMin) return `${id} suspects ${other} after a silence of only ${silence} ms`
        }
        return undefined
      }
    },
  }
}

/** `heard` holds the last message from each process, so a change means that one has just arrived. */
function newlyHeard(previous: DetectorState, current: DetectorState): NodeId[] {
  return Object.keys(current.heard).filter((id) => current.heard[id] !== previous.heard[id])
}

function newlySuspected(previous: DetectorState, current: DetectorState): NodeId[] {
  return current.suspected.filter((id) => !previous.suspected.includes(id))
}

/** The shortest silence after which this detector may suspect a process. */
function shortestTimeout(options: DetectorOptions): Milliseconds {
  // The perfect detector waits for one heartbeat interval and the longest message delay.
  if (options.kind === 'perfect') return options.intervalMax + options.delayMax
  // The heartbeat, ring and gossip detectors wait for their timeout, and then for a short grace period.
  if (options.kind !== 'accrual') return options.timeout + options.grace

  // The accrual detector derives its timeout from the recent intervals between heartbeats, whose mean can be almost 0
  // after a burst. But if it assumes a normal distribution and has a threshold of at least 1, it waits for more than
  // one standard deviation, and it never takes that deviation to be less than `deviationMin`.
  return options.distribution === 'normal' && options.threshold >= 1 ? options.deviationMin : 0
}
