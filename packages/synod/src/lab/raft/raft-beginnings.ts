import {
  asked,
  crashes,
  exchange,
  fires,
  links,
  loseAll,
  loseAllBut,
  losesNewest,
  noElections,
  silent,
  starts,
  timeouts,
  type Beginning,
  type Words,
} from '../log-engine/model/beginning.ts'
import { campaigns, commits, elected, gets, synced } from './raft-script-steps.ts'

// Scripted runs after which a search of Raft can start (`synod explore raft --begin N`). They let the model checker
// reach states that are too far from the initial one. The servers are a to e. To "decide" an entry is to commit it, and
// "a decides it with b" means that a and b form the majority.
//
// The model checker describes each event in a line of text. A step of a script is a list of substrings (`Words`) that
// selects the event whose text has them all:
//
//   fires('a')                a's election timer fires. A second argument names another timer.
//   gets('b', 'vote', 'a')    b receives a vote from a. Further arguments are parts of the message's JSON text.
//   asked('a', 'propose 1')   A client makes a request of a.
//   elected('a', 1, 'b')      a wins term 1 with the vote of b.
//   campaigns('a', 'b')       a gets the pre-vote of b, and starts an election. Its vote requests stay in flight.
//   commits('a', 'b')         a commits its newest entry with b.
//   synced('a')               a's disk completes a sync.
//   exchange('a', 'b')        These servers exchange messages until none has an effect.
//   loseAll                   All messages in flight are lost. `loseAllBut(type, from, to)` spares some.
//   losesNewest('b', 2)       b restarts without its two newest records.
//   { each: words }           Every event that matches happens, apart from those that match a list in `except`.
//
// A server also sends messages to itself, such as its own vote, and the acknowledgement (`appended`) of its own entry.
//
// With `checkQuorum`, a follower that has heard from a leader ignores candidates until its `lease` timer fires.
//
// `excluded` lists the events that the search then leaves out, to stay small:
//
//   timeouts('heartbeat')     This timer fires, on any server.
//   links('a', 'b', 'c')      A message is delivered between a and b, or between a and c.
//   silent('a')               Anything happens at a.
//   noElections               An election, lease or heartbeat timer fires, on any server.

const oneEntryDecided = [...elected('a', 1, 'b'), ...commits('a', 'b')]

/** c times out twice. Its campaign in term 1 gets no votes, and it wins term 2 with the vote of b. */
const cInTerm2 = [fires('c'), ...elected('c', 2, 'b')]

/**
 * a leads term 1 and c leads term 2, but neither replicates its entry. a then learns of term 2, is elected for term 3,
 * and finds that b lacks a's entry from term 1. The terms of the entries in the logs are then:
 *
 *   a: 1, 3      b: none      c: 2
 */
const aInTerm3 = [
  ...elected('a', 1, 'b'),
  ...cInTerm2,
  gets('a', 'requestVote', 'c', '"term":2,'),
  ...elected('a', 3, 'b'),
  gets('b', 'appendEntries', 'a', '"term":3,'),
  gets('a', 'appended', 'b'),
]

/** a leads term 1, and all servers have decided its first entry. */
const aLeads = [fires('a'), exchange('a', 'b', 'c', 'd', 'e'), loseAll]

/** After `aLeads`, a decides a command with b. b has the entry, but is never told that it is decided. */
const decidedWithB = [...aLeads, asked('a', 'propose 1'), ...commits('a', 'b'), loseAll]

/**
 * The leader of term 1 has sent a heartbeat of round 2, which is still on its way to c, and has restarted. A leader
 * numbers its rounds of messages: round 1 follows its election, and each heartbeat timeout begins another.
 */
const aRestarted = [
  ...aLeads,
  fires('a', 'heartbeat'),
  loseAllBut('appendEntries', 'a', 'c'),
  crashes('a'),
  starts('a'),
]

/**
 * d requests votes in term 2, and has the vote of b. Its request to c is still in flight. The two newest records of b
 * are now the new term and the vote, so `losesNewest('b', 2)` makes it forget both.
 */
