import type { Codec, Index, Invariant, Milliseconds, NodeId, RandomState } from '../../../core/index.ts'
import type { MayRepair } from '../checks/durability-invariants.ts'
import type { RepairNode, RepairView } from '../checks/repair-view.ts'
import type { TestedEngine } from '../tested-engine.ts'

/** The minimum election timeout in every contest. */
export const electionTimeout: Milliseconds = 100

/** The view of one member that a contest's checks read. */
export type ContestNode<State> = MayRepair & RepairNode<State>

/** A message in the moment in which it leaves its member, after any wait for the disk. */
export interface Departure<Message, Node> {
  readonly message: Message
  readonly from: Node
  readonly to: NodeId
}

/** What an engine has done with its election timer. */
export interface ElectionTimer {
  /** How often it was set. */
  starts: number
  /** Whether it was extended by the time for disk syncs, since it was last set. */
  allowsForSyncs: boolean
}

/** A message in the moment in which its engine hands it over, and so in the state that has caused it. */
export interface Utterance<Message, Node> extends Departure<Message, Node> {
  /** The message that the engine is handling, if any. */
  readonly cause: Message | undefined
  readonly isSyncSlow: boolean
  readonly electionTimer: ElectionTimer
}

/** What a member owes in response to a message. */
export interface Duty<Message> {
  /** Completes "The member does not …". */
  readonly text: string
  /** Called once the member has handled the message, with everything that it has said. */
  isMetBy(responses: readonly Message[]): boolean
}

/** The rules of a protocol for what a member may say. Each returns a description of the violation, or undefined. */
export interface MessageRules<Message, Node> {
  /** Called just before a member handles a message. */
  arriving?(node: Node): void
  /** The member's state allows the message. */
  allowed(utterance: Utterance<Message, Node>): string | undefined
  /** What the member must do, if it receives this message in its present state. */
  duty(node: Node, message: Message, sender: NodeId): Duty<Message> | undefined
  /** Whatever the message promises is on the member's disk. */
  durable(departure: Departure<Message, Node>): string | undefined
}

/** Describes an engine that tolerates crashes to the contests. */
export interface ContestedEngine<Message, Durable, State, Node extends ContestNode<State>> {
  readonly tested: TestedEngine<Message, Durable, Node>
  readonly codec: Codec<Message, Durable>
  readonly view: RepairView<State, Node>
  /** Invariants besides those of `tested`, which cost too much for long runs. */
  readonly invariants: readonly Invariant<Node>[]
  /** Creates the rules for one contest. */
  messageRules(): MessageRules<Message, Node>
  /** Invents a message for a member (challenger.ts). It must not let the member lead or decide anything. */
  drawChallenge(node: Node, stream: RandomState): (sender: NodeId) => Message
  /** Describes why a disaster recovery must not keep the log up to this index, or returns undefined. */
  whyNoSalvage?(state: State, through: Index): string | undefined
  typeOf(message: Message): string
  /** If a member can acknowledge entries beyond a gap in its log, the type of its request for the missing ones. */
  readonly catchUpRequest?: string
  /** Draws the settings for `tested.observe`. They must have the contests' `electionTimeout`. */
  drawSettings(stream: RandomState): unknown
}
