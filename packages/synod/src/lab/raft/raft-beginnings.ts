import type { NodeId } from '../../core/index.ts'
import type { Message } from '../../protocols/raft/index.ts'
import { asked, exchange, fires, loseAll, receives, type Beginning, type Words } from '../log-engine/beginning.ts'

const gets: (node: NodeId, type: Message['type'], from: NodeId, ...more: Words) => Words = receives

function synced(node: NodeId): Words {
  return [`${node}: what was written is durable`]
}

/** The events of an election. The voters must be in an earlier term, and their logs must not be ahead. */
function elected(leader: NodeId, term: number, ...voters: readonly NodeId[]): Words[] {
  const inTerm = `"term":${term},`
  return [
    fires(leader),
    gets(leader, 'vote', leader, inTerm),
    ...voters.map((voter) => gets(voter, 'requestVote', leader, inTerm)),
    ...voters.map((voter) => gets(leader, 'vote', voter, inTerm)),
  ]
}

/** The events that commit a term's first entry, with one follower whose log matches the leader's. */
function decided(leader: NodeId, follower: NodeId): Words[] {
  return [gets(leader, 'appended', leader), gets(follower, 'appendEntries', leader), gets(leader, 'appended', follower)]
}

const oneEntryDecided = [...elected('a', 1, 'b'), ...decided('a', 'b')]

/** c loses the election in term 1, and wins in term 2. */
const cInTerm2 = [fires('c'), ...elected('c', 2, 'b')]

/** The `begin` bound selects one of these, counting from 1. */
export const beginnings: readonly Beginning[] = [
  { what: 'a leads term 1, and has decided its first entry with b', events: oneEntryDecided },
  {
    what: 'a leads term 1, and has sent its entries to no server; c, in term 2, has decided its first one with b',
    events: [...elected('a', 1, 'b'), asked('a', 'propose 1'), ...cInTerm2, ...decided('c', 'b')],
  },
  {
    what: 'c led term 2 without replicating its entry; a has an entry from term 1, and leads term 3 with the vote of b, which lacks that entry',
    events: [
      ...elected('a', 1, 'b'),
      ...cInTerm2,
      gets('a', 'requestVote', 'c', '"term":2,'),
      ...elected('a', 3, 'b'),
      gets('b', 'appendEntries', 'a', '"term":3,'),
      gets('a', 'appended', 'b'),
    ],
  },
  {
    what: "a leads term 1, and has decided its first entry with b; b leads term 2 with c's vote",
    events: [...oneEntryDecided, ...elected('b', 2, 'c')],
  },
  {
    what: 'with delayed syncs, c is elected by a, and decides its first entry with b',
    events: [
      fires('c'),
      synced('c'),
      gets('c', 'vote', 'c'),
      gets('a', 'requestVote', 'c'),
      synced('a'),
      gets('c', 'vote', 'a'),
      synced('c'),
      gets('c', 'appended', 'c'),
      gets('b', 'appendEntries', 'c'),
      synced('b'),
      gets('c', 'appended', 'b'),
    ],
  },
  {
    what: "of five servers, a led term 1 and replicated two entries to b; c overwrote them on a in term 2; a leads term 3, and b's response is still in flight",
    events: [
      ...elected('a', 1, 'b', 'c'),
      asked('a', 'propose 1'),
      gets('b', 'appendEntries', 'a'),
      gets('a', 'appended', 'b'),
      gets('b', 'appendEntries', 'a'),
      ...elected('c', 2, 'd', 'e'),
      gets('a', 'appendEntries', 'c'),
      ...elected('a', 3, 'd', 'e'),
    ],
  },
  {
    what: 'c leads term 1, has decided its first entry with b, and has taken a command and a membership change that no other server knows; b, in term 2, has decided its entry with a, and taken a snapshot',
    events: [
      ...elected('c', 1, 'b'),
      ...decided('c', 'b'),
      asked('c', 'propose 1'),
      asked('c', 'remove a'),
      gets('a', 'appendEntries', 'c', '"prevLogIndex":0,'),
      ...elected('b', 2, 'a'),
      ...decided('b', 'a'),
      asked('b', 'take snapshot 1'),
    ],
  },
  {
    what: 'a leads term 1, has decided its first entry with b and taken a snapshot; it offers the snapshot to c, which receives the entry first',
    events: [
      ...oneEntryDecided,
      asked('a', 'take snapshot 1'),
      fires('a', 'heartbeat'),
      fires('a', 'heartbeat'),
      gets('c', 'appendEntries', 'a', '"round":3,'),
      gets('a', 'appended', 'c'),
      gets('c', 'appendEntries', 'a', '"round":1,'),
      gets('a', 'appended', 'c'),
    ],
  },
  {
    what: 'a leads term 1, all have decided its first entry, and no message is in flight',
    events: [fires('a'), exchange('a', 'b', 'c', 'd', 'e'), loseAll],
  },
]
