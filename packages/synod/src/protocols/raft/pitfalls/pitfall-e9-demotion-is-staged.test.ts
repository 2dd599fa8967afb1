import { expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'

// Goal: a voter that becomes a learner in a joint change counts as an outgoing voter until the phase is over (etcd's
// learners_next). Method: promote d and demote b in one change, which can only be committed with b's acknowledgement.
test('a voter that is demoted in a joint phase counts until the phase ends', () => {
  const world = new World({ members: ['a', 'b', 'c'] })
  world.elect('a')
  world.add('d')
  world.start('d')
  world.change('a', { type: 'addLearner', id: 'd', contact: '' })
  world.run(300)

  expect(world.change('a', { type: 'promote', id: 'd' }, { type: 'demote', id: 'b' })).toEqual({ index: 3 })
  expect(world.raft('a').status.membership).toMatchObject({
    voters: ['a', 'c', 'd'],
    outgoing: ['a', 'b', 'c'],
    learners: [],
    learnersNext: ['b'],
  })

  // Without c, the old voters' majority is a and b, and the new voters' majority is a and d.
  world.partition(['a', 'b', 'd'], ['c'])
  world.deliver()
  expect(world.raft('a').status.committedMembership).toMatchObject({
    voters: ['a', 'c', 'd'],
    outgoing: [],
    learners: ['b'],
    learnersNext: [],
  })

  // After the joint phase, b no longer counts.
  world.partition(['a', 'b'], ['c', 'd'])
  const { decided } = world.raft('a').status
  world.propose('a', 1)
  world.run(500)
  expect(world.raft('a').status.decided).toBe(decided)
})
