import type { NodeId } from '../../core/index.ts'
import type { Message } from '../../protocols/multi-paxos/index.ts'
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
  receives,
  silent,
  starts,
  timeouts,
  type Beginning,
  type Step,
  type Words,
} from '../log-engine/model/beginning.ts'

// Scripted runs after which a search of Multi-Paxos can start (`synod explore multi-paxos --begin N`). They let the
// model checker reach states that are too far from the initial one. The servers are a to e.
//
// The model checker describes each event in a line of text. A step of a script is a list of substrings (`Words`) that
// selects the event whose text has them all:
//
//   fires('a')                  a's election timer fires. A second argument names another timer.
//   gets('b', 'accept', 'a')    b receives an accept from a. A server also sends messages to itself.
//   asked('a', 'propose 1')     A client makes a request of a.
//   exchange('a', 'b')          These servers exchange messages until none has an effect.
//   losesNewest('b', 1)         b restarts without its newest record.
//   loseAll                     All messages in flight are lost.
//   loseAllBut(type, 'a', 'c')  The same, except for those of this type from a to c.
//   { each: words }             Every event that matches happens.
//
// `excluded` lists the events that the search then leaves out, to stay small:
//
//   timeouts('learn')           This timer fires, on any server.
//   links('a', 'b', 'c')        A message is delivered between a and b, or between a and c.
//   silent('a')                 Anything happens at a.
//   noElections                 An election, lease or heartbeat timer fires, on any server.
//   ['c is asked']              A client makes a request of c.

/** `receives`, restricted to the message types of Multi-Paxos. */
const gets: (node: NodeId, type: Message['type'], from: NodeId, ...more: Words) => Words = receives

/**
 * The candidate starts a ballot. Before it may do so, it asks the voters for their support in a "canvass", which is
 * like Raft's Pre-Vote. Afterwards, its prepare messages to the other servers are in flight.
 */
function campaigns(candidate: NodeId, ...voters: readonly NodeId[]): Step[] {
  // An event's text includes its message as JSON.
  const allSupportArrives: Step = { each: [`${candidate} receives `, '"type":"support"'] }
  const otherCanvassesAreLost: Step = { each: [' is lost', '"type":"canvass"'] }

  return [
    // The voters stop waiting for their old leader.
    ...voters.map((voter) => fires(voter, 'lease')),
    fires(candidate),
    ...voters.map((voter) => gets(voter, 'canvass', candidate)),
    allSupportArrives,
    gets(candidate, 'promise', candidate),
    otherCanvassesAreLost,
  ]
}

/** a leads ballot 1, and all servers have decided its first slot. */
const aLeads = [fires('a'), exchange('a', 'b', 'c', 'd', 'e'), loseAll]

/** After `aLeads`, a decides a command with b, which does not learn that. */
const decidedWithB = [
  ...aLeads,
  asked('a', 'propose 1'),
  gets('a', 'accepted', 'a'),
  gets('b', 'accept', 'a'),
  gets('a', 'accepted', 'b'),
  loseAll,
]

/** a has led ballot 1, and has restarted. Its second heartbeat, an accept without values, is still on its way to c. */
const aRestarted = [...aLeads, fires('a', 'heartbeat'), loseAllBut('accept', 'a', 'c'), crashes('a'), starts('a')]

/** d prepares ballot 2, and has the promise of b. Its request to c is still in flight. */
const dHasPromiseOfB = [...campaigns('d', 'b', 'c'), gets('b', 'prepare', 'd'), gets('d', 'promise', 'b')]

/**
 * b is under repair, and asks a for a report after a heartbeat. a then decides a new value with these voters, and
 * announces that. Afterwards, b's demand for a later round is in flight.
 */
function bDemandsOfA(...voters: readonly NodeId[]): Step[] {
  return [
    fires('a', 'heartbeat'),
    gets('b', 'accept', 'a', '"round":2'),
    gets('a', 'askPromise', 'b'),
    gets('b', 'tellPromise', 'a'),
    gets('a', 'learn', 'b'),
    gets('b', 'chosen', 'a'),
    exchange('a', ...voters),
    fires('a', 'heartbeat'),
    gets('b', 'accept', 'a', '"round":3'),
    exchange('a', ...voters),
    // The new value itself, which b would ignore.
    { each: [' is lost', '"type":"accept"'] },
  ]
}

