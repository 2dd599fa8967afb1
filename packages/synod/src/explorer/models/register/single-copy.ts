import type { NodeId, Protocol } from '../../../core/index.ts'
import { nothing, type ClientMessage, type RegisterEnvironment } from './messages.ts'
import { registerSystem, type RegisterBounds, type RegisterSystem } from './register-system.ts'

interface State {
  value: string
}

/** A register on one server. Two such servers do not communicate, so together they are not linearizable. */
export class SingleCopy implements Protocol<State, ClientMessage, never> {
  state: State = { value: nothing }
  private readonly env: RegisterEnvironment<never>

  constructor(env: RegisterEnvironment<never>) {
    this.env = env
  }

  // The model has no disk and no timers, and a server acts only on messages.
  restore(): void {}
  start(): void {}
  timeout(): void {}

  receive(message: ClientMessage, from: NodeId): void {
    const { request } = message
    if (message.type === 'put') {
      this.state.value = message.value
      this.env.send(from, { type: 'putOk', request })
    } else if (message.type === 'get') {
      this.env.send(from, { type: 'getOk', request, value: this.state.value })
    }
  }
}

/** Describes these servers, with their clients, to the model checker. */
export function singleCopyRegister(bounds: RegisterBounds): RegisterSystem<State, never> {
  return registerSystem<State, never>(bounds, (env) => new SingleCopy(env))
}
