import type { NodeId } from '../../core/index.ts'
import { Raft, type Message } from '../../protocols/raft/index.ts'

// A variant of Raft for the model checker's bound `oldRejections`.

/**
 * Behaves like earlier releases, with which today's leaders must be safe. A leader numbers its rounds of requests, and
 * a response names the round that it answers. When this follower rejects a request of an earlier term, it names that
 * old request's round. The leader of the current term must not take that for a response to its own round of that
 * number.
 */
export class RaftWithOldRejections extends Raft {
  override receive(message: Message, from: NodeId): void {
    const { currentTerm: term } = this.state
    const isFromLeader = message.type === 'appendEntries' || message.type === 'installSnapshot'
    if (!isFromLeader || message.term >= term || this.status.repairing) {
      super.receive(message, from)
      return
    }

    // A rejection at index 0 is Raft's way of telling an outdated leader the current term. Today's followers send the
    // same message, but with round 0.
    const rejection = { prevLogIndex: 0, conflictTerm: undefined, conflictIndex: 1 }
    this.env.send(from, { type: 'appended', term, matchIndex: 0, rejection, round: message.round })
  }
}
