import { expect, test } from 'vitest'
import { crc32, openFrame } from '../../../src/core/index.ts'
import { readPeerMessage } from '../../../src/member/index.ts'
import { raftCodec } from '../../../src/protocols/raft/index.ts'
import { TallyCluster } from '../../fixtures/member/tally-cluster.ts'
import { tallyOperation } from '../../../src/testing/tally-machine.ts'

// The members of a `TallyCluster` replicate a list of numbers. `put(member, number, timeout?)` appends one, and returns
// its position or the failure. `puts(from, to)` appends a range of them, by default at the leader.

const kindOf = (frame: Uint8Array): string => readPeerMessage(openFrame(frame, crc32), raftCodec).type

// Goal: "not applied" and "applied once" hold however often the link duplicates a forwarded command (openraft#2095).
// Method: a follower, the origin, forwards commands to the leader. After all are applied, deliver each one again, in
// both orders. By then the origin has told the leader that it need not remember the oldest command any more.
test.each(['oldest first', 'newest first'])('a command that is forwarded twice is applied once: %s', (order) => {
  const cluster = new TallyCluster()
  cluster.startAll()
  const leader = cluster.leader() ?? 'a'
  const [origin = 'b'] = cluster.followers()

  const forwards: Uint8Array[] = []
  cluster.onFrame = (_from, _to, frame) => {
    if (kindOf(frame) === 'forward') forwards.push(frame.slice())
    return true
  }
  cluster.puts(1, 4, () => origin)
  expect(forwards.length).toBeGreaterThanOrEqual(4)
  expect(cluster.leader()).toBe(leader)

  for (const frame of order === 'oldest first' ? forwards : forwards.toReversed()) {
    cluster.runningMember(leader).arrived(origin, frame)
    cluster.run(50)
  }
  cluster.puts(5, 5, () => origin)

  expect(cluster.runUntilAgreed()).toBe(true)
  expect(cluster.machines.get(leader)?.operations).toEqual([1, 2, 3, 4, 5])
})

// Goal: if the leader refuses a forwarded command and the refusal is lost, it is resent. Otherwise the command would
// stay in flight forever, and nothing more would be forwarded in that term. Method: the leader's disk is full, and its
// first refusals are dropped.
test('a lost refusal is resent, and the origin continues', () => {
  const cluster = new TallyCluster()
  cluster.startAll()
  const leader = cluster.leader() ?? 'a'
  const [origin = 'b', third = 'c'] = cluster.followers()

  // `onFrame` returns false to drop a frame.
  const refusalsToDrop = 4
  let refusalsSent = 0
  cluster.onFrame = (_from, to, frame) => {
    if (to !== origin || kindOf(frame) !== 'refused') return true

    refusalsSent++
    return refusalsSent > refusalsToDrop
  }
  const { term } = cluster.runningMember(leader).status
  // Mark the leader's disk as full. The third member reports a full disk too, so the leader does not hand over to it.
  for (const id of [leader, third]) cluster.runningMember(id).disk.space.hasSpaceHere = false
  cluster.runningMember(third).disk.reportFullDisk()

  const values = [1, 2, 3]
  const answers = values.map((value) => cluster.put(origin, value))
  const codes = answers.map((answer) => (typeof answer === 'object' ? answer.detail.code : answer))
  expect(codes).toEqual(['no-space', 'no-space', 'no-space'])
  expect(refusalsSent).toBeGreaterThan(refusalsToDrop)

  // With free space again, the origin's next commands are applied in the same term.

  for (const id of [leader, third]) cluster.runningMember(id).disk.space.hasSpaceHere = true
  cluster.puts(4, 5, () => origin)
  expect(cluster.runningMember(leader).status.term).toBe(term)
  expect(cluster.machines.get(leader)?.operations).toEqual([4, 5])
})

// Goal: a slow leader is not flooded with retransmissions, which would slow it further. Method: drop everything that a
// follower forwards: first a command, and then a membership change between its retransmissions.
test('a forwarded request is resent only after the retry interval', () => {
  const cluster = new TallyCluster()
  cluster.startAll()
  const [origin = 'b', removed = 'c'] = cluster.followers()
  cluster.run(2_000)

  const sent: string[] = []
  cluster.onFrame = (from, _to, frame) => {
    const kind = kindOf(frame)
    if (from !== origin || (kind !== 'forward' && kind !== 'change')) return true
    sent.push(kind)
    return false
  }

  // In retry intervals: the command is sent at 0, 1 and 2, and the change at 0.5 and 1.5. The test ends at 2.4.
  const member = cluster.runningMember(origin)
  const { retry } = member.options
  member.submit(tallyOperation(1), { applied: () => undefined, failed: () => undefined, readable: () => undefined })
  cluster.run(retry / 2)
  member.change([{ type: 'remove', id: removed }], () => undefined)
  cluster.run(1.9 * retry)

  expect(sent).toEqual(['forward', 'change', 'forward', 'change', 'forward'])
})
