import type { Protocol } from '../core/index.ts'
import { Participant, type ParticipantParts } from '../participant/index.ts'
import type { ObservedParticipant } from './observed-participant.ts'
import type { Json } from './plan/plan.ts'
import type { SimulatedNode } from './simulated-node.ts'

/** The production `Participant`, with a way for simulated clients to call protocol methods by name. */
export class SimulatedParticipant<P extends Protocol<unknown, Message, Durable>, Message, Durable>
  extends Participant<P, Message, Durable>
  implements SimulatedNode
{
  private readonly observed: ObservedParticipant<P, Message, Durable>
  private readonly hasCrashedForGood: boolean

  /** `over` means that the node has crashed permanently, so this process does nothing. */
  constructor(
    parts: Omit<ParticipantParts<P, Message, Durable>, 'observer'>,
    observed: ObservedParticipant<P, Message, Durable>,
    over: boolean,
  ) {
    super({ ...parts, observer: observed })
    this.observed = observed
    this.hasCrashedForGood = over
  }

  /** A node that has crashed permanently never calls `done`, so it never connects to its peers. */
  override open(done: (opened: this | undefined) => void): void {
    if (!this.hasCrashedForGood) super.open(done)
  }

  /** Calls a protocol method. Returns false if the node is not ready, or if the method returned false. */
  ask(method: string, argument: Json): boolean {
    return this.call(() => this.observed.ask(method, argument)) === true
  }
}
