import type { Invariant, Milliseconds, NodeId, Protocol, RandomState } from 'synod/internal/core'
import type { Json, ParticipantEnvironment, ParticipantNode, Plan } from 'synod/internal/simulator'
import type { GenericSchema } from 'valibot'
import type { Script } from './script.ts'

// The types of `synod exercise`. An exercise (raft/, paxos/) has stages. Each stage runs a student's class in scripts
// and in random runs. A `Monitor` sees every call of the class as a step, and checks it against the stage's rules.

/** Any message of an exercise: an object with a `type`. */
export interface Typed {
  readonly type: string
}

export type Environment = ParticipantEnvironment<unknown, unknown>

/** One node of a student's solution. */
export interface Participant extends Protocol<unknown, unknown, unknown> {
  propose(value: Json): unknown
}

/** The class that a student writes. */
export type Solution = new (env: Environment, nodes: readonly NodeId[]) => Participant

/** One call of a handler, with its effects. States and messages are copies. */
export interface Step<State, Message> {
  /** The node that ran the handler, and all nodes of the cluster. */
  readonly id: NodeId
  readonly nodes: readonly NodeId[]
  readonly handler: 'start' | 'receive' | 'timeout' | 'propose'
  /** The handler's first argument. */
  readonly argument?: unknown
  /** The sender and the message, if the handler is `receive`. */
  readonly from?: NodeId
  readonly received?: Message
  /** What the handler returned. */
  readonly result: unknown
  /** The node's state before and after the call. */
  readonly before: State
  readonly after: State
  /** `durable` is the state that the records persisted before the message would restore. */
  readonly sent: readonly { readonly to: NodeId; readonly message: Message; readonly durable: State }[]
  /** What the handler passed to `env.decide`. The value of a no-op is undefined. */
  readonly decided: readonly { readonly index: number; readonly value: Json | undefined }[]
  /** The number of earlier decisions since the node started. */
  readonly decidedBefore: number
  /** The messages that the node has received since it started. This list keeps growing after the step. */
  readonly inbox: readonly { readonly from: NodeId; readonly message: Message }[]
}

/** A rule of the paper. It finds a mistake in the step that makes it, which may be long before the damage. */
export interface Rule<State, Message> {
  /** The part of the paper that states the rule. */
  readonly source: string
  readonly text: string
  /**
   * Returns what the node did wrong, or undefined if it kept the rule. `history` holds the steps of all nodes, and ends
   * with `step`.
   */
  check(step: Step<State, Message>, history: readonly Step<State, Message>[]): string | undefined
}

/** A check in which a script decides where time passes and which messages arrive. */
export interface Scripted<State, Message extends Typed> {
  readonly name: string
  readonly title: string
  /** The number of nodes. */
  readonly nodes: number
  play(script: Script<State, Message>): void
}

/** A check that runs many seeds in the simulator. */
export interface Random<State, Message> {
  readonly name: string
  readonly title: string
  /** Whether the faults include crashes and power failures, besides those of the network. */
  readonly crashes: boolean
  /** Removes from a run's plan, which lists its faults and requests, what only a later stage can handle. */
  readonly restrict?: (plan: Plan) => Plan
  /** A later stage's rule that these runs cannot avoid. A run ends without a verdict if it breaks this rule. */
  readonly postponed?: Rule<State, Message>
}

/** A part of the protocol that a student can write and check without the later parts. */
export interface Stage<State, Message extends Typed> {
  readonly title: string
  /** Lessons of the playground. */
  readonly lessons: readonly string[]
  /** These rules and invariants apply to all later stages too. */
  readonly rules: readonly Rule<State, Message>[]
  readonly invariants: readonly Invariant<ParticipantNode<State>>[]
  readonly scripts: readonly Scripted<State, Message>[]
  readonly random: Random<State, Message>
}

/** A protocol for students to implement. The shapes describe the state and the messages that its checks read. */
export interface Exercise<State, Message extends Typed> {
  readonly name: string
  /** The class that the student's file must export. */
  readonly className: string
  readonly stateShape: GenericSchema<unknown, State>
  readonly messageShape: GenericSchema<unknown, Message>
  readonly stateText: (state: State) => string
  /** How long a script waits for progress, on the nodes' clocks. */
  readonly timeLimit: Milliseconds
  /** The simulator's time scale, which is close to the protocol's timeouts. */
  readonly pace: Milliseconds
  /** Whether the nodes decide one value, rather than a log. */
  readonly decidesOnce: boolean
  /** Generates a value for a client to propose. */
  readonly drawValue: (stream: RandomState) => Json
  /** Returns the likely cause of a random run without progress, from the final states of the connected nodes. */
  readonly progressHint: (states: ReadonlyMap<NodeId, State>) => string
  readonly stages: readonly Stage<State, Message>[]
}

/** A solution at one stage of an exercise. */
export interface Attempt<State, Message extends Typed> {
  readonly exercise: Exercise<State, Message>
  readonly stage: Stage<State, Message>
  readonly Solution: Solution
}

/** A mistake that a check has found. */
export interface Finding {
  /** Names the rule or property. */
  readonly name: string
  /** What the nodes did wrong. */
  readonly happened: string
  /** The rule, or what to check. It may be empty. */
  readonly advice: string
  /** The stack of an exception. */
  readonly stack?: string | undefined
  /** The last events up to the finding, and each node's state after them. */
  readonly events: readonly string[]
  readonly states: readonly string[]
}

/** A finding, with everything else that the report shows. */
export interface Failure extends Finding {
  /** The script's notes, or the random run's faults, up to the finding. */
  readonly situation: readonly string[]
  /** How the script went on, if the mistake led to the violation of a safety property. */
  readonly consequence: readonly string[]
  /** The text of the replay file. */
  readonly replay: string
}
