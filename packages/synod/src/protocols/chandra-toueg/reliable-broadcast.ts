import { Subprotocol, type Command, type NodeId, type SubprotocolEnvironment } from '../../core/index.ts'

/** A broadcast value, identified by its original sender and a sequence number. */
export interface BroadcastMessage {
  readonly origin: NodeId
  readonly sequence: number
  readonly value: Command
}

export interface BroadcastState {
  /** The number of broadcasts that this process has started. */
  readonly sent: number
  /** The sorted IDs of the delivered messages, in the form `origin:sequence`. */
  readonly delivered: readonly string[]
}

export const initialBroadcastState: BroadcastState = { sent: 0, delivered: [] }

/**
 * Reliable broadcast by relaying (Chandra and Toueg 1996, figure 2). A process that receives a message for the first
 * time sends it to all others before delivering it. If one correct process delivers it, all correct processes do, even
 * if the sender crashed while sending. A broadcast takes n(n − 1) messages.
 */
export class ReliableBroadcast extends Subprotocol<BroadcastState> {
  private readonly env: SubprotocolEnvironment<BroadcastMessage>
  private readonly others: readonly NodeId[]
  private readonly deliver: (value: Command, origin: NodeId) => void

  constructor(
    env: SubprotocolEnvironment<BroadcastMessage>,
    nodes: readonly NodeId[],
    deliver: (value: Command, origin: NodeId) => void,
    currentState: () => BroadcastState,
  ) {
    super(currentState)
    this.env = env
    this.others = nodes.filter((id) => id !== env.self)
    this.deliver = deliver
  }

  broadcast(value: Command): void {
    const sequence = this.state.sent + 1
    // The state is updated in place, because it is part of the outer protocol's state.
    Object.assign(this.state, { sent: sequence })
    // Handle our own message like any other, which relays and delivers it.
    this.receive({ origin: this.env.self, sequence, value })
  }

  receive(message: BroadcastMessage): void {
    const messageId = `${message.origin}:${message.sequence}`
    const { delivered } = this.state
    if (delivered.includes(messageId)) return

    Object.assign(this.state, { delivered: [...delivered, messageId].toSorted() })
    for (const id of this.others) this.env.send(id, message)
    this.deliver(message.value, message.origin)
  }
}
