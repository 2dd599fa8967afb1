import type { NodeId } from '../../core/index.ts'
import type { Message, PbftState, Request } from '../../protocols/pbft/index.ts'
import { requestOf } from '../../protocols/pbft/requests.ts'

/**
 * Tracks, for one PBFT backup, which requests the other replicas are known to have. The simulator's `BlameCheck` needs
 * that, because a backup may blame the primary only for delaying a request that the primary was given.
 *
 * A request counts as "given" to a replica if the backup has sent it there, or has seen that replica order it as the
 * primary.
 *
 * The member that makes a request is its `origin`, and numbers its requests in order, in their field `sequence`. So it
 * is enough to keep the highest number for each replica and origin.
 */
export class GivenRequests {
  private readonly highest = new Map<string, number>()

  noteSent(to: NodeId, message: Message): void {
    if (message.type === 'bundle') for (const bundled of message.messages) this.noteSent(to, bundled)
    if (message.type === 'request') this.add(to, message)
  }

  /** The primary evidently has every request that it has ordered in this view. */
  noteOrdered(state: PbftState, primary: NodeId): void {
    for (const { proposed, accepted } of Object.values(state.slots)) {
      // A slot is a position in the log. Either of these fields holds the primary's proposal for the position.
      const prePrepare = proposed ?? accepted
      if (prePrepare?.view !== state.view) continue

      const request = requestOf(state, prePrepare.sequence, prePrepare.digest)
      if (request !== undefined) this.add(primary, request)
    }
  }

  has(replica: NodeId, { origin, sequence }: { origin: NodeId; sequence: number }): boolean {
    return sequence <= (this.highest.get(keyOf(replica, origin)) ?? 0)
  }

  private add(replica: NodeId, { command }: Request): void {
    const key = keyOf(replica, command.origin)
    this.highest.set(key, Math.max(this.highest.get(key) ?? 0, command.sequence))
  }
}

function keyOf(replica: NodeId, origin: NodeId): string {
  return `${replica} ${origin}`
}