const dHasVoteOfB = [...campaigns('d', 'b', 'c'), gets('b', 'requestVote', 'd'), gets('d', 'vote', 'b')]

/** a commits the removal of d. b, c and d have that entry too, but do not know that it is committed. */
const dRemoved = [
  asked('a', 'remove d'),
  gets('b', 'appendEntries', 'a'),
  gets('c', 'appendEntries', 'a'),
  gets('d', 'appendEntries', 'a'),
  gets('a', 'appended', 'a'),
  gets('a', 'appended', 'b'),
  gets('a', 'appended', 'c'),
]

/**
 * Everything that d would do as a leader. Searches exclude these events, because d's election is already enough to show
 * whether a leader can lack a committed entry.
 */
const dActsAsLeader = [
  ['d is asked'],
  fires('d', 'heartbeat'),
  gets('d', 'appended', 'd'),
  [' receives ', '"type":"appendEntries"', 'from d'],
]

/** The deliveries of a leader's heartbeats to these followers. */
function heartbeats(leader: string, ...followers: string[]): Words[] {
  return followers.map((id) => gets(id, 'appendEntries', leader, '"entries":[]'))
}

/** The `begin` bound selects one of these, counting from 1. */
export const beginnings: readonly Beginning[] = [
  // --begin 1
  { what: 'a leads term 1, and has decided its first entry with b', events: oneEntryDecided },
  // --begin 2
  {
    what: 'a leads term 1, and has sent its entries to no server; c, in term 2, has decided its first one with b',
    events: [...elected('a', 1, 'b'), asked('a', 'propose 1'), ...cInTerm2, ...commits('c', 'b')],
  },
  // --begin 3
  {
    what: 'c led term 2 without replicating its entry; a has an entry from term 1, and leads term 3 with the vote of b, which lacks that entry',
    events: aInTerm3,
  },
  // --begin 4
  {
    what: "a leads term 1, and has decided its first entry with b; b leads term 2 with c's vote",
    events: [...oneEntryDecided, ...elected('b', 2, 'c')],
  },
  // --begin 5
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
  // --begin 6
  {
    what: "of five servers, a led term 1 and replicated two entries to b; c overwrote them on a in term 2; a leads term 3, and b's response is still in flight",
    events: [
      ...elected('a', 1, 'b', 'c'),
      asked('a', 'propose 1'),
      // b receives the first entry, and acknowledges it. Its response to the second entry stays in flight.
      gets('b', 'appendEntries', 'a'),
      gets('a', 'appended', 'b'),
      gets('b', 'appendEntries', 'a'),
      ...elected('c', 2, 'd', 'e'),
      gets('a', 'appendEntries', 'c'),
      ...elected('a', 3, 'd', 'e'),
    ],
  },
  // --begin 7
  {
    what: 'c leads term 1, has decided its first entry with b, and has taken a command and a membership change that no other server knows; b, in term 2, has decided its entry with a, and taken a snapshot',
    events: [
      ...elected('c', 1, 'b'),
      ...commits('c', 'b'),
      asked('c', 'propose 1'),
      asked('c', 'remove a'),
      gets('a', 'appendEntries', 'c', '"prevLogIndex":0,'),
      ...elected('b', 2, 'a'),
      ...commits('b', 'a'),
      asked('b', 'take snapshot 1'),
    ],
  },
  // --begin 8
  {
    what: 'a leads term 1, has decided its first entry with b and taken a snapshot; it offers the snapshot to c, which receives the entry first',
    events: [
      ...oneEntryDecided,
      asked('a', 'take snapshot 1'),
      fires('a', 'heartbeat'),
      fires('a', 'heartbeat'),
      // The latest heartbeat overtakes the entry. c rejects it, so a offers the snapshot.
      gets('c', 'appendEntries', 'a', '"round":3,'),
      gets('a', 'appended', 'c'),
      // Only now does c receive the entry, which a sent when it was elected.
      gets('c', 'appendEntries', 'a', '"round":1,'),
      gets('a', 'appended', 'c'),
    ],
  },
  // --begin 9
  {
    what: 'a leads term 1, all have decided its first entry, and no message is in flight',
    events: aLeads,
  },
  // --begin 10
  {
    what: 'deposed leader: a leads term 1, and b may replace it',
    events: aLeads,
    excluded: [fires('c'), timeouts('heartbeat')],
  },
  // --begin 11
  {
    what: 'new leader: a has decided a command with b, which does not know that, and has failed',
    events: decidedWithB,
    excluded: [...silent('a'), timeouts('heartbeat')],
  },
  // --begin 12
  {
    what: 'restarted leader: a campaigns for term 2 with a heartbeat of term 1 still in flight, and c may replace it',
    events: [...aRestarted, fires('b', 'lease'), ...campaigns('a', 'c')],
    excluded: [fires('a'), fires('b'), timeouts('heartbeat'), ...links('a', 'b')],
  },
  // --begin 13
  {
    what: 'transfer: a leads term 1, and only a transfer starts an election',
    events: aLeads,
    excluded: noElections,
  },
  // --begin 14
  {
    what: 'lost entry: a has decided a command with b, and c, which lacks it, may campaign',
    events: decidedWithB,
    excluded: [fires('a', 'election'), fires('b')],
  },
  // --begin 15
  {
    what: 'lost vote: a leads term 1, and the vote of b for term 2 is on its way to c',
    events: [...aLeads, ...campaigns('c', 'b'), gets('b', 'requestVote', 'c'), loseAllBut('vote', 'b', 'c')],
    excluded: [
      timeouts('election'),
      timeouts('lease'),
      fires('a', 'heartbeat'),
      ['c is asked'],
      ['a is asked', 'send read'],
      gets('c', 'appendEntries', 'a'),
      ...heartbeats('c', 'a'),
    ],
  },
  // --begin 16
  {
    what: 'damaged leader: a has decided a command with b, and any server may campaign when a restarts',
    events: decidedWithB,
    excluded: [fires('a', 'heartbeat'), fires('c', 'heartbeat'), ...heartbeats('b', 'c')],
  },
  // --begin 17
  {
    what: 'removed candidate: of four servers, d is removed, which only a knows to be committed; b has forgotten its vote for d',
    events: [...aLeads, ...dRemoved, ...dHasVoteOfB, losesNewest('b', 2)],
    excluded: [
      timeouts('election'),
      fires('b', 'lease'),
      ...links('a', 'd'),
      ...dActsAsLeader,
      ...heartbeats('a', 'c'),
    ],
  },
  // --begin 18
  {
    what: 'silent candidate: of five servers, d can reach only c, and b only a; b has forgotten its vote for d',
    events: [...aLeads, ...dHasVoteOfB, losesNewest('b', 2)],
    excluded: [
      timeouts('election'),
      fires('b', 'lease'),
      fires('e', 'lease'),
      ...links('d', 'a', 'b', 'e'),
      ...links('b', 'c', 'e'),
      ...dActsAsLeader,
      ...heartbeats('a', 'c', 'e'),
    ],
  },
  // --begin 19
  {
    what: 'learner: of four servers, d is a learner; a leads term 1 and reaches only d, and b may replace it',
    events: [...aLeads, asked('a', 'demote d'), exchange('a', 'b', 'c', 'd'), loseAll],
    excluded: [fires('c'), fires('d'), timeouts('heartbeat'), ...links('a', 'b', 'c')],
  },
  // --begin 20
  {
    what: 'Figure 8: a leads term 3 and sends b its entry from term 1; c, which has an entry from term 2, may campaign',
    // All messages from before term 3 are lost.
    events: [...aInTerm3, { each: [' is lost'], except: [['"term":3,']] }],
    excluded: [fires('a'), fires('b'), timeouts('heartbeat')],
  },
]
