import type { NodeId, Protocol } from '../../../core/index.ts'
import { nameOf, type ClientMessage, type RegisterEnvironment } from './messages.ts'

export interface ClientState {
  /** The ID of the request in flight, or undefined if there is none. */
  awaiting: number | undefined
  /** How many operations the client has begun. */
  operations: number
}

/**
 * Which responses count, in the sense that a client records them in the history that is checked for linearizability:
 *
 * - `accepted`: only the response that it is waiting for.
 * - `delivered`: every response that arrives. If two servers respond to one request, the second response has no
 *   invocation, and the check reports a false violation.
 */
export type AnswerCounts = 'accepted' | 'delivered'

/**
 * A client of the register models. It puts a value at one server, and then reads from the next. All nodes are numbered,
 * with the servers first, so the first client's `nodeIndex` equals `serverCount`.
 */
export class RegisterClient implements Protocol<ClientState, ClientMessage, never> {
  state: ClientState = { awaiting: undefined, operations: 0 }
  private readonly env: RegisterEnvironment<never>
  private readonly nodeIndex: number
  private readonly serverCount: number
  private readonly answerCounts: AnswerCounts

  constructor(env: RegisterEnvironment<never>, nodeIndex: number, serverCount: number, answerCounts: AnswerCounts) {
    this.env = env
    this.nodeIndex = nodeIndex
    this.serverCount = serverCount
    this.answerCounts = answerCounts
  }

  restore(): void {}

  start(): void {
    // The first client writes A, the second B, and so on.
    const clientIndex = this.nodeIndex - this.serverCount
    const value = String.fromCharCode('A'.charCodeAt(0) + clientIndex)
    // `invoked` and `answered` record the operation in the history that is checked for linearizability.
    this.env.invoked({ put: value })
    this.sendRequest((request) => ({ type: 'put', request, value }))
  }

  receive(message: ClientMessage, _from: NodeId): void {
    if (message.type !== 'putOk' && message.type !== 'getOk') return

    const isAwaited = message.request === this.state.awaiting
    const isRecorded = isAwaited || this.answerCounts === 'delivered'
    if (isRecorded) this.env.answered(message.type === 'getOk' ? { value: message.value } : {})
    if (!isAwaited) return

    this.state.awaiting = undefined
    if (message.type === 'getOk') return

    // The put has finished, so the get begins. The history records a get as an operation without `put`.
    this.env.invoked({})
    this.sendRequest((request) => ({ type: 'get', request }))
  }

  timeout(): void {}

  /** Sends a request to the next server in turn. `message` builds the request from its ID. */
  private sendRequest(message: (request: number) => ClientMessage): void {
    const { state } = this
    const server = nameOf((this.nodeIndex + state.operations) % this.serverCount)
    state.operations++

    // The IDs are 1 × `nodeIndex`, 2 × `nodeIndex`, and so on. They only have to differ between this client's requests,
    // which they do, because the servers come first and so a client's index is never 0.
    const request = state.operations * this.nodeIndex
    state.awaiting = request
    this.env.send(server, message(request))
  }
}
