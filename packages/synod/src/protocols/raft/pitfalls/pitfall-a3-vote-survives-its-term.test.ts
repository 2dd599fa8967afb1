import { expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'

// Goal: a vote is never erased within its term, not even when a leader steps down (hazelcast#16643). Method: a leader
// resigns, and another member asks for its vote in the same term.
test('a leader that steps down does not vote a second time in its term', () => {
  const world = new World({ members: ['a', 'b', 'c'] })
  world.elect('a')
  const { currentTerm: term } = world.state('a')

  world.raft('a').resign()
  expect(world.state('a')).toMatchObject({ role: 'follower', currentTerm: term, votedFor: 'a', leader: undefined })
  const request = {
    type: 'requestVote',
    term,
    lastLogIndex: 9,
    lastLogTerm: term,
    preVote: false,
    transfer: false,
  } as const
  world.raft('a').receive(request, 'b')
  world.deliver()

  expect(world.sent('vote').at(-1)).toMatchObject({ from: 'a', to: 'b', granted: false })
})
