import type { NodeId } from 'synod/internal/core'
import type { Scripted } from '../exercise.ts'
import type { Message, State } from './contract.ts'
import { campaign, commit, elect, type RaftScript } from './moves.ts'

// The scripts of the Raft exercise that check which messages restart the election timer. A mistake here only delays
// elections, so random runs rarely fail.
// The scripts watch for elections instead of calls of setTimer, because a solution may compare deadlines on each tick.
// The nodes are named a to c. `campaign(script, 'a')` lets a time out, and `elect(script, 'a', 'b')` lets it win with
// b's vote.

const hint =
  'A follower restarts its election timer when it grants a vote, and on every AppendEntries from the current leader, even if the logs do not match. Refusing a vote or an outdated leader is not a reason to restart it (Figure 2, Followers).'

// `timesOut` waits for this many intervals. Together they last several times as long as the longest election timeout.
const intervalMs = 50
const intervals = 40

/** Lets time pass at one node, and calls `disturb` at short intervals. Returns whether the node starts an election. */
function timesOut(script: RaftScript, id: NodeId, disturb: () => void): boolean {
  for (let i = 0; i < intervals; i++) {
    disturb()
    const hasTimedOut = script.runFor(intervalMs, { clocks: [id], until: () => script.state(id).role === 'candidate' })
    if (hasTimedOut) return true
  }
  return false
}

/** Delivers the latest request of a type, as a duplicate if it has already arrived. */
function repeat(script: RaftScript, from: NodeId, type: 'RequestVote' | 'AppendEntries', to: NodeId): void {
  script.deliverLate(script.sent(from, type, to).slice(-1))
}

function awaitHeartbeat(script: RaftScript, leader: NodeId, to: NodeId): void {
  script.run({
    clocks: [leader],
    until: () => script.sent(leader, 'AppendEntries', to).length > 0,
    otherwise: `${leader} sent no AppendEntries to ${to}.`,
    hint: 'A leader sends heartbeats to all other nodes (§5.2).',
  })
}

export const timerScripts: readonly Scripted<State, Message>[] = [
  {
    name: 'granted-vote',
    title: 'Granting a vote restarts the election timer',
    nodes: 3,
    play(script) {
      script.note(`Every ${intervalMs} ms on b’s clock, a asks for b’s vote in a new term. The replies are lost.`)
      const ask = (): void => {
        campaign(script, 'a')
        repeat(script, 'a', 'RequestVote', 'b')
      }

      if (timesOut(script, 'b', ask))
        script.fail(`b started an election within ${intervalMs} ms of a request that deserved its vote.`, hint)
    },
  },
  {
    name: 'refused-vote',
    title: 'Refusing a vote does not restart the timer',
    nodes: 3,
    play(script) {
      script.note('a and c stand in the same term. b votes for a, which is then cut off.')
      campaign(script, 'c')
      elect(script, 'a', 'b')

      script.note(`A duplicate of c’s request reaches b every ${intervalMs} ms.`)
      if (!timesOut(script, 'b', () => repeat(script, 'c', 'RequestVote', 'b')))
        script.fail('b did not start an election, although it heard only from a candidate that it refused.', hint)
    },
  },
  {
    name: 'old-heartbeats',
    title: 'An outdated leader does not restart the timer',
    nodes: 3,
    play(script) {
      script.note('a is elected. Then c elects b in a later term, and b is cut off.')
      elect(script, 'a', 'b', 'c')
      awaitHeartbeat(script, 'a', 'c')
      elect(script, 'b', 'c')

      script.note(`a’s heartbeat reaches c every ${intervalMs} ms. The replies are lost.`)
      if (!timesOut(script, 'c', () => repeat(script, 'a', 'AppendEntries', 'c')))
        script.fail('c did not start an election, although it heard only from the leader of an earlier term.', hint)
    },
  },
]

export const slowRepair: Scripted<State, Message> = {
  name: 'slow-repair',
  title: 'A follower that lacks entries does not time out',
  nodes: 3,
  play(script) {
    script.note('a is elected, and commits "x" without c. Then b is elected.')
    elect(script, 'a', 'b')
    commit(script, 'x', 'a', 'b')
    elect(script, 'b', 'c')
    awaitHeartbeat(script, 'b', 'c')

    script.note(`b’s AppendEntries reaches c every ${intervalMs} ms. The replies are lost.`)
    if (timesOut(script, 'c', () => repeat(script, 'b', 'AppendEntries', 'c')))
      script.fail(`c started an election within ${intervalMs} ms of hearing from its leader b.`, hint)
  },
}
