import type { NodeId } from '../../../core/index.ts'

/**
 * Follows how the news of one read spreads through a simulated cluster. `ReadChecks` uses it to decide whether a member
 * can have heard from a quorum since the read arrived.
 *
 * A member is a "witness" once a chain of messages leads to it from the read's arrival, whatever those messages say.
 * Another member "knows" that witness once a further chain leads from the witness to it. For example, a read arrives at
 * a, a sends a message to b, and b replies. Now both are witnesses, and each knows both. No protocol can know more than
 * this, because members learn only from messages.
 *
 * Times are the numbers of the simulator's events.
 */
export class ReadWitnesses {
  /** `known.get(x).get(y)` is the time at which x learned of the witness y. `get(x).get(x)` is when x became one. */
  private readonly known = new Map<NodeId, Map<NodeId, number>>()
  /** For each member that knows the read to be confirmed, the time at which it first did. */
  private readonly confirmed = new Map<NodeId, number>()

  constructor(member: NodeId, arrival: number) {
    this.known.set(member, new Map([[member, arrival]]))
  }

  /** Whether this member is a witness. */
  hasHeard(id: NodeId): boolean {
    return this.known.has(id)
  }

  /** Returns the witnesses that this member knows. */
  knownTo(id: NodeId): NodeId[] {
    return [...(this.known.get(id)?.keys() ?? [])]
  }

  /** Records that a member knows the read to be confirmed, because it has heard from a quorum or been told so. */
  confirm(id: NodeId, now: number): void {
    if (!this.confirmed.has(id)) this.confirmed.set(id, now)
  }

  knowsConfirmation(id: NodeId): boolean {
    return this.confirmed.has(id)
  }

  /** Records the delivery of a message. It carries what its sender knew at the time `sent`, and nothing newer. */
  delivered(from: NodeId, to: NodeId, sent: number, now: number): void {
    // If the sender was no witness yet when it sent the message, the message carries nothing about the read.
    const knownToSender = this.known.get(from)
    const senderHeardAt = knownToSender?.get(from) ?? Infinity
    if (knownToSender === undefined || senderHeardAt > sent) return

    // The receiver becomes a witness, unless it is one already, and learns of the witnesses that the sender knew.
    const knownToReceiver = this.known.get(to) ?? new Map([[to, now]])
    this.known.set(to, knownToReceiver)
    for (const [witness, since] of knownToSender) {
      if (since <= sent && !knownToReceiver.has(witness)) knownToReceiver.set(witness, now)
    }

    // A confirmation spreads in the same way.
    const senderConfirmedAt = this.confirmed.get(from) ?? Infinity
    if (senderConfirmedAt <= sent) this.confirm(to, now)
  }
}
