import { expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'

// Goal: a vote or a vote request is sent only once it is on disk (Figure 2, "before responding to RPCs"). Method: a
// sync takes 50 ms, and the tests look just before and after that. The last test cuts the power and asks for the vote
// again.
const voteRequest = {
  type: 'requestVote',
  term: 1,
  lastLogIndex: 0,
  lastLogTerm: 0,
  preVote: false,
  transfer: false,
} as const

test('a vote is not sent before it is durable', () => {
  const world = new World({ members: ['a', 'b', 'c'], sync: [50, 50] })
  world.startAll()

  world.raft('a').receive(voteRequest, 'b')
  world.run(49)
  expect(world.state('a').votedFor).toBe('b')
  expect(world.sent('vote')).toEqual([])

  world.run(2)
  expect(world.sent('vote')).toMatchObject([{ from: 'a', to: 'b', granted: true }])
})

test('a candidate does not ask for votes before its own is durable', () => {
  const world = new World({ members: ['a', 'b', 'c'], raft: { preVote: false }, sync: [50, 50] })
  world.startAll()

  world.fire('a', 'election')
  world.run(49)
  expect(world.sent('requestVote')).toEqual([])
  expect(world.state('a').votes).toEqual({})

  world.run(2)
  expect(world.sent('requestVote')).toHaveLength(2)
})

test('a vote that was sent survives a power failure', () => {
  const world = new World({ members: ['a', 'b', 'c'] })
  world.startAll()
  world.raft('a').receive(voteRequest, 'b')
  world.deliver()

  world.crash('a')
  world.start('a')
  world.raft('a').receive(voteRequest, 'c')
  world.deliver()

  expect(world.sent('vote')).toMatchObject([
    { to: 'b', granted: true },
    { to: 'c', granted: false },
  ])
})
