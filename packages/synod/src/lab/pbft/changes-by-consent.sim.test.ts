import { expect, test } from 'vitest'
import { numbersFromTo } from '../../../test/fixtures/member/tally-cluster.ts'
import {
  addVoter,
  giveConsent,
  isVoter,
  pbftStateOf,
  startPbftCluster,
} from '../../../test/fixtures/pbft/pbft-members.ts'

// Goal: members join, catch up, leave and are replaced, each by the consent of a quorum.
// Method: complete members a to d on virtual machines. Their state machine is a list of numbers. `put(id, n)` appends
// one at a member and returns its position, `putsAt(id, from, to)` appends a range, and `read(id)` returns the list.
// `run(ms, condition)` lets time pass, and returns whether the condition came true.

test('a member joins, catches up, votes, and replaces another one', () => {
  const cluster = startPbftCluster()
  cluster.putsAt('b', 1, 20)

  // With the consent of a quorum, e is joining, but does not vote yet. `replicas` lists the voters.
  giveConsent(cluster, ['a', 'b', 'c'], addVoter('e'))
  expect(cluster.run(1000, () => pbftStateOf(cluster, 'a').membership.joining.includes('e'))).toBe(true)
  expect(pbftStateOf(cluster, 'a').replicas).toEqual(['a', 'b', 'c', 'd'])

  // Once started, e catches up and becomes a voter.
  cluster.add('e')
  cluster.start('e')
  expect(cluster.run(10_000, () => isVoter(cluster, 'e'))).toBe(true)
  expect(cluster.read('e')).toEqual(numbersFromTo(1, 20))
  expect(cluster.put('e', 21)).toBe(21)

  // b is removed, and halts.
  giveConsent(cluster, ['a', 'c', 'd', 'e'], { type: 'remove', id: 'b' })
  expect(cluster.run(10_000, () => cluster.node('b').halted !== undefined)).toBe(true)
  expect(cluster.node('b').halted?.code).toBe('removed')

  // With a down as well, c, d and e are all needed for a quorum.
  cluster.kill('a')
  expect(cluster.put('e', 22)).toBe(22)
  expect(cluster.read('d')).toEqual(numbersFromTo(1, 22))
})
