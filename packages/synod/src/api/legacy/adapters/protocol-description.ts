// Synod passes each protocol an environment, through which the protocol sends messages and sets timers. The method
// `respond`, which answers a client, was added to the environment after its release. A program that builds an
// environment of its own, as a test double for example, would no longer compile if `respond` were required. So the
// package exports these types for `describeProtocol` in place of the current ones.
//
// `WithLater<Type, Names>` lets an object omit the named members, while code that reads them still sees them as
// present.

import type { NodeId, Protocol, Signs, WithLater } from '../../../core/index.ts'
import type * as participant from '../../../participant/index.ts'
import type { Json } from '../../../simulator/index.ts'
import type * as current from '../../../simulator/described/protocol-description.ts'

export interface Responds extends WithLater<participant.Responds, 'respond'> {}

export interface ProtocolDescription<
  P extends Protocol<unknown, Message, Durable>,
  Message,
  Durable,
> extends current.ProtocolDescription<P, Message, Durable> {
  // The current `make`, redeclared so that `env` has the `Responds` above.
  readonly make: (
    env: participant.ParticipantEnvironment<Message, Durable> & Responds,
    nodes: readonly NodeId[],
    settings: Json,
    signer: Signs,
  ) => P
}
