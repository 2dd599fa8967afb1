import { expect, test } from 'vitest'
import { crc32, openFrame, type Failure } from '../../src/core/index.ts'
import { readPeerMessage } from '../../src/member/index.ts'
import { raftCodec } from '../../src/protocols/raft/index.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// The members of a `TallyCluster` replicate a list of numbers. `put(member, number, timeout?)` appends one, and returns
// its position or the failure. `puts(from, to)` appends a range of them, by default at the leader.

// Goal: a follower keeps serving writes after the link has dropped refusals. Until its refusal arrives or the term
// ends, a command counts against its origin's limit of undecided commands. Method: a leader with a full disk refuses
// forwarded commands, and the first refusal of each is dropped. There are only two members, so the leader cannot hand
// over.
test('a leader refuses a resent command again', () => {
  const cluster = new TallyCluster({ nodes: ['a', 'b'] })
  cluster.startAll()
  cluster.puts(1, 3)
  const leader = cluster.leader() ?? 'a'
  const [origin = 'b'] = cluster.followers()

  // Write until the leader's disk is full.
  const { disk } = cluster.node(leader)
  disk.faults.capacity = 0
  let value = 3
  let failure: number | Failure | undefined
  while (typeof failure !== 'object') failure = cluster.put(leader, ++value, 3_000)
  expect(failure).toMatchObject({ name: 'Rejected', detail: { code: 'no-space' } })

  // Drop the first refusal of each command. `onFrame` returns false to drop a frame.
  const dropped = new Set<number>()
  cluster.onFrame = (_from, _to, frame) => {
    const message = readPeerMessage(openFrame(frame, crc32), raftCodec)
    if (message.type !== 'refused' || dropped.has(message.sequence)) return true
    dropped.add(message.sequence)
    return false
  }

  // Four writes exceed the limit of undecided commands. Each is answered only because its refusal is repeated.
  const answers: (number | Failure | undefined)[] = []
  for (let i = 0; i < 4; i++) answers.push(cluster.put(origin, ++value, 10_000))

  expect(dropped.size).toBe(4)
  for (const answer of answers) expect(answer).toMatchObject({ name: 'Rejected', detail: { code: 'no-space' } })

  // Once there is space again, the follower serves writes under the same leader.
  disk.faults.capacity = Infinity
  cluster.run(5_000)
  expect(cluster.leader()).toBe(leader)
  expect(typeof cluster.put(origin, ++value, 5_000)).toBe('number')
})
