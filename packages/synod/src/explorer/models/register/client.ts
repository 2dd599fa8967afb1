import type { NodeId, Protocol } from '../../../core/index.ts'
import { nameOf, type ClientMessage, type RegisterEnvironment } from './messages.ts'

export interface ClientState {
  /** The ID of the request in flight, or undefined if there is none. */
  awaiting: number | undefined
  /** How many operations the client has begun. */
  operations: number
}

/**
 * When a response enters the history: only if the client is waiting for it (`accepted`), or whenever it arrives
 * (`delivered`). The latter reports a false violation if two servers respond to one request.
 */
export type AnswerCounts = 'accepted' | 'delivered'

/**
 * A client of the register models. It puts a value at one server, and then reads from the next. `number` is its index
 * among all nodes, of which the first `servers` are the servers.
 */
export class RegisterClient implements Protocol<ClientState, ClientMessage, never> {
  state: ClientState = { awaiting: undefined, operations: 0 }
  private readonly env: RegisterEnvironment<never>
  private readonly number: number
  private readonly servers: number
  private readonly counts: AnswerCounts

  constructor(env: RegisterEnvironment<never>, number: number, servers: number, counts: AnswerCounts) {
    this.env = env
    this.number = number
    this.servers = servers
    this.counts = counts
  }

  restore(): void {}

  start(): void {
    // The first client writes A, the second B, and so on.
    const value = String.fromCharCode('A'.charCodeAt(0) + this.number - this.servers)
    // `invoked` and `answered` record the operation in the history that is checked for linearizability.
    this.env.invoked({ put: value })
    this.sendRequest((request) => ({ type: 'put', request, value }))
  }

  receive(message: ClientMessage, _from: NodeId): void {
    if (message.type !== 'putOk' && message.type !== 'getOk') return

    const isAwaited = message.request === this.state.awaiting
    if (!isAwaited && this.counts === 'accepted') return
    this.env.answered(message.type === 'getOk' ? { value: message.value } : {})
    if (!isAwaited) return

    this.state.awaiting = undefined
    if (message.type === 'getOk') return

    // The put has finished, so the get begins. The history records a get as an operation without `put`.
    this.env.invoked({})
    this.sendRequest((request) => ({ type: 'get', request }))
  }

  timeout(): void {}

  /** Sends the client's next request to the next server in turn. Its ID needs to be unique only for this client. */
  private sendRequest(message: (request: number) => ClientMessage): void {
    const { state } = this
    const server = nameOf((this.number + state.operations) % this.servers)
    state.operations++
    const request = state.operations * this.number
    state.awaiting = request
    this.env.send(server, message(request))
  }
}
