import type { Scripted } from '../exercise.ts'
import { among, everything } from '../script.ts'
import type { Message, State } from './contract.ts'
import { campaign, depose, elect, votesAmong } from './moves.ts'

/**
 * The scripts of the Raft exercise's first stage. Each script leads a student's nodes, named a to e, into a situation
 * that invites one particular mistake. Most scripts assert nothing themselves. The mistake is caught by the rules in
 * election-rules.ts, which are checked after every step of every node.
 *
 * Nothing happens in the cluster unless the script asks for it:
 * - `campaign(script, 'a')` lets node a time out. Its vote requests are sent, but not yet delivered.
 * - `elect(script, 'a', 'b')` runs until node a has won an election, while it can reach only node b.
 * - `depose(script, 'a', 'c')` runs until the old leader a has learned of a later term from node c.
 * - `script.run` lets time pass at the nodes in `clocks`, and delivers the messages that match `network`, until `until`
 *   returns true. If that never happens, the script fails, and the student sees `otherwise` and `hint`.
 * - `script.runFor` does the same for at most some milliseconds, and returns whether `until` became true.
 * - `script.deliver` delivers the messages that match a filter, and loses the others.
 * - `script.deliverLate` delivers messages that were sent earlier, late or as duplicates.
 * - `script.note` tells the student what happens next.
 */
export const electionScripts: readonly Scripted<State, Message>[] = [
  {
    name: 'first-election',
    title: 'A node that times out becomes leader',
    nodes: 3,
    play(script) {
      script.note('Time passes at a, which hears from no leader.')
      campaign(script, 'a')

      script.note('a can reach b, but not c.')
      elect(script, 'a', 'b')
    },
  },
  {
    name: 'heartbeats',
    title: 'Heartbeats prevent new elections',
    nodes: 3,
    play(script) {
      script.note('a is elected. Then time passes at all nodes, and no message is lost.')
      elect(script, 'a', 'b', 'c')
      const leaderTerm = script.state('a').currentTerm
      const nodeInLaterTerm = (): string | undefined =>
        script.nodes.find((id) => script.state(id).currentTerm > leaderTerm)

      const hasNewElection = script.runFor(3000, {
        clocks: script.nodes,
        network: everything,
        until: () => nodeInLaterTerm() !== undefined,
      })
      if (hasNewElection) {
        script.fail(
          `${nodeInLaterTerm()} started an election, although a was leader and no message was lost.`,
          'A leader sends AppendEntries several times per election timeout, and does not time out itself. A timer fires only once, so set it again. A follower restarts its election timer whenever it hears from the leader (§5.2).',
        )
      }
    },
  },
  {
    name: 'split-vote',
    title: 'A split vote is resolved',
    nodes: 3,
    play(script) {
      script.note('All three nodes time out at once, and each votes for itself.')
      for (const id of script.nodes) campaign(script, id)

      script.run({
        clocks: script.nodes,
        network: everything,
        until: () => script.nodes.some((id) => script.state(id).role === 'leader'),
        otherwise: 'No leader was elected after the split vote.',
        hint: 'A candidate starts another election when it times out. The timeout must be random, or the vote splits again: give env.setTimer a range (§5.2).',
      })
    },
  },
  {
    name: 'one-vote',
    title: 'A node votes once per term',
    nodes: 3,
    play(script) {
      script.note('a and c stand in the same term. b hears from a first.')
      campaign(script, 'c')
      elect(script, 'a', 'b')
      // Let a's heartbeats reach b, which must not forget its vote because of them.
      script.runFor(100, { clocks: ['a'], network: among('a', 'b') })

      script.note('Now c’s request reaches b.')
      script.deliverLate(script.sent('c', 'RequestVote', 'b'))
      script.deliver(votesAmong('b', 'c'))

      script.note('a’s heartbeats reach c.')
      script.runFor(200, { clocks: ['a'], network: everything })
    },
  },
  {
    name: 'old-leader',
    title: 'An outdated leader steps down',
    nodes: 3,
    play(script) {
      script.note('a is elected and then cut off. b is elected in a later term.')
      elect(script, 'a', 'b', 'c')
      elect(script, 'b', 'c')

      script.note('a can reach c again.')
      depose(script, 'a', 'c')

      script.note('b is cut off, and time passes at a.')
      campaign(script, 'a')
      elect(script, 'a', 'c')
    },
  },
  {
    name: 'half-the-votes',
    title: 'Half of the votes are not a majority',
    nodes: 4,
    play(script) {
      script.note('The network splits in half. a asks b for its vote, and d asks c.')
      campaign(script, 'a')
      script.deliver(votesAmong('a', 'b'))
      campaign(script, 'd')
      script.deliver(votesAmong('c', 'd'))
    },
  },
  {
    name: 'duplicate-vote',
    title: 'A duplicated vote counts once',
    nodes: 5,
    play(script) {
      script.note('a stands for election, and reaches only b.')
      campaign(script, 'a')
      script.deliver(votesAmong('a', 'b'))

      script.note('The network delivers b’s vote a second time.')
      script.deliverLate(script.sent('b', 'RequestVoteReply', 'a'))

      script.note('e stands in the same term, and reaches c and d.')
      // If a has counted b's vote twice, it believes that it has three of five. The term then gets two leaders.
      elect(script, 'e', 'c', 'd')
    },
  },
  {
    name: 'late-vote',
    title: 'A vote from an earlier term does not count',
    nodes: 3,
    play(script) {
      script.note('b votes for a, but its reply is delayed.')
      campaign(script, 'a')
      script.deliver(({ to }) => to === 'b')

      script.note('a times out and stands in the next term. Then b’s old vote arrives.')
      campaign(script, 'a')
      script.deliverLate(script.sent('b', 'RequestVoteReply', 'a'))

      script.note('c stands in that term too, and reaches b.')
      // If a has counted the old vote, this term gets two leaders.
      elect(script, 'c', 'b')
    },
  },
  {
    name: 'new-count',
    title: 'Each election starts a new count',
    nodes: 5,
    play(script) {
      script.note('a gets b’s vote in one term, and c’s vote in the next.')
      for (const voter of ['b', 'c']) {
        campaign(script, 'a')
        script.deliver(votesAmong('a', voter))
      }

      script.note('e stands in that term too, and reaches b and d.')
      // If a has added up the votes of both terms, it believes that it has three of five. This term then gets two
      // leaders.
      elect(script, 'e', 'b', 'd')
    },
  },
]
