import { expect, test } from 'vitest'
import type { Failure } from '../../src/core/index.ts'
import { messageIn } from '../fixtures/member/frames.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// Goal: a follower keeps serving writes after the link has dropped refusals. Until its refusal arrives or the term
// ends, a forwarded command counts against the follower's limit of two undecided commands. So two lost refusals could
// block all its later writes. Method: a leader with a full disk refuses forwarded commands, and the first refusal of
// each is dropped. There are only two members, so the leader cannot hand over.
//
// The simulated cluster replicates a list of numbers. `put(member, number, timeout?)` appends one, and returns its
// position or the failure. `puts(from, to)` appends a range of them at the leader. `onFrame` sees each message between
// members, and drops it by returning false.

test('a leader refuses a resent command again', () => {
  const cluster = new TallyCluster({ nodes: ['a', 'b'] })
  cluster.startAll()
  cluster.puts(1, 3)
  const leader = cluster.leader() ?? 'a'
  const [follower = 'b'] = cluster.followers()

  // Write until the leader's disk is full.
  const { disk } = cluster.node(leader)
  disk.faults.capacity = 0
  let value = 3
  let failure: number | Failure | undefined
  while (!(failure instanceof Error)) failure = cluster.put(leader, ++value, 3_000)
  expect(failure).toMatchObject({ name: 'Rejected', detail: { code: 'no-space' } })

  // Drop the first refusal of each command.
  const dropped = new Set<number>()
  cluster.onFrame = (_from, _to, frame) => {
    const message = messageIn(frame)
    if (message.type !== 'refused' || dropped.has(message.sequence)) return true
    dropped.add(message.sequence)
    return false
  }

  // Four writes exceed the limit of two. Each gets a response only because the follower resends its command, and the
  // leader then repeats the refusal.
  const answers: (number | Failure | undefined)[] = []
  for (let i = 0; i < 4; i++) answers.push(cluster.put(follower, ++value, 10_000))

  expect(dropped.size).toBe(4)
  for (const answer of answers) expect(answer).toMatchObject({ name: 'Rejected', detail: { code: 'no-space' } })

  // Once there is space again, the follower serves writes under the same leader.
  disk.faults.capacity = Infinity
  cluster.run(5_000)
  expect(cluster.leader()).toBe(leader)
  expect(cluster.put(follower, ++value, 5_000)).toBeTypeOf('number')
})
