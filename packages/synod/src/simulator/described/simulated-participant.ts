import type { Protocol } from '../../core/index.ts'
import { Participant, type ParticipantParts } from '../../participant/index.ts'
import type { ObservedParticipant } from './observed-participant.ts'
import type { Json } from '../plan/plan.ts'
import type { SimulatedNode } from '../simulated-node.ts'

/**
 * The process of a simulated node. It is the production `Participant`, which connects a protocol to a disk and a
 * network, with a way for simulated clients to call protocol methods by name.
 */
export class SimulatedParticipant<P extends Protocol<unknown, Message, Durable>, Message, Durable>
  extends Participant<P, Message, Durable>
  implements SimulatedNode
{
  /** Records the node's inputs and decisions across restarts. */
  private readonly observed: ObservedParticipant<P, Message, Durable>
  /** @internal Whether this process only stands in for a node that must not return. */
  readonly hasCrashedForGood: boolean

  /** The simulator restarts every crashed node. If a node must not return, `over` is true, and it does nothing. */
  constructor(
    parts: Omit<ParticipantParts<P, Message, Durable>, 'observer'>,
    observed: ObservedParticipant<P, Message, Durable>,
    over: boolean,
  ) {
    super({ ...parts, observer: observed })
    this.observed = observed
    this.hasCrashedForGood = over
  }

  /**
   * Reads the disk and calls `done`. A node that has crashed for good does neither, so it never connects to its peers.
   */
  override open(done: (opened: this | undefined) => void): void {
    if (!this.hasCrashedForGood) super.open(done)
  }

  /** Calls a protocol method. Returns false if the node is not ready, or if the method returned false. */
  ask(method: string, argument: Json): boolean {
    // The base class's `call` runs the function as an event of the protocol, if the node is ready.
    return this.call(() => this.observed.ask(method, argument)) === true
  }
}
