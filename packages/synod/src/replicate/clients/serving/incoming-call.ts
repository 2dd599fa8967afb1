import type { Caller } from '../../../core/index.ts'
import { heapSizeOf } from './heap-size.ts'
import type { Request } from '../messages.ts'
import { cancelled, type Claim } from './share.ts'

/**
 * A client's call that is in flight on a member. It has two roles:
 *
 * - As a `Caller`, it tells the member whether the client still waits (`cancelled`, `timeLeft`).
 * - As a `Claim`, it has the sizes that count against the member's memory budget. The connection's part of that budget,
 *   its `Share`, sets `isDecoded` and `reserved`.
 */
export class IncomingCall implements Caller, Claim {
  readonly request: Request & { readonly id: number }
  /** The ID of the client. */
  readonly client: string
  /** The connection on which the call has arrived, with the number of commands that it has carried so far. */
  readonly connection: { readonly commandCount: number }
  /** The encoded input. */
  readonly input: string
  /** The length of the whole message: its head, which encodes `request`, and the input. */
  readonly length: number
  /** The estimated bytes of heap that the input takes once it is decoded. */
  readonly inputSize: number
  readonly isCommand: boolean
  /** Set once the budget has admitted the decoding of the input. From then on, it counts `inputSize`. */
  isDecoded = false
  /** The size that the budget has reserved for the response. */
  reserved = 0
  /** Set when the client cancels the call or disconnects. */
  cancelled = false
  /** When the client stops waiting, by `performance.now()`. Only the request for a command says how long it waits. */
  private readonly deadline: number | undefined

  constructor(
    request: IncomingCall['request'],
    client: string,
    connection: IncomingCall['connection'],
    headLength: number,
    input: string,
  ) {
    this.request = request
    this.client = client
    this.connection = connection
    this.input = input
    this.length = headLength + input.length
    this.inputSize = heapSizeOf(input)
    this.isCommand = request.type === 'command'

    const timeLeft = request.type === 'command' ? request.timeLeft : undefined
    this.deadline = timeLeft === undefined ? undefined : performance.now() + timeLeft
  }

  get timeLeft(): number | undefined {
    return this.deadline === undefined ? undefined : this.deadline - performance.now()
  }

  /** A client's commands keep their order, so a command may be overtaken only if its connection has no other. */
  get mayBeOvertaken(): boolean {
    return this.connection.commandCount === 1
  }

  throwIfCancelled(): void {
    if (this.cancelled) throw cancelled()
  }
}
