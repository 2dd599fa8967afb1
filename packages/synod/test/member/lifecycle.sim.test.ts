import { expect, test } from 'vitest'
import { MemberState } from '../../src/member/base/states.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// A member's lifecycle and the stage of its apply loop change only along the transitions that `MemberState` lists.

test('a member that learns of its removal while it joins never starts its engine', () => {
  // A new member is `joining` until the other initial members have accepted it. They never start here.
  const cluster = new TallyCluster()
  cluster.start('a')
  cluster.run(300)
  const member = cluster.runningMember('a')

  // A peer refuses the member as removed. `join` would then normally start the engine, and make the member `running`.
  member.refused('b', { code: 'removed', message: 'it was removed' })
  member.join()
  expect(member.state.lifecycle.type).toBe('cancelled')

  cluster.run(100)
  expect(cluster.node('a').halted?.code).toBe('removed')
})

test('a transition that is not listed fails an assertion', () => {
  const state = new MemberState()

  expect(() => state.enter({ type: 'running' })).toThrow('a member never goes from opening to running')
  expect(() => state.enterStage({ type: 'yielding' })).toThrow('only while the engine runs')
  expect(() => state.enterStage({ type: 'blocked', on: 'memory', since: 0 })).toThrow('from idle to blocked')
})
