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
  /** For each witness, the witnesses that it knows (including itself), each with the time at which it learned of it. */
  private readonly known = new Map<NodeId, Map<NodeId, number>>()
  /** For each member that has confirmed the read or has heard of a confirmation, the time at which it first did. */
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

  confirm(id: NodeId, now: number): void {
    if (!this.confirmed.has(id)) this.confirmed.set(id, now)
  }

  isConfirmedAt(id: NodeId): boolean {
    return this.confirmed.has(id)
  }

  /** Records the delivery of a message. It carries what its sender knew at the time `sent`, and nothing newer. */
  delivered(from: NodeId, to: NodeId, sent: number, now: number): void {
    const knownToSender = this.known.get(from)
    const senderHeardAt = knownToSender?.get(from) ?? Infinity
    if (knownToSender === undefined || senderHeardAt > sent) return

    const knownToReceiver = this.known.get(to) ?? new Map([[to, now]])
    this.known.set(to, knownToReceiver)
    for (const [witness, since] of knownToSender) {
      if (since <= sent && !knownToReceiver.has(witness)) knownToReceiver.set(witness, now)
    }

    const senderConfirmedAt = this.confirmed.get(from) ?? Infinity
    if (senderConfirmedAt <= sent) this.confirm(to, now)
  }
}
