import type { Invariant, Milliseconds, NodeId, Protocol, RandomState } from 'synod/internal/core'
import type { Json, ParticipantEnvironment, ParticipantNode, Plan } from 'synod/internal/simulator'
import type { GenericSchema } from 'valibot'
import type { Script } from './script.ts'

// The types of `synod exercise`, in which a student implements Paxos or Raft as a class, the `Solution`.
//
// An `Exercise` is divided into `Stage`s. Each stage tests the solution in scripted scenarios and in random runs.
// During both, every call of one of the solution's handlers is recorded as a `Step`, and is checked against the `Rule`s
// of the protocol. The first mistake becomes a `Finding`, and is reported to the student as a `Failure`.
//
// Throughout, `State` is the state of one node, and `Message` is what the nodes send each other.

/** Any message of an exercise: an object with a `type`. */
export interface Typed {
  readonly type: string
}

/** The `env` that a solution gets. Through it, a node sends messages, sets timers, persists records and decides. */
export type Environment = ParticipantEnvironment<unknown, unknown>

/** One node of a student's solution. */
export interface Participant extends Protocol<unknown, unknown, unknown> {
  propose(value: Json): unknown
}

/** The class that a student writes. */
export type Solution = new (env: Environment, nodes: readonly NodeId[]) => Participant

/** One call of a handler, with its effects. States and messages are copies. */
export interface Step<State, Message> {
  /** The node that ran the handler. */
  readonly id: NodeId
  /** All nodes of the cluster. */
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
  /**
   * The messages that the handler sent. `durable` is the state to which the node would return if it crashed right after
   * sending. Rules use it to check that a node has persisted what its message promises.
   */
  readonly sent: readonly { readonly to: NodeId; readonly message: Message; readonly durable: State }[]
  /** What the handler passed to `env.decide`. The value is undefined for a no-op, an entry without a command. */
  readonly decided: readonly { readonly index: number; readonly value: Json | undefined }[]
  /** The number of earlier decisions since the node started. */
  readonly decidedBefore: number
  /** The messages that the node has received since it started. This list keeps growing after the step. */
  readonly inbox: readonly { readonly from: NodeId; readonly message: Message }[]
}

/**
 * A rule from the protocol's paper. Checking it in every step finds a mistake where it is made, which may be long
 * before it does any damage.
 */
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
  /** Edits a run's plan, which lists its faults and requests, to remove what only a later stage can handle. */
  readonly restrict?: (plan: Plan) => Plan
  /**
   * A rule that the student learns only in a later stage, but that a random run may already put to the test. A run that
   * breaks this rule is abandoned, and does not count as a failure.
   */
  readonly postponed?: Rule<State, Message>
}

/** A part of the protocol that a student can write and check without the later parts. */
export interface Stage<State, Message extends Typed> {
  readonly title: string
  /** The names of the lessons in the browser playground that teach this stage. */
  readonly lessons: readonly string[]
  /** What each single step must obey. These rules apply to all later stages too. */
  readonly rules: readonly Rule<State, Message>[]
  /** What must hold across all nodes, such as agreement. These apply to all later stages too. */
  readonly invariants: readonly Invariant<ParticipantNode<State>>[]
  readonly scripts: readonly Scripted<State, Message>[]
  readonly random: Random<State, Message>
}

/** A protocol for students to implement. */
export interface Exercise<State, Message extends Typed> {
  readonly name: string
  /** The class that the student's file must export. */
  readonly className: string
  /** The checks read the student's state and messages, so both are validated against these schemas first. */
  readonly stateShape: GenericSchema<unknown, State>
  readonly messageShape: GenericSchema<unknown, Message>
  /** Summarizes a node's state for the report. */
  readonly stateText: (state: State) => string
  /** How long a script waits for progress, on the nodes' clocks. */
  readonly timeLimit: Milliseconds
  /** About as long as the protocol's timeouts. The simulator scales the length of runs and faults by it. */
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
  /** The last events up to the finding. */
  readonly events: readonly string[]
  /** Each node's state after those events. */
  readonly states: readonly string[]
}

/** A finding, with everything else that the report shows. */
export interface Failure extends Finding {
  /** The script's notes, or the random run's faults, up to the finding. */
  readonly situation: readonly string[]
  /**
   * A script goes on after a mistake. If that leads to real damage, such as two different decisions, this tells how.
   */
  readonly consequence: readonly string[]
  /** The text of the replay file. */
  readonly replay: string
}
