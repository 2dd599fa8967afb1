import { expect, test } from 'vitest'
import { simpleMembership } from '../../core/index.ts'
import { DecidedMembership, quorumOfAll } from '../log-engine/store/decided-membership.ts'
import { ObservedMultiPaxos } from './observed-multi-paxos.ts'

test('the core includes the old voters if no member remembers that the new ones were chosen', () => {
  const [both, one] = [simpleMembership(['a', 'b']), simpleMembership(['b'])]
  const decided = new DecidedMembership()
  decided.look({ memberships: [{ index: 1, membership: one }], commitIndex: 1 })
  const log = [{ value: { membership: one } }]
  const state = { activeMembership: { index: 0, membership: both }, decided: 0, compacted: 0, log }
  const known = Reflect.get(ObservedMultiPaxos.prototype, 'known', { state })
  expect(quorumOfAll(['b', 'a'], decided.pendingVoterSets([known]))).toEqual(['a', 'b'])
})
