import { expect, test } from 'vitest'
import { simpleMembership } from '../../core/index.ts'
import { DecidedMembership, quorumOfAll } from '../log-engine/store/decided-membership.ts'
import { ObservedMultiPaxos } from './observed-multi-paxos.ts'

// The simulator's liveness check picks a core: a minimal set of members that must make progress after the faults. It
// must have a quorum of every membership that `ObservedMultiPaxos.known` reports as possibly still needed.
test('the core includes the old voters if no member remembers that the new ones were chosen', () => {
  // Some member once knew that the removal of a was chosen in slot 1.
  const oldVoters = simpleMembership(['a', 'b'])
  const newVoters = simpleMembership(['b'])
  const decided = new DecidedMembership()
  decided.look({ memberships: [{ index: 1, membership: newVoters }], commitIndex: 1 })

  // After a restart, it has only accepted that slot. The getter `known` reads nothing but the state, so it is called on
  // a stand-in.
  const log = [{ value: { membership: newVoters } }]
  const state = { activeMembership: { index: 0, membership: oldVoters }, decided: 0, compacted: 0, log }
  const known = Reflect.get(ObservedMultiPaxos.prototype, 'known', { state })

  // b alone would be a quorum of the new voters, but a is needed too.
  expect(quorumOfAll(['b', 'a'], decided.pendingVoterSets([known]))).toEqual(['a', 'b'])
})
