import type { Milliseconds, NodeId } from '../../core/index.ts'

/** What `DeferredMessages` needs from the member that it works for. */
export interface DeferredMessagesDependencies<Message> {
  /** How long a deferrable message is held back. */
  readonly delay: Milliseconds
  now(): Milliseconds
  /** Arranges a call of `sendDue` after the given delay, unless one is already scheduled. */
  scheduleSend(delay: Milliseconds): void
  /** Whether sending this message makes a deferred message to the same peer unnecessary. */
  supersedes(message: Message): boolean
  /** Sends a message to a peer. Returns false if the link has dropped it. */
  transmit(to: NodeId, message: Message): boolean
}

interface DeferredMessage<Message> {
  readonly message: Message
  readonly dueAt: Milliseconds
}

/**
 * Holds back messages that no client is waiting for, in the hope that they become unnecessary.
 *
 * For example, a leader tells its followers when the commit index has advanced. But its next log entries carry the
 * commit index too, and under load they follow at once. Holding the notice back for a moment saves each peer one
 * message and one response per batch. At most one message is held for each peer: the newest.
 */
export class DeferredMessages<Message> {
  private readonly dependencies: DeferredMessagesDependencies<Message>
  /** The message that is held for each peer. All wait equally long, so the map's order is the order of `dueAt`. */
  private readonly deferred = new Map<NodeId, DeferredMessage<Message>>()
  /** The peers whose clients wait for a message that has not been made yet. */
  private readonly waitingPeers = new Set<NodeId>()

  constructor(dependencies: DeferredMessagesDependencies<Message>) {
    this.dependencies = dependencies
  }

  /** Sends the message at once, or holds it back for a while if it is `deferrable`. */
  send(to: NodeId, message: Message, deferrable: boolean): void {
    if (deferrable && !this.waitingPeers.has(to)) {
      this.defer(to, message)
      return
    }

    const wasSent = this.dependencies.transmit(to, message)
    const hasToldPeer = wasSent && (deferrable || this.dependencies.supersedes(message))
    if (!hasToldPeer) return

    this.deferred.delete(to)
    this.waitingPeers.delete(to)
  }

  /** If a message is already held for the peer, the new one replaces it and inherits its deadline. */
  private defer(to: NodeId, message: Message): void {
    const { delay } = this.dependencies
    const dueAt = this.deferred.get(to)?.dueAt ?? this.dependencies.now() + delay
    this.deferred.set(to, { message, dueAt })
    this.dependencies.scheduleSend(delay)
  }

  /**
   * Sends the message that is held for this peer, or else its next deferrable one. Called when one of the peer's clients
   * begins to need it. If other peers have formed the quorum, the message is made only after this peer's response.
   */
  sendNow(to: NodeId): void {
    const deferred = this.deferred.get(to)
    if (deferred === undefined) {
      this.waitingPeers.add(to)
      return
    }

    this.deferred.delete(to)
    this.dependencies.transmit(to, deferred.message)
  }

  /** Sends the messages whose delay is over, and schedules the next call if any others are left. */
  sendDue(): void {
    const now = this.dependencies.now()
    for (const [to, { message, dueAt }] of this.deferred) {
      if (dueAt > now) {
        this.dependencies.scheduleSend(dueAt - now)
        return
      }

      this.deferred.delete(to)
      this.dependencies.transmit(to, message)
    }
  }
}
