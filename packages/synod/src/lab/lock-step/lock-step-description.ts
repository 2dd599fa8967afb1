// The types with which a synchronous ("lock-step") broadcast algorithm, such as Dolev-Strong, is described to the
// simulator. One node, the sender, proposes a value. All nodes then exchange messages for f + 1 rounds and decide,
// where f is the number of faulty nodes to tolerate. A Byzantine node is also called a liar.

import type { Codec, Milliseconds, NodeId } from '../../core/index.ts'
import type {
  FinalProperty,
  Joined,
  LockStepMessage,
  LockStepState,
  SigningEnvironment,
  Synchronous,
  Timing,
  Value,
} from '../../protocols/lock-step/index.ts'
import type { FaultType, ParticipantNode, Plan, Situation } from '../../simulator/index.ts'
import type { RoundRule } from './round-checks.ts'
import type { Attacks } from './traitors.ts'

/** The settings of one run. They are drawn from its seed, or fixed by a scenario. */
export interface LockStepSettings extends Timing {
  /** The node that proposes the value. */
  readonly sender: NodeId
  /** The number of faulty nodes that the algorithm is configured for, which is f. */
  readonly faults: number
  /** The Byzantine nodes. */
  readonly liars: readonly NodeId[]
  /** The Byzantine nodes' strategy. Default: `random`, in which each of them drops and changes messages on its own. */
  readonly attack?: string
}

/** Describes a synchronous algorithm with f + 1 rounds to the simulator. */
export interface LockStepDescription<State, Message> {
  readonly name: string
  /** Encodes the messages, and the one record (`Joined`) with which a node notes on disk that it takes part. */
  readonly codec: Codec<LockStepMessage<Message>, Joined>
  /** The cluster sizes to draw from. */
  readonly sizes: readonly number[]
  /** Returns f for a cluster of this size. It is the default for `LockStepSettings.faults`. */
  readonly faultsOf: (nodes: number) => number
  /** The values that the sender may propose. */
  readonly values: readonly Value[]
  /** Creates the algorithm for one node. */
  readonly make: (
    env: SigningEnvironment,
    nodes: readonly NodeId[],
    settings: LockStepSettings,
  ) => Synchronous<State, Message>
  /** Rewrites a correct message so that it carries `value`, as a liar would. The liar has only its own signing key. */
  readonly lie: (env: SigningEnvironment, message: Message, value: Value) => Message
  /** The types of fault that the simulator may inject, such as `crash`. This is unrelated to the number f. */
  readonly faults: readonly FaultType[]
  /** The algorithm's own properties, which must hold after the last round. */
  readonly properties: readonly FinalProperty<State>[]
  /** Coverage goals: states that an honest node must reach in at least one of many runs. */
  readonly situations: readonly Situation<SimulatedLockStep<State, Message>>[]
  /** @internal Strategies for Byzantine nodes that work together. Default: none. */
  readonly attacks?: Attacks<Message>
  /** @internal The rules to check in each round of an honest node. Default: none. */
  readonly rules?: readonly RoundRule<State, Message>[]
}

/** A node as the simulator's invariants see it. */
export type SimulatedLockStep<State, Message> = ParticipantNode<LockStepState<State, Message>>

/** The time scale of a run, from which delays and the durations of faults are derived. */
export const pace: Milliseconds = 400
/**
 * The default timing assumptions: a message takes at most `delayMax`, and clocks do not drift. Random runs stay well
 * within this delay, because there a message takes at most a fifth of `pace`, and a disk sync a few milliseconds.
 */
export const defaultTiming: Timing = { delayMax: pace / 2, driftMax: 0 }

/** A plan's settings, with defaults for those that it lacks. */
export function settingsOf<State, Message>(
  { faultsOf }: LockStepDescription<State, Message>,
  { nodes, settings }: Plan,
): LockStepSettings {
  const given = settings as Partial<LockStepSettings> | null
  return { ...defaultTiming, sender: nodes[0] ?? '', faults: faultsOf(nodes.length), liars: [], ...given }
}

/** An upper bound on the time from the first proposal to the last decision. */
export function longestRun({ faults, delayMax }: LockStepSettings): Milliseconds {
  // A round lasts about twice `delayMax`: a sender may begin it up to `delayMax` later than the receiver, and its
  // message may take as long again. To be safe, allow three times `delayMax`, and one extra round for late starters.
  const rounds = faults + 1
  return (rounds + 1) * 3 * delayMax
}
