import type { NodeId } from '../../core/index.ts'
import type {
  FinalProperty,
  Incoming,
  SigningEnvironment,
  Synchronous,
  Value,
} from '../../protocols/lock-step/index.ts'
import type { VirtualSignatures } from '../../simulator/index.ts'

// The types with which a synchronous (lock-step) broadcast algorithm, such as Dolev-Strong, is described to the model
// checker. A "traitor" is a Byzantine node. It runs no code: the description lists all that the traitors could send.

/** A message from an honest node. */
export interface Sent<Message> extends Incoming<Message> {
  readonly to: NodeId
}

/** The traitors' knowledge when they choose their messages to a node. */
export interface TraitorView<Message, Memory> {
  readonly round: number
  readonly to: NodeId
  readonly traitors: readonly NodeId[]
  /** The honest messages that reach this node in time in this round. */
  readonly timely: readonly Incoming<Message>[]
  readonly memory: Memory
  /** Simulated signatures, with which the traitors can sign. */
  readonly signatures: VirtualSignatures
}

/** Describes a synchronous algorithm to the model checker. `Memory` is the traitors' record of all honest messages. */
export interface LockStepModel<State, Message, Memory> {
  readonly nodes: readonly NodeId[]
  readonly sender: NodeId
  /** Creates the algorithm for one node. */
  readonly make: (env: SigningEnvironment) => Synchronous<State, Message>
  /** The sets of traitors to try. */
  readonly traitors: readonly (readonly NodeId[])[]
  /** The inputs to try if the sender is honest. */
  readonly values: readonly Value[]
  /** The most honest messages of a run that may miss their round, which breaks the assumption of synchrony. */
  readonly late: number
  /** Enumerates the message lists that a node may receive in a round. Each includes `timely`. */
  readonly deliveries: (view: TraitorView<Message, Memory>) => Iterable<readonly Incoming<Message>[]>
  /** Adds a round's honest messages to the traitors' memory, which is undefined at first. */
  readonly remember: (memory: Memory | undefined, sent: readonly Sent<Message>[]) => Memory
  /** The properties that must hold after the last round. */
  readonly properties: readonly FinalProperty<State>[]
  readonly describeMessage: (message: Message) => string
}
