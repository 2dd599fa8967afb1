import { expect, test } from 'vitest'
import { simpleMembership } from '../../core/index.ts'
import { DecidedMembership, quorumOfAll } from '../log-engine/store/decided-membership.ts'
import { ObservedMultiPaxos } from './observed-multi-paxos.ts'

// The simulator's liveness check picks a core: a minimal set of members that must make progress after the faults. It
// must have a quorum of every set of voters that may still be needed. `ObservedMultiPaxos.known` reports the
// memberships in one member's state, `pendingVoterSets` derives those sets, and `quorumOfAll` picks the core.
test('the core includes the old voters if no member remembers that the new ones were chosen', () => {
  const oldVoters = simpleMembership(['a', 'b'])
  const newVoters = simpleMembership(['b'])

  // `DecidedMembership` is the simulator's own memory, which survives restarts. It sees that some member knows the
  // removal of a to be chosen in slot 1.
  const decided = new DecidedMembership()
  decided.learnFrom({ memberships: [{ index: 1, membership: newVoters }], commitIndex: 1 })

  // That member restarts. Its log still has slot 1 as accepted, but it no longer knows of any decided slot. The old
  // voters must therefore choose the removal again.
  const log = [{ value: { membership: newVoters } }]
  const state = { activeMembership: { index: 0, membership: oldVoters }, decided: 0, compacted: 0, log }

  // The getter `known` reads nothing but `this.state`, so it can run on a stand-in. `Reflect.get` calls a getter with
  // its third argument as `this`.
  const restartedMember = { state }
  const known = Reflect.get(ObservedMultiPaxos.prototype, 'known', restartedMember)

  const neededVoterSets = decided.pendingVoterSets([known])
  const candidatesByPreference = ['b', 'a']
  const core = quorumOfAll(candidatesByPreference, neededVoterSets)

  // b alone would be a quorum of the new voters, but a is needed too.
  expect(core).toEqual(['a', 'b'])
})
