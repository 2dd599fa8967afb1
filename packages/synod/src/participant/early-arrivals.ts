import type { NodeId } from '../core/index.ts'

/** A message, and the peer that sent it. */
export interface Arrival<Message> {
  readonly from: NodeId
  readonly message: Message
}

/** Limits for each peer, so that one peer cannot crowd out the others. */
const messagesMax = 1024
const bytesMax = 4 * 1024 * 1024

/**
 * Keeps the messages that arrive before a participant may start its protocol. Participants start at different times,
 * and some protocols send each message only once, so dropping an early message would lose it for good.
 */
export class EarlyArrivals<Message> {
  private readonly arrivals: Arrival<Message>[] = []
  private readonly usage = new Map<NodeId, { readonly messages: number; readonly bytes: number }>()

  /** Returns false if the message was dropped, because its sender has reached a limit. */
  add(arrival: Arrival<Message>, frameBytes: number): boolean {
    const used = this.usage.get(arrival.from) ?? { messages: 0, bytes: 0 }
    const messages = used.messages + 1
    const bytes = used.bytes + frameBytes
    if (messages > messagesMax || bytes > bytesMax) return false

    this.usage.set(arrival.from, { messages, bytes })
    this.arrivals.push(arrival)
    return true
  }

  /** Removes and returns the messages, in the order of their arrival. */
  take(): readonly Arrival<Message>[] {
    this.usage.clear()
    return this.arrivals.splice(0)
  }
}
