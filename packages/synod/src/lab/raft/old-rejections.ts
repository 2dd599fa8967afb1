import type { NodeId } from '../../core/index.ts'
import { Raft, type Message } from '../../protocols/raft/index.ts'

/**
 * A Raft whose followers reject outdated requests as earlier releases did. The model checker uses it if its option
 * `oldRejections` is set, to show that today's leaders are safe in a cluster with such followers.
 *
 * A leader numbers its rounds of requests, and a response names the round that it answers. Suppose that a delayed
 * request from round 7 of term 1 reaches a follower in term 2. This follower's rejection then has term 2, but still
 * names round 7. If the same member leads term 2, it must not take that for a response to its new round 7.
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
