import { expect, test } from 'vitest'
import { simpleMembership, type Membership, type NodeId } from '../../core/index.ts'
import type { MemberCore } from '../member-core.ts'
import type { KnownDisks } from './known-disks.ts'
import { PeerSet } from './peer-set.ts'

// Goal: only a node that really left the membership is recorded as removed, because such a node can never return.
// Method: feed `PeerSet` a sequence of memberships.

interface Status {
  membership: Membership
  repairing: boolean
}

/** The test changes `status`, in which every membership counts as committed. `removed` collects the removed peers. */
function createPeerSet(
  self: NodeId,
  status: Status,
): { peerSet: PeerSet; removed: NodeId[]; isSelfRemoved: () => boolean } {
  const removed: NodeId[] = []
  let isSelfRemoved = false
  const ignore = (): void => undefined
  const member = {
    options: { self, farewell: 1000 },
    get status() {
      return { ...status, committedMembership: status.membership }
    },
    ports: { links: { reconfigure: ignore, requireHandshake: ignore }, clock: { now: () => 0 } },
    timers: { on: ignore, ensure: ignore },
    effects: { onceDurable: (action: () => void) => action() },
  }
  const knownDisks = { forgetMismatches: () => [], membersRemoved: (ids: NodeId[]) => removed.push(...ids) }

  const peerSet = new PeerSet(member as unknown as MemberCore, knownDisks as unknown as KnownDisks, {
    membershipChanged: ignore,
    selfRemoved: () => (isSelfRemoved = true),
  })
  return { peerSet, removed, isSelfRemoved: () => isSelfRemoved }
}

test('a removed peer is recorded, and a member notices its own removal', () => {
  const status = { membership: simpleMembership(['a', 'b', 'c']), repairing: false }
  const { peerSet, removed, isSelfRemoved } = createPeerSet('a', status)
  peerSet.begin({})

  status.membership = simpleMembership(['a', 'b'])
  peerSet.refresh()
  expect(removed).toEqual(['c'])
  expect(isSelfRemoved()).toBe(false)

  status.membership = simpleMembership(['b'])
  peerSet.refresh()
  expect(isSelfRemoved()).toBe(true)
})

test('a member that replays old memberships after losing its snapshot treats no member as removed', () => {
  const newest = simpleMembership(['a', 'd', 'e'])
  const status = { membership: newest, repairing: true }
  const { peerSet, removed, isSelfRemoved } = createPeerSet('d', status)
  peerSet.begin({})

  // The repair replays a membership from before d and e were added.
  status.membership = simpleMembership(['a', 'b', 'c'])
  peerSet.refresh()
  expect(removed).toEqual([])
  expect(isSelfRemoved()).toBe(false)

  status.membership = newest
  peerSet.refresh()
  // The repair ends.
  status.repairing = false
  peerSet.refresh()

  // After the repair, a real removal is noticed.
  status.membership = simpleMembership(['a', 'd'])
  peerSet.refresh()
  expect(removed).toEqual(['e'])
  expect(isSelfRemoved()).toBe(false)
})
