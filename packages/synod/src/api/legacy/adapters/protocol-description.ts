import type { NodeId, Protocol, Signs, WithLater } from '../../../core/index.ts'
import type * as participant from '../../../participant/index.ts'
import type { Json } from '../../../simulator/index.ts'
import type * as current from '../../../simulator/protocol-description.ts'

// The types of `describeProtocol` as the package exports them. `respond` is optional here, because an environment that
// a program has built for an earlier release lacks it.

export interface Responds extends WithLater<participant.Responds, 'respond'> {}

export interface ProtocolDescription<
  P extends Protocol<unknown, Message, Durable>,
  Message,
  Durable,
> extends current.ProtocolDescription<P, Message, Durable> {
  readonly make: (
    env: participant.ParticipantEnvironment<Message, Durable> & Responds,
    nodes: readonly NodeId[],
    settings: Json,
    signer: Signs,
  ) => P
}
