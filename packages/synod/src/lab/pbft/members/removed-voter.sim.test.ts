import { expect, test } from 'vitest'
import { giveConsent, startPbftCluster } from '../../../../test/fixtures/pbft/pbft-members.ts'

// Goal: a member stops trusting a removed voter, and refuses it only when the removal is durable. Method: a to d
// consent to the removal of e. `act(id, call)` runs a call as one of a member's events.

const five = ['a', 'b', 'c', 'd', 'e']

test("a voter's reports about a member stop counting when the voter is removed", () => {
  const cluster = startPbftCluster({ nodes: five })
  cluster.put('a', 1)
  const member = cluster.runningMember('a')
  /** Tells a that it has been removed, in the name of a peer. Returns whether a believes it. */
  const reportRemoval = (by: string): boolean => {
    cluster.act('a', () => member.refused(by, { code: 'removed', message: '' }))
    return member.isRemoved
  }

  reportRemoval('e')
  giveConsent(cluster, ['a', 'b', 'c', 'd'], { type: 'remove', id: 'e' })
  cluster.run(1000)

  // One voter may lie, so a believes it only from two. The report of e no longer counts, so that of d is the first.
  expect(reportRemoval('d')).toBe(false)
  expect(reportRemoval('c')).toBe(true)
})

test('a removed voter is refused only once the proof of its removal is durable', () => {
  const cluster = startPbftCluster({ nodes: five })
  cluster.put('a', 1)
  const { membership, journal } = cluster.runningMember('a')
  const { knownDisks } = membership
  // a refuses a member's connections from the call of `membersRemoved` on. At each call, note how many journal records
  // are not yet durable.
  const membersRemoved = knownDisks.membersRemoved.bind(knownDisks)
  const unsyncedAtEachCall: number[] = []
  knownDisks.membersRemoved = (ids) => {
    unsyncedAtEachCall.push(journal.waiting)
    membersRemoved(ids)
  }

  giveConsent(cluster, ['a', 'b', 'c', 'd'], { type: 'remove', id: 'e' })
  cluster.run(1000)

  expect(unsyncedAtEachCall).toEqual([0])
})
