import { expect, test } from 'vitest'
import { crc32, openFrame } from '../../../src/core/index.ts'
import { readPeerMessage } from '../../../src/member/index.ts'
import { raftCodec } from '../../../src/protocols/raft/index.ts'
import { TallyCluster } from '../../fixtures/member/tally-cluster.ts'

// The members of a `TallyCluster` replicate a list of numbers. `puts(from, to)` appends a range of them, by default at
// the leader. `run(ms, until?)` advances the simulated time, and returns whether `until` became true.

// Goal: no member sends a vote or an acknowledgement before the record that backs it is on disk (Figure 2 of the Raft
// paper, "before responding to RPCs"). Method: a follower with slow syncs receives entries, and then loses its leader.
test('no acknowledgement or vote is sent while its sync is in progress', () => {
  const cluster = new TallyCluster()
  cluster.startAll()
  cluster.puts(1, 5)
  cluster.run(200)
  const leader = cluster.leader() ?? 'a'
  const [slow = 'b'] = cluster.followers()
  const { lastIndex, term } = cluster.runningMember(slow).status

  // Record the slow follower's messages that promise something durable.
  const promises: string[] = []
  cluster.onFrame = (from, _to, frame) => {
    if (from !== slow) return true
    const peerMessage = readPeerMessage(openFrame(frame, crc32), raftCodec)
    if (peerMessage.type !== 'protocol') return true
    const { message } = peerMessage
    if (message.type === 'appended' && message.matchIndex > lastIndex) promises.push('appended')
    if (message.type === 'vote' && message.granted && !message.preVote) promises.push('vote')
    if (message.type === 'requestVote' && !message.preVote) promises.push('requestVote')
    return true
  }

  // The acknowledgement waits for the entry's sync. That takes 1,500 ms, so it is still in progress after 1,000.
  cluster.node(slow).disk.faults.syncTime = 1_500
  cluster.puts(6, 6, () => leader)
  cluster.run(1_000)
  expect(cluster.runningMember(slow).status.lastIndex).toBe(lastIndex + 1)
  expect(promises).toEqual([])
  expect(cluster.run(2_000, () => promises.includes('appended'))).toBe(true)

  // In the next election, the vote waits for the sync of the new term.
  cluster.kill(leader)
  expect(cluster.run(2_000, () => cluster.runningMember(slow).status.term > term)).toBe(true)
  promises.length = 0
  cluster.run(1_000)
  expect(promises).toEqual([])

  // With a fast disk again, the follower does take part in the election.
  delete cluster.node(slow).disk.faults.syncTime
  expect(cluster.run(10_000, () => cluster.leader() !== undefined)).toBe(true)
  expect(promises.some((promise) => promise !== 'appended')).toBe(true)
})
