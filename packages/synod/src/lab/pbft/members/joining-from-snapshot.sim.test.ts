import { expect, test } from 'vitest'
import type { TallyCluster } from '../../../../test/fixtures/member/tally-cluster.ts'
import { addVoter, giveConsent, isVoter, pbftStateOf } from '../../../../test/fixtures/pbft/pbft-members.ts'
import { clusterWithDDown } from '../../../../test/fixtures/pbft/snapshot-cluster.ts'

// Goal: a joining member gets a snapshot from its peers, and becomes a voter only if it can verify their signatures.
//
// `clusterWithDDown` has the members a to d, of which d is down. They have decided three puts, and keep no log before a
// snapshot. `run(ms, condition)` lets time pass, and returns whether the condition came true.

/** a, b and c consent to adding e as a voter, and e is started. */
function addAndStartE(cluster: TallyCluster): void {
  giveConsent(cluster, ['a', 'b', 'c'], addVoter('e'))
  cluster.run(200)
  cluster.add('e')
  cluster.start('e')
}

test('a joining member becomes a voter in an idle cluster, which decides nothing after the snapshot', () => {
  const cluster = clusterWithDDown()

  addAndStartE(cluster)
  // a's snapshot covers everything that is decided, so no later entry can help e.
  const { snapshot, decided } = cluster.runningMember('a').status
  expect(snapshot?.index).toBe(decided)

  expect(cluster.run(3000, () => isVoter(cluster, 'e'))).toBe(true)
})

test("a joining member that cannot verify its peers' signatures stays a learner", () => {
  const cluster = clusterWithDDown()
  addAndStartE(cluster)
  // e takes every signature for invalid.
  Object.assign(cluster.runningMember('e').core.effects, { verify: () => false })

  cluster.run(1000)
  // e has got the snapshot, but the primary still lists it as a learner.
  expect(cluster.runningMember('e').applied).toBeGreaterThan(0)
  expect(pbftStateOf(cluster, 'a').membership.learners).toEqual(['e'])
})

test('the primary also offers its snapshot to a joining member', () => {
  const cluster = clusterWithDDown()
  // Until e has applied something, it receives only from a, the primary. Returning false drops a frame.
  cluster.onFrame = (from, to) => to !== 'e' || from === 'a' || cluster.runningMember('e').applied > 0

  addAndStartE(cluster)
  expect(cluster.run(3000, () => isVoter(cluster, 'e'))).toBe(true)
})
