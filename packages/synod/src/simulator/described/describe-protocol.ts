import type { Invariant, Protocol } from '../../core/index.ts'
import { byzantineSettings, drawByzantine } from './byzantine.ts'
import { decidedIndexes } from './log-progress.ts'
import type { ParticipantNode } from './participant-node.ts'
import { ParticipantRun } from './participant-run.ts'
import { lossyFaults } from '../plan/faults.ts'
import type { Plan } from '../plan/plan.ts'
import { checkDescription } from './check-description.ts'
import { crashesMax, drawInput, paceOf } from './protocol-description.ts'
import type { AnyDescription, ProtocolDescription } from './protocol-description.ts'
import { simulate } from '../run.ts'
import type { SimulatedParticipant } from './simulated-participant.ts'
import type { RunContext, Subject } from '../subject.ts'
import { drawPlan } from '../swarm.ts'

/**
 * Turns a protocol class into a `Subject`, the simulator's view of a system under test. You can pass it to `drawPlan`,
 * `simulate` and `shrink`.
 */
export function describeProtocol<P extends Protocol<unknown, Message, Durable>, Message, Durable>(
  description: ProtocolDescription<P, Message, Durable>,
): Subject<SimulatedParticipant<P, Message, Durable>, ParticipantNode<P['state']>> {
  checkDescription(description)
  return subjectOf(description)
}

/** Does the work of `describeProtocol`, for a description that is already validated. */
function subjectOf<P extends Protocol<unknown, Message, Durable>, Message, Durable>(
  description: ProtocolDescription<P, Message, Durable>,
): Subject<SimulatedParticipant<P, Message, Durable>, ParticipantNode<P['state']>> {
  const { byzantine } = description

  // A protocol is a "log" if it makes a sequence of decisions, rather than one. Finding that out takes a trial run, so
  // it is done on demand, and once for all runs.
  let isLog: boolean | undefined
  const checkIsLog = (): boolean => {
    isLog ??= decidesRepeatedly(description)
    return isLog
  }

  // The simulator calls a subject's `play` to begin each run.
  const play = (
    plan: Plan,
    context: RunContext<SimulatedParticipant<P, Message, Durable>>,
  ): ParticipantRun<P, Message, Durable> => new ParticipantRun(description, plan, context, checkIsLog)

  return {
    name: description.name,
    // Each run draws one of these cluster sizes, so a repeated one is more likely.
    sizes: description.sizes ?? (byzantine === undefined ? [3, 3, 4, 5] : [4, 4, 5, 7]),
    pace: paceOf(description),
    // A protocol that recovers from crashes does so from its disk.
    durable: description.recovers ?? true,
    decidesOnce: description.decidesOnce ?? false,
    ...(description.faults !== undefined && { faults: description.faults }),
    reliableLinks: description.faults?.every((type) => !lossyFaults.has(type)) ?? false,
    crashesMax: (plan) => crashesMax(description, plan),
    // `frail` is the number of nodes that may lose data which they have synced. A protocol can survive that only if it
    // is told of the loss, and a user's protocol is never told.
    frail: () => 0,
    // Draws a run's settings from the random `stream`. The key `byzantine` maps each faulty node to its behavior.
    settings: (stream, nodes) => {
      const protocol = description.settings?.(stream, nodes) ?? null
      if (byzantine === undefined) return protocol

      const isSynchronous = description.faults?.includes('latency') === false
      return { byzantine: drawByzantine(byzantine, stream, nodes, { isSynchronous }), protocol }
    },
    // Shrinking a plan removes nodes. This stops it from leaving more Byzantine nodes than the smaller cluster
    // tolerates.
    ...(byzantine !== undefined && {
      tolerates: ({ nodes, settings }) => {
        const faulty = byzantineSettings(byzantine, settings).byzantine
        return nodes.filter((id) => id in faulty).length <= byzantine.tolerates(nodes.length)
      },
    }),
    operation: (stream) => drawInput(description, stream),
    // `descriptionOf` finds the description here. It is attached to `play`, and not to the subject, so that a copy of
    // the subject with another `play` does not claim a description that it no longer runs.
    play: Object.assign(play, { description }),
  }
}

/**
 * Returns the description from which `describeProtocol` built this subject. Returns undefined if the subject was built
 * otherwise, or if its `play` was replaced.
 */
export function descriptionOf({ play }: Pick<Subject, 'play'>): AnyDescription | undefined {
  return (play as { readonly description?: AnyDescription }).description
}

/**
 * Returns whether the protocol decides more than one index, which makes it a log. This tries a short run without
 * faults, because a run with faults may end before a log has decided its second entry.
 */
function decidesRepeatedly<P extends Protocol<unknown, Message, Durable>, Message, Durable>(
  description: ProtocolDescription<P, Message, Durable>,
): boolean {
  // A run stops at its first violation. The trial uses that: its only invariant fails once a node decides a second
  // index.
  const secondIndex: Invariant<ParticipantNode<unknown>> = {
    name: 'one index',
    watch: () => (node) => (decidedIndexes([node]).size > 1 ? 'it is a log' : undefined),
  }
  const subject = subjectOf({ ...description, invariants: [secondIndex], situations: [] })

  // `pace` is the protocol's time scale in milliseconds. The trial lasts for 20 paces, with 4 operations in each. A
  // second has 1000 / pace paces, which gives 4000 / pace operations.
  const seed = 1
  const operationsPerSecond = 4000 / subject.pace
  const plan = drawPlan(subject, seed, { without: 'all', duration: 20 * subject.pace, load: operationsPerSecond })
  // `patience` is the time limit of the liveness check, and 0 turns that check off.
  const { violation } = simulate(subject, { ...plan, patience: 0 })
  return violation?.invariant === secondIndex.name
}
