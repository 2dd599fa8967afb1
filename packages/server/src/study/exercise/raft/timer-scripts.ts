import type { NodeId } from 'synod/internal/core'
import type { Scripted } from '../exercise.ts'
import type { Message, State } from './contract.ts'
import { campaign, commit, elect, type RaftScript } from './moves.ts'

// The scripts that check which messages restart the election timer in a student's Raft. A mistake here only delays
// elections, so random runs rarely find it. The scripts watch whether a node starts an election. They cannot watch for
// calls of setTimer, because a correct solution may instead compare a deadline with the clock on each tick.
//
// The nodes are named a to c, and nothing happens to them unless the script asks for it:
// - `campaign(script, 'a')` lets node a time out. Its vote requests are sent, but not yet delivered.
// - `elect(script, 'a', 'b')` runs until node a has won an election, while it can reach only node b.
// - `commit(script, 'x', 'a', 'b')` runs until the leader a and node b have applied the command "x".
// - `script.run` and `script.runFor` let time pass at the nodes in `clocks`, until `until` returns true.

const timerHint =
  'A follower restarts its election timer when it grants a vote, and on every AppendEntries from the current leader, even if the logs do not match. Refusing a vote or an outdated leader is not a reason to restart it (Figure 2, Followers).'

const intervalMs = 50
/** Together, this many intervals last several times as long as the longest election timeout. */
const intervals = 40

/**
 * Lets time pass at one node, and calls `deliverMessage` before each short interval. Returns whether the node starts an
 * election. If the message restarts the node's election timer, that timer never fires, and the result is false.
 */
function startsElectionDespite(script: RaftScript, id: NodeId, deliverMessage: () => void): boolean {
  for (let i = 0; i < intervals; i++) {
    deliverMessage()
    const hasTimedOut = script.runFor(intervalMs, { clocks: [id], until: () => script.state(id).role === 'candidate' })
    if (hasTimedOut) return true
  }
  return false
}

/** Delivers the latest request of a type, as a duplicate if it has already arrived. */
function deliverLatest(script: RaftScript, from: NodeId, type: 'RequestVote' | 'AppendEntries', to: NodeId): void {
  script.deliverLate(script.sent(from, type, to).slice(-1))
}

/** Runs until the leader has sent a heartbeat to the node `to`, without delivering it. */
function awaitHeartbeat(script: RaftScript, leader: NodeId, to: NodeId): void {
  script.run({
    clocks: [leader],
    until: () => script.sent(leader, 'AppendEntries', to).length > 0,
    otherwise: `${leader} sent no AppendEntries to ${to}.`,
    hint: 'A leader sends heartbeats to all other nodes (§5.2).',
  })
}

/** These scripts need only elections, so they belong to the exercise's first stage. */
export const timerScripts: readonly Scripted<State, Message>[] = [
  {
    name: 'granted-vote',
    title: 'Granting a vote restarts the election timer',
    nodes: 3,
    play(script) {
      script.note(`Every ${intervalMs} ms on b’s clock, a asks for b’s vote in a new term. The replies are lost.`)
      const askForVote = (): void => {
        campaign(script, 'a')
        deliverLatest(script, 'a', 'RequestVote', 'b')
      }

      if (startsElectionDespite(script, 'b', askForVote))
        script.fail(`b started an election within ${intervalMs} ms of a request that deserved its vote.`, timerHint)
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
      if (!startsElectionDespite(script, 'b', () => deliverLatest(script, 'c', 'RequestVote', 'b')))
        script.fail('b did not start an election, although it heard only from a candidate that it refused.', timerHint)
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
      if (!startsElectionDespite(script, 'c', () => deliverLatest(script, 'a', 'AppendEntries', 'c')))
        script.fail(
          'c did not start an election, although it heard only from the leader of an earlier term.',
          timerHint,
        )
    },
  },
]

/**
 * This script needs a log, so it belongs to the second stage. Node c lacks the entry "x", and therefore rejects each
 * AppendEntries from its leader. It must restart its timer all the same.
 */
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
    if (startsElectionDespite(script, 'c', () => deliverLatest(script, 'b', 'AppendEntries', 'c')))
      script.fail(`c started an election within ${intervalMs} ms of hearing from its leader b.`, timerHint)
  },
}
