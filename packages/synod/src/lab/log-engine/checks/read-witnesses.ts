import type { NodeId } from '../../../core/index.ts'

/**
 * Follows how the news of one read spreads. A member is a witness once a chain of messages leads to it from the read's
 * arrival, whatever those messages say. Another member knows that witness once a further chain leads there. No protocol
 * can know more than this, because members learn only from messages.
 *
 * Times are the numbers of the simulator's events.
 */
export class ReadWitnesses {
  /** For each witness, the witnesses that it knows, each with the time since when. */
  private readonly known = new Map<NodeId, Map<NodeId, number>>()
  /** The members that have confirmed the read or have heard of that, each with the time since when. */
  private readonly confirmed = new Map<NodeId, number>()

  constructor(member: NodeId, arrival: number) {
    this.known.set(member, new Map([[member, arrival]]))
  }

  hasHeard(id: NodeId): boolean {
    return this.known.has(id)
  }

  knownTo(id: NodeId): NodeId[] {
    return [...(this.known.get(id)?.keys() ?? [])]
  }

  confirm(id: NodeId, now: number): void {
    if (!this.confirmed.has(id)) this.confirmed.set(id, now)
  }

  isConfirmedAt(id: NodeId): boolean {
    return this.confirmed.has(id)
  }

  /** A message carries what its sender knew when it was sent. */
  delivered(from: NodeId, to: NodeId, sent: number, now: number): void {
    const ofSender = this.known.get(from)
    const senderHeard = ofSender?.get(from) ?? Infinity
    if (ofSender === undefined || senderHeard > sent) return

    const ofReceiver = this.known.get(to) ?? new Map([[to, now]])
    this.known.set(to, ofReceiver)
    for (const [witness, since] of ofSender) {
      if (since <= sent && !ofReceiver.has(witness)) ofReceiver.set(witness, now)
    }

    const senderConfirmed = this.confirmed.get(from) ?? Infinity
    if (senderConfirmed <= sent) this.confirm(to, now)
  }
}
