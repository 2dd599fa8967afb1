import type { Scripted } from '../exercise.ts'
import { among } from '../script.ts'
import { commonLength, type Message, type State } from './contract.ts'
import { campaign, commit, depose, elect, replicate, replicateUpTo, votesAmong, type RaftScript } from './moves.ts'

// The scripts for stages 2 and 3 of the Raft exercise. Each script leads a student's nodes, named a to e, into a
// situation that invites one particular mistake. A script itself asserts only that the nodes make progress. The mistake
// is caught by the rules of its stage, which are checked after every step of every node.
//
// Nothing happens in the cluster unless the script asks for it. In the following moves, the first node can reach only
// the other nodes that are named. So a node is "cut off" simply by leaving it out.
// - `elect(script, 'a', 'b')` runs until node a has won an election.
// - `replicate(script, 'a', 'b')` runs until the leader a knows that node b has its whole log.
// - `replicateUpTo(script, 2, 'a', 'b')` does the same for only the first two entries.
// - `commit(script, 'x', 'a', 'b')` proposes the command "x" at the leader a, and runs until both have applied it.
// - `depose(script, 'a', 'b')` runs until the old leader a has learned of a later term.
//
// `campaign` only lets a node time out and send its vote requests. `script.propose` only hands commands to a node.
// `script.runFor` lets some milliseconds pass at the nodes in `clocks`, and delivers the messages that match `network`.
// `script.deliverLate` delivers messages that were sent earlier, late or as duplicates.

type Scripts = readonly Scripted<State, Message>[]

/**
 * Leaves a with the longest log, and b as the leader of a later term. Node a then has the commands x p q r s t, and b
 * and c have x y.
 */
function makeLogsDiverge(script: RaftScript): void {
  script.note('a is elected, and commits "x" on all nodes.')
  elect(script, 'a', 'b', 'c')
  commit(script, 'x', 'a', 'b', 'c')

  script.note('a is cut off, and appends five commands that reach nobody.')
  script.propose('a', 'p', 'q', 'r', 's', 't')

  script.note('b is elected, and commits "y" with c.')
  elect(script, 'b', 'c')
  commit(script, 'y', 'b', 'c')
}

