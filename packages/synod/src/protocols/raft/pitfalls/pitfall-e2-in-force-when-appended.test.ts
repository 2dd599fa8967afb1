import { describe, expect, test } from 'vitest'
import { simpleMembership } from '../../../core/index.ts'
import { World } from '../../../../test/fixtures/raft/world.ts'

// Goal: a membership takes effect as soon as it is appended, so no member campaigns with an outdated one while a change
// is "not applied yet" (etcd#7625, raft#456). Only one change is in progress at a time. Method: check the members'
// status after each step of a change.
describe('a membership', () => {
  test('takes effect when it is appended, and is undone if its entry is lost', () => {
    const world = new World({ members: ['a', 'b', 'c', 'd'] })
    world.elect('a')
    world.partition(['a', 'b'], ['c', 'd'])

    expect(world.change('a', { type: 'remove', id: 'd' })).toEqual({ index: 2 })
    expect(world.raft('a').status.membership.voters).toEqual(['a', 'b', 'c'])

    world.deliver()
    expect(world.raft('b').status).toMatchObject({ decided: 2, membership: { voters: ['a', 'b', 'c'] } })

    // The next change reaches no quorum. a uses it anyway, until it loses the entry in a power failure.
    world.partition(['a'], ['b', 'c', 'd'])
    expect(world.change('a', { type: 'remove', id: 'c' })).toEqual({ index: 3 })
    expect(world.raft('a').status).toMatchObject({
      membership: simpleMembership(['a', 'b']),
      committedMembership: simpleMembership(['a', 'b', 'c']),
    })

    world.crash('a')
    world.start('a')
    expect(world.raft('a').status.membership.voters).toEqual(['a', 'b', 'c'])

    world.run(5000)
    world.heal()
    world.run(5000)
    expect(world.raft('a').status).toMatchObject({ membership: simpleMembership(['a', 'b', 'c']), leading: false })
  })

  test('is kept over a restart, decided or not', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    world.partition(['a'], ['b', 'c'])
    world.change('a', { type: 'remove', id: 'c' })
    world.deliver()

    world.crash('a')
    world.start('a')
    expect(world.raft('a').status).toMatchObject({
      membership: simpleMembership(['a', 'b']),
      committedMembership: simpleMembership(['a', 'b', 'c']),
    })

    // b becomes the leader, and truncates the change on a, also on its disk.
    world.heal()
    world.fire('c', 'lease')
    world.elect('b')
    expect(world.raft('a').status.membership).toEqual(simpleMembership(['a', 'b', 'c']))

    world.crash('a')
    world.start('a')
    expect(world.raft('a').status.membership).toEqual(simpleMembership(['a', 'b', 'c']))
  })
})

test('a second change waits until the first one is decided', () => {
  const world = new World({ members: ['a', 'b', 'c', 'd', 'e'] })
  world.elect('a')

  expect(world.change('a', { type: 'remove', id: 'e' })).toEqual({ index: 2 })
  expect(world.change('a', { type: 'remove', id: 'd' })).toMatchObject({
    code: 'pending',
    message: 'the membership change at index 2 is not committed yet',
  })

  world.deliver()
  expect(world.change('a', { type: 'remove', id: 'd' })).toEqual({ index: 3 })
})
