import type { NodeId } from '../../core/index.ts'

/** A member's place in the queue for the write lock. */
export interface LockTicket {
  readonly member: NodeId
  /** Tells this request from the member's earlier and later ones. */
  readonly id: number
  /**
   * For how many milliseconds the member may hold the lock without committing anything. It is 0 for a member that has
   * only single statements and batches, which it commits at once.
   */
  readonly limit: number
  /** For how many milliseconds a slow statement may keep the member from responding to its peers. Usually 0. */
  readonly silence: number
}

export type LockOperation =
  /** Puts a member into the queue, or replaces its ticket there. */
  | ({ readonly type: 'lock' } & LockTicket)
  /** Removes a member's ticket with this ID. If `stamp` is given, it does nothing unless the state has that stamp. */
  | { readonly type: 'unlock'; readonly member: NodeId; readonly id: number; readonly stamp: number | undefined }

/**
 * The queue of the members that want to make runs. The first one holds the lock, and the runs of all others are void.
 * While the queue is empty, anyone's run may be applied.
 *
 * The lock only keeps members from spoiling each other's work. Stamps decide whether a run is valid.
 */
export class WriteLock {
  /** It is replaced at each change, and has at most one ticket for each member. */
  queue: readonly LockTicket[] = []

  get holder(): LockTicket | undefined {
    return this.queue[0]
  }

  ticketOf(member: NodeId): LockTicket | undefined {
    return this.queue.find((ticket) => ticket.member === member)
  }

  /** `stamp` is that of the current state. */
  perform(operation: LockOperation, stamp: number): void {
    if (operation.type === 'lock') {
      const { member, id, limit, silence } = operation
      this.request({ member, id, limit, silence })
    } else if (operation.stamp === undefined || operation.stamp === stamp) {
      this.release(operation.member, operation.id)
    }
  }

  /** Adds the ticket at the end. If its member has one already, it takes that one's place. */
  private request(ticket: LockTicket): void {
    const place = this.queue.findIndex(({ member }) => member === ticket.member)
    this.queue = place < 0 ? [...this.queue, ticket] : this.queue.with(place, ticket)
  }

  /** Removes the member's ticket, unless another has taken its place. */
  private release(member: NodeId, id: number): void {
    if (this.ticketOf(member)?.id === id) this.queue = this.queue.filter((ticket) => ticket.member !== member)
  }
}
