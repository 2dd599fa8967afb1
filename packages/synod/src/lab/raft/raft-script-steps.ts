import type { NodeId } from '../../core/index.ts'
import type { Message } from '../../protocols/raft/index.ts'
import { fires, receives, type Step, type Words } from '../log-engine/model/beginning.ts'

// The steps from which the scripted runs of Raft's model checker are built. The model checker describes each event in a
// line of text, and a step is a list of substrings (`Words`) that selects the event whose text has them all.
//
// `fires('a')` is a's election timeout, unless a second argument names another timer. `{ each: words }` stands for all
// events that match. A server also sends messages to itself, such as its own vote, and the acknowledgement (`appended`)
// of its own entry.

/** `receives`, restricted to Raft's message types. */
export const gets: (node: NodeId, type: Message['type'], from: NodeId, ...more: Words) => Words = receives

/** The node's disk completes a sync. This is a separate event only in a model with delayed syncs. */
export function synced(node: NodeId): Words {
  return [`${node}: what was written is durable`]
}

/** The events of an election. The voters must be in an earlier term, and their logs must not be ahead. */
export function elected(leader: NodeId, term: number, ...voters: readonly NodeId[]): Words[] {
  const inTerm = `"term":${term},`
  return [
    fires(leader),
    gets(leader, 'vote', leader, inTerm),
    ...voters.map((voter) => gets(voter, 'requestVote', leader, inTerm)),
    ...voters.map((voter) => gets(leader, 'vote', voter, inTerm)),
  ]
}

/** The events that commit the leader's newest entry, with one follower whose log matches up to that entry. */
export function commits(leader: NodeId, follower: NodeId): Words[] {
  return [gets(leader, 'appended', leader), gets(follower, 'appendEntries', leader), gets(leader, 'appended', follower)]
}

/**
 * The start of an election with Pre-Vote. A server refuses pre-votes while it trusts its leader, so each voter's
 * `lease` timer fires first. The voters then grant their pre-votes, and the candidate starts the real election and
 * votes for itself. Its requests for the real votes stay in flight.
 */
export function campaigns(candidate: NodeId, ...voters: readonly NodeId[]): Step[] {
  return [
    ...voters.map((voter) => fires(voter, 'lease')),
    fires(candidate),
    ...voters.map((voter) => gets(voter, 'requestVote', candidate)),
    // Deliver the pre-votes, and then the candidate's real vote for itself. Both have the type `vote`.
    { each: [`${candidate} receives `, '"type":"vote"'] },
    // Lose the Pre-Vote messages that are left, such as the requests to servers that are not among `voters`.
    { each: [' is lost', '"preVote":true'] },
  ]
}
