import type { Invariant, Milliseconds, NodeId } from '../../core/index.ts'
import type { DetectorOptions, DetectorProcessState, DetectorState } from '../../protocols/failure-detectors/index.ts'
import type { ParticipantNode } from '../../simulator/index.ts'

/** One incarnation of a detector, after its previous event. */
interface Observer {
  readonly incarnation: number
  previous: DetectorState
  /** When it last accepted a message from each process, on its own clock. */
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
      const observers = new Map<NodeId, Observer>()

      return ({ id, incarnation, state: { detection } }) => {
        // Gossip also repeats the suspicions of others, so only its inner detector follows the rule.
        const current = { ...(options.kind === 'gossip' ? detection.inner : detection.output) }
        const known = observers.get(id)
        const observer: Observer =
          known?.incarnation === incarnation ? known : { incarnation, previous: current, heardAt: new Map() }
        observers.set(id, observer)

        const { previous, heardAt } = observer
        observer.previous = current

        // `heard` holds the last message from each process, so a change means that one has just arrived.
        const now = clockOf(id)
        for (const [other, stamp] of Object.entries(current.heard)) {
          if (stamp !== previous.heard[other]) heardAt.set(other, now)
        }

        for (const other of current.suspected) {
          const silence = now - (heardAt.get(other) ?? -Infinity)
          const isNewSuspicion = !previous.suspected.includes(other)
          if (isNewSuspicion && silence + tolerance < silenceMin)
            return `${id} suspects ${other} after a silence of only ${silence} ms`
        }
        return undefined
      }
    },
  }
}

/** The shortest silence after which this detector may suspect a process. */
function shortestTimeout(options: DetectorOptions): Milliseconds {
  if (options.kind === 'perfect') return options.intervalMax + options.delayMax
  if (options.kind !== 'accrual') return options.timeout + options.grace

  // The accrual detector has no fixed timeout: after a burst of heartbeats, its mean interval can be almost 0. But with
  // a normal distribution and a threshold of at least 1, it must still wait for longer than one deviation.
  return options.distribution === 'normal' && options.threshold >= 1 ? options.deviationMin : 0
}