/** Stage 2: log replication. */
export const replicationScripts: Scripts = [
  {
    name: 'first-commands',
    title: 'Every node applies the leader’s commands',
    nodes: 3,
    play(script) {
      script.note('a is elected. Clients send "w" to the follower b, and "x", "y" and "z" to a.')
      elect(script, 'a', 'b', 'c')
      script.propose('b', 'w')
      commit(script, 'x', 'a', 'b', 'c')
      script.propose('a', 'y')
      commit(script, 'z', 'a', 'b', 'c')
    },
  },
  {
    name: 'minority',
    title: 'A command waits for a majority',
    nodes: 4,
    play(script) {
      script.note('a is elected. Its command "x" reaches only b, whose replies arrive twice.')
      elect(script, 'a', 'b', 'c')
      script.propose('a', 'x')
      replicate(script, 'a', 'b')
      script.deliverLate(script.sent('b', 'AppendEntriesReply', 'a'))
      script.runFor(100, { clocks: ['a'], network: among('a', 'b') })

      script.note('a can reach c again, and gets the command "y".')
      commit(script, 'y', 'a', 'b', 'c')
    },
  },
  {
    name: 'repair',
    title: 'A leader replaces conflicting entries',
    nodes: 3,
    play(script) {
      makeLogsDiverge(script)

      script.note('c is elected, can reach a again, and gets the command "z".')
      elect(script, 'c', 'b')
      commit(script, 'z', 'c', 'a', 'b')
    },
  },
  {
    name: 'shorter-log',
    title: 'A candidate that lacks an entry gets no vote',
    nodes: 3,
    play(script) {
      script.note('a is elected. It commits "x" on all nodes, and "y" without c.')
      elect(script, 'a', 'b', 'c')
      commit(script, 'x', 'a', 'b', 'c')
      commit(script, 'y', 'a', 'b')

      script.note('c times out, and asks b for its vote.')
      campaign(script, 'c')
      script.deliver(votesAmong('b', 'c'))

      script.note('b times out, asks c for its vote, and gets the command "z".')
      elect(script, 'b', 'c')
      commit(script, 'z', 'b', 'c')
    },
  },
  {
    name: 'longer-log',
    title: 'A later term beats a longer log',
    nodes: 3,
    play(script) {
      makeLogsDiverge(script)

      script.note('a can reach c again. It steps down, times out, and asks c for its vote.')
      depose(script, 'a', 'c')
      campaign(script, 'a')
      script.deliver(votesAmong('a', 'c'))

      script.note('c times out, and asks a for its vote.')
      elect(script, 'c', 'a')
    },
  },
  {
    name: 'late-request',
    title: 'A late AppendEntries deletes nothing',
    nodes: 3,
    play(script) {
      script.note('a is elected. It commits "x" on all nodes, and replicates "y" to b.')
      elect(script, 'a', 'b', 'c')
      commit(script, 'x', 'a', 'b', 'c')
      const earlierRequests = script.sent('a', 'AppendEntries', 'b').filter(({ message }) => message.entries.length > 0)
      script.propose('a', 'y')
      replicate(script, 'a', 'b')

      script.note('Duplicates of a’s earlier requests reach b.')
      script.deliverLate(earlierRequests.toReversed())

      script.note('c times out, and asks b for its vote.')
      campaign(script, 'c')
      script.deliver(votesAmong('b', 'c'))
    },
  },
  {
    name: 'unchecked-entries',
    title: 'A follower commits only entries that match',
    nodes: 3,
    play(script) {
      makeLogsDiverge(script)

      script.note('b reaches a again. Its requests are cut short, and end before the first entry that differs.')
      const lastMatchingIndex = commonLength(script.state('a').log, script.state('b').log)
      replicateUpTo(script, lastMatchingIndex, 'b', 'a')
    },
  },
  {
    name: 'two-digits',
    title: 'Indexes are compared as numbers',
    nodes: 3,
    play(script) {
      script.note('a is elected, and appends twelve commands.')
      elect(script, 'a', 'b', 'c')
      script.propose('a', ...'opqrstuvwxyz'.split(''))

      script.note('Only the first two entries reach b. (Without a comparison function, sort puts 12 before 2.)')
      replicateUpTo(script, 2, 'a', 'b')
      // A leader may update its commitIndex on a timer, so give it the time to make the mistake.
      script.runFor(100, { clocks: ['a'] })

      script.note('b is elected by c.')
      elect(script, 'b', 'c')
    },
  },
  {
    name: 'late-reply',
    title: 'A late reply does not cover newer entries',
    nodes: 3,
    play(script) {
      script.note('a is elected, and commits "x". Its next command, "y", reaches nobody.')
      elect(script, 'a', 'b', 'c')
      commit(script, 'x', 'a', 'b', 'c')
      script.propose('a', 'y')

      script.note('Duplicates of b’s earlier replies reach a.')
      script.deliverLate(script.sent('b', 'AppendEntriesReply', 'a'))

      script.note('c is elected by b.')
      elect(script, 'c', 'b')
    },
  },
  {
    name: 'old-term-reply',
    title: 'A reply from an earlier term does not count',
    nodes: 5,
    play(script) {
      script.note('a is elected, and replicates three commands to b only.')
      elect(script, 'a', 'b', 'c')
      script.propose('a', 'p', 'q', 'r')
      replicate(script, 'a', 'b')

      script.note('c is elected. Its command "x" replaces those entries in a’s log, but not in b’s.')
      elect(script, 'c', 'd', 'e')
      commit(script, 'x', 'c', 'a', 'd', 'e')

      script.note('a is elected again, and replicates "y" to d only.')
      elect(script, 'a', 'd', 'e')
      script.propose('a', 'y')
      replicate(script, 'a', 'd')

      // The commands in the logs are now as follows. If a counts b's old replies, it believes that b has "y" too, and
      // commits it with three of five. But e can still be elected without it.
      //
      //   a, d   x y
      //   b      p q r
      //   c, e   x
      script.note('Duplicates of b’s replies from a’s first term arrive.')
      script.deliverLate(script.sent('b', 'AppendEntriesReply', 'a'))

      script.note('e is elected by b and c.')
      elect(script, 'e', 'b', 'c')
    },
  },
]

/** Stage 3: nodes restart, and keep only what they have persisted. */
export const persistenceScripts: Scripts = [
  {
    name: 'restart-voter',
    title: 'A term and a vote survive a restart',
    nodes: 3,
    play(script) {
      script.note('a is elected with b’s vote.')
      elect(script, 'a', 'b')

      script.note('b restarts. Then c asks for its vote in the same term.')
      script.restart('b')
      campaign(script, 'c')
      script.deliver(votesAmong('b', 'c'))
    },
  },
  {
    name: 'restart-all',
    title: 'Committed entries survive a power failure',
    nodes: 3,
    play(script) {
      script.note('a is elected, and commits "x" with b.')
      elect(script, 'a', 'b', 'c')
      commit(script, 'x', 'a', 'b')

      script.note('All nodes restart. b is elected, and gets the command "y".')
      script.restart('a', 'b', 'c')
      elect(script, 'b', 'c')
      commit(script, 'y', 'b', 'a', 'c')
    },
  },
  {
    name: 'restart-repaired',
    title: 'Deleted entries do not come back',
    nodes: 3,
    play(script) {
      makeLogsDiverge(script)

      script.note('b repairs a’s log.')
      replicate(script, 'b', 'a')

      script.note('a restarts, is elected, and gets the command "z".')
      script.restart('a')
      elect(script, 'a', 'c')
      commit(script, 'z', 'a', 'b', 'c')
    },
  },
]
