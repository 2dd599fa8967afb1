import type { Scripted } from '../exercise.ts'
import { among, everything } from '../script.ts'
import type { Message, State } from './contract.ts'
import { campaign, depose, elect, votesAmong } from './moves.ts'

/**
 * The scripts of the Raft exercise's first stage. Each leads the student's nodes into a situation that invites one
 * mistake. Most of them assert nothing, because the monitor checks every step against election-rules.ts.
 *
 * The nodes are named a to e. `campaign(script, 'a')` lets a time out and send its vote requests, and
 * `elect(script, 'a', 'b')` runs until a has won with b's vote. Time passes only at the nodes in `clocks`, and only the
 * messages that match `network` arrive. `deliverLate` delivers earlier messages, late or as duplicates.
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
      const { currentTerm } = script.state('a')
      const candidate = (): string | undefined => script.nodes.find((id) => script.state(id).currentTerm > currentTerm)

      const phase = { clocks: script.nodes, network: everything, until: () => candidate() !== undefined }
      const hasCampaigned = script.runFor(3000, phase)
      if (hasCampaigned) {
        script.fail(
          `${candidate()} started an election, although a was leader and no message was lost.`,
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
      elect(script, 'e', 'b', 'd')
    },
  },
]
