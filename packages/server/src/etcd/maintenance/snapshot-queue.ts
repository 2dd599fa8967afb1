/** The limit on concurrent snapshots. While one is being read, compactions free no memory. */
const openMax = 4

interface QueuedSnapshot {
  /** Called when it is this call's turn. */
  openDatabase(): void
}

/** A member's Snapshot calls in order of arrival. The first `openMax` are being served, and the others wait. */
export class SnapshotQueue {
  private readonly calls: QueuedSnapshot[] = []

  join(call: QueuedSnapshot): void {
    this.calls.push(call)
    if (this.calls.length <= openMax) call.openDatabase()
  }

  /** Does nothing if the call is not in the queue. */
  leave(call: QueuedSnapshot): void {
    const place = this.calls.indexOf(call)
    if (place < 0) return
    this.calls.splice(place, 1)

    // If this call was being served, the first waiting call has just moved up into the last position that is served.
    const next = place < openMax ? this.calls[openMax - 1] : undefined
    if (next !== undefined) setImmediate(() => next.openDatabase())
  }
}

/** One process may run several members, and each has its own queue. */
const queues = new WeakMap<object, SnapshotQueue>()

export function snapshotQueueOf(member: object): SnapshotQueue {
  const queue = queues.get(member) ?? new SnapshotQueue()
  queues.set(member, queue)
  return queue
}