/**
 * The deliveries of a leader's first heartbeat, which only announces the leader and its decisions. A heartbeat is an
 * accept without proposals, and its `round` counts the leader's heartbeats. The later ones, which confirm reads, do not
 * match.
 */
const announcements: Words = [' receives ', '"proposals":[],"round":1,']

/**
 * `--begin N` selects one of these, counting from 1. The model's other bounds must turn `canvass` on, and allow at
 * least one round of heartbeats.
 *
 * `fires` and `timeouts` name these timers: `election` starts a canvass, `heartbeat` makes a leader send heartbeats,
 * `lease` ends a follower's trust in a silent leader, and `learn` allows a server to ask for missed slots again.
 */
export const beginnings: readonly Beginning[] = [
  // --begin 1
  { what: 'a leads ballot 1, all have decided its first slot, and no message is in flight', events: aLeads },
  // --begin 2
  {
    what: 'deposed leader: a leads ballot 1, and b may replace it',
    events: aLeads,
    excluded: [fires('c'), timeouts('heartbeat'), timeouts('learn'), announcements],
  },
  // --begin 3
  {
    what: 'new leader: a has decided a command with b, which does not know that, and has failed',
    events: decidedWithB,
    excluded: [...silent('a'), timeouts('heartbeat')],
  },
  // --begin 4
  {
    what: 'restarted leader: a prepares ballot 2 with a heartbeat of ballot 1 still in flight, and c may replace it',
    events: [...aRestarted, fires('b', 'lease'), ...campaigns('a', 'c')],
    excluded: [fires('a'), fires('b'), timeouts('heartbeat'), timeouts('learn'), announcements, ...links('a', 'b')],
  },
  // --begin 5
  {
    what: 'transfer: a leads ballot 1, and only a transfer starts an election',
    events: aLeads,
    excluded: [...noElections, timeouts('learn'), announcements],
  },
  // --begin 6
  {
    what: 'lost value: a has decided a command with b, and c, which lacks it, may campaign',
    // A repair begins with a heartbeat, so one is on its way to b.
    events: [...decidedWithB, fires('a', 'heartbeat'), loseAllBut('accept', 'a', 'b')],
    excluded: [
      fires('a'),
      fires('b'),
      fires('c', 'heartbeat'),
      timeouts('learn'),
      announcements,
      // c hears only a's values, and campaigns only with b.
      gets('c', 'accept', 'a', '"proposals":[],'),
      gets('a', 'canvass', 'c'),
      gets('a', 'prepare', 'c'),
      gets('a', 'accept', 'c'),
      gets('a', 'learn', 'c'),
      ['c is asked'],
    ],
  },
  // --begin 7
  {
    what: 'lost promise: a leads ballot 1, and cannot reach c, to which the promise of b for ballot 2 is on its way',
    events: [...aLeads, ...campaigns('c', 'b'), gets('b', 'prepare', 'c'), loseAllBut('promise', 'b', 'c')],
    excluded: [...noElections, timeouts('learn'), ...links('a', 'c'), ['c is asked']],
  },
  // --begin 8
  {
    what: 'damaged leader: a has decided a command with b, and any server may campaign when a restarts',
    events: decidedWithB,
    excluded: [timeouts('heartbeat'), timeouts('learn'), announcements],
  },
  // --begin 9
  {
    what: 'silent candidate: of five servers, d can reach only c; b has forgotten its promise to d, and demands a later ballot',
    events: [...aLeads, ...dHasPromiseOfB, losesNewest('b', 1), ...bDemandsOfA('c', 'e'), fires('c', 'lease')],
    excluded: [
      ...noElections,
      timeouts('learn'),
      ...links('d', 'a', 'b', 'e'),
      ...links('b', 'c', 'e'),
      ['d is asked'],
      gets('c', 'accept', 'd'),
      ['c receives ', ...announcements],
      ['e receives ', ...announcements],
    ],
  },
]
