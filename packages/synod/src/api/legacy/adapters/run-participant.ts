// Synod passes each protocol an environment, through which the protocol sends messages and sets timers. The method
// `respond`, which answers a client, was added to the environment after its release. A program that builds an
// environment of its own, as a test double for example, would no longer compile if `respond` were required. So the
// package exports these types for `runParticipant` in place of the current ones.
//
// `WithLater<Type, Names>` lets an object omit the named members, while code that reads them still sees them as
// present.

import type { NodeId, Protocol, WithLater } from '../../../core/index.ts'
import type * as current from '../../../runtime/participant-options.ts'

export type MachineEnvironment<Message, Durable> = WithLater<current.MachineEnvironment<Message, Durable>, 'respond'>

export interface RunParticipantOptions<
  P extends Protocol<unknown, Message, Durable>,
  Message,
  Durable,
> extends current.RunParticipantOptions<P, Message, Durable> {
  // The current `make`, redeclared so that `env` has the `MachineEnvironment` above.
  readonly make: (env: MachineEnvironment<Message, Durable>, nodes: readonly NodeId[]) => P
}
