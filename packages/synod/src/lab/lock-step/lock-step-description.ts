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

/** Settings that are generated from the seed, or fixed by a scenario. */
export interface LockStepSettings extends Timing {
  /** The node that proposes the value. */
  readonly sender: NodeId
  /** The number of faulty nodes that the algorithm is configured for. */
  readonly faults: number
  /** The Byzantine nodes. */
  readonly liars: readonly NodeId[]
  /** The Byzantine nodes' strategy. Default: `random`, in which each of them drops and changes messages on its own. */
  readonly attack?: string
}

/** Describes a synchronous algorithm with f + 1 rounds to the simulator. */
export interface LockStepDescription<State, Message> {
  readonly name: string
  readonly codec: Codec<LockStepMessage<Message>, Joined>
  /** The cluster sizes to draw from. */
  readonly sizes: readonly number[]
  /** The number of faulty nodes that the algorithm tolerates in a cluster of this size. */
  readonly faultsOf: (nodes: number) => number
  /** The values that the sender may propose. */
  readonly values: readonly Value[]
  readonly make: (
    env: SigningEnvironment,
    nodes: readonly NodeId[],
    settings: LockStepSettings,
  ) => Synchronous<State, Message>
  /** Returns the message that a Byzantine node sends in place of the correct one. It can sign only with its own key. */
  readonly lie: (env: SigningEnvironment, message: Message, value: Value) => Message
  /** The types of fault that the simulator may inject. (`LockStepSettings.faults` is a number of nodes instead.) */
  readonly faults: readonly FaultType[]
  /** The algorithm's own properties, which must hold after the last round. */
  readonly properties: readonly FinalProperty<State>[]
  /** Coverage goals. They see only honest nodes. */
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
/** The default delay bound. In random runs, a frame takes at most a fifth of `pace`, and a sync a few milliseconds. */
export const bound: Timing = { delayMax: pace / 2, driftMax: 0 }

/** A plan's settings, with defaults for those that it lacks. */
export function settingsOf<State, Message>(
  { faultsOf }: LockStepDescription<State, Message>,
  { nodes, settings }: Plan,
): LockStepSettings {
  const given = settings as Partial<LockStepSettings> | null
  return { ...bound, sender: nodes[0] ?? '', faults: faultsOf(nodes.length), liars: [], ...given }
}

/** An upper bound on the time from the first proposal to the last decision. */
export function longestRun({ faults, delayMax }: LockStepSettings): Milliseconds {
  const rounds = faults + 1
  return (rounds + 1) * 3 * delayMax
}
