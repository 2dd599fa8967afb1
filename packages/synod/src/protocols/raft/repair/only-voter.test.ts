import { expect, test } from 'vitest'
import { mayAcknowledge, report } from '../../../../test/fixtures/raft/peer-reports.ts'
import { makeLastRecordUnreadable } from '../../../../test/fixtures/raft/prepared-disk.ts'
import { World } from '../../../../test/fixtures/raft/world.ts'

// A cluster's only voter commits without its peers, and may even add voters of which they never hear. If it then loses
// its records, their reports do not show how much is gone.

test('a former voter does not report to the member that it has left alone', () => {
  const world = new World({ members: ['a', 'b'] })
  world.elect('b')
  world.change('b', { type: 'remove', id: 'a' })
  world.run(500)

  world.raft('a').receive({ type: 'askTerm' }, 'b')
  world.deliver()

  expect(world.state('b').memberships.at(-1)?.membership.voters).toEqual(['b'])
  expect(world.sent('tellTerm')).toEqual([])
})

/** b is the only voter. It has added the learner a in entry 2, and has lost the record of a later entry. */
function withDamagedOnlyVoter(): World {
  const world = new World({ members: ['b'] })
  world.startAll()
  world.run(100)
  world.change('b', { type: 'addLearner', id: 'a', contact: '' })
  world.deliver()
  world.propose('b', 1)
  world.deliver()

  world.crash('b')
  makeLastRecordUnreadable(world, 'b')
  world.start('b')
  return world
}

test('the only voter does not rely on a learner that has received nothing', () => {
  const world = withDamagedOnlyVoter()

  world.raft('b').receive(report('', { lastIndex: 0 }), 'a')

  expect(world.state('b').repair).toMatchObject({ told: ['a'], awaiting: [] })
  expect(mayAcknowledge(world)).toBe(false)
})

test('the only voter relies on a peer that has since become a voter', () => {
  const world = withDamagedOnlyVoter()
  const promoted = { index: 3, members: ['a', 'b'] }

  world.raft('b').receive(report('', { lastIndex: 3, memberships: [promoted] }), 'a')

  expect(mayAcknowledge(world)).toBe(true)
})
