import type { Milliseconds, NodeId } from '../core/index.ts'

export interface DeferredMessagesDependencies<Message> {
  /** How long deferrable messages wait. */
  readonly delay: Milliseconds
  now(): Milliseconds
  /** Calls `sendDue` after `delay`, unless an earlier call is scheduled. */
  scheduleSend(delay: Milliseconds): void
  /** Whether this message makes deferred messages redundant. Entries do, because they also carry the commit index. */
  supersedes(message: Message): boolean
  /** Returns false if the message was dropped. */
  transmit(to: NodeId, message: Message): boolean
}

interface DeferredMessage<Message> {
  readonly message: Message
  readonly until: Milliseconds
}

/**
 * Delays messages that no client waits for, such as a leader's commit index. The next entries carry the same
 * information, and under load they follow at once. Deferring saves each peer one frame and one response per command.
 * Only the newest message is kept for each peer. It is sent after `delay`, unless entries are sent first.
 */
export class DeferredMessages<Message> {
  private readonly dependencies: DeferredMessagesDependencies<Message>
  /** In the order in which they are due. */
  private readonly deferred = new Map<NodeId, DeferredMessage<Message>>()

  constructor(dependencies: DeferredMessagesDependencies<Message>) {
    this.dependencies = dependencies
  }

  /** Sends the message at once, or holds it back for a while if it is `deferrable`. */
  send(to: NodeId, message: Message, deferrable: boolean): void {
    if (deferrable) {
      this.defer(to, message)
      return
    }

    const wasSent = this.dependencies.transmit(to, message)
    if (wasSent && this.deferred.size > 0 && this.dependencies.supersedes(message)) this.deferred.delete(to)
  }

  /** A newer message replaces the earlier one and inherits its deadline. */
  private defer(to: NodeId, message: Message): void {
    const { delay } = this.dependencies
    const until = this.deferred.get(to)?.until ?? this.dependencies.now() + delay
    this.deferred.set(to, { message, until })
    this.dependencies.scheduleSend(delay)
  }

  /** Sends the deferred message at once, because a client of this peer has begun to wait for it. */
  sendNow(to: NodeId): void {
    const deferred = this.deferred.get(to)
    if (deferred === undefined) return

    this.deferred.delete(to)
    this.dependencies.transmit(to, deferred.message)
  }

  /** Sends the messages whose delay is over, and schedules the next call if any others are left. */
  sendDue(): void {
    const now = this.dependencies.now()
    for (const [to, { message, until }] of this.deferred) {
      if (until > now) {
        this.dependencies.scheduleSend(until - now)
        return
      }

      this.deferred.delete(to)
      this.dependencies.transmit(to, message)
    }
  }
}
