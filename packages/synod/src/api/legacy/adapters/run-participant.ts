import type { NodeId, Protocol, WithLater } from '../../../core/index.ts'
import type * as current from '../../../runtime/run-participant.ts'

// The types of `runParticipant` as the package exports them. `respond` is optional here, because an environment that a
// program has built for an earlier release lacks it.

export type MachineEnvironment<Message, Durable> = WithLater<current.MachineEnvironment<Message, Durable>, 'respond'>

export interface RunParticipantOptions<
  P extends Protocol<unknown, Message, Durable>,
  Message,
  Durable,
> extends current.RunParticipantOptions<P, Message, Durable> {
  readonly make: (env: MachineEnvironment<Message, Durable>, nodes: readonly NodeId[]) => P
}
