import { expect, test } from 'vitest'
import { simpleMembership, type Membership, type NodeId } from '../../core/index.ts'
import type { MemberCore } from '../base/member-core.ts'
import { writeContact } from './contact.ts'
import type { KnownDisks } from './known-disks.ts'
import { PeerSet } from './peer-set.ts'

// A `PeerSet` follows the cluster's membership on behalf of one member, and reports each node that disappears from it
// as removed. A removed node can never return, so a wrong report does permanent harm.

/** What the member currently knows. A test changes it, and then calls `peerSet.refresh()`. */
interface MemberStatus {
  membership: Membership
  /** Whether the member has lost data, and is rebuilding it by replaying the log. */
  repairing: boolean
}

/** What the `PeerSet` has reported so far. */
interface Reported {
  readonly removedPeers: NodeId[]
  isSelfRemoved: boolean
  linkedPeers: NodeId[]
}

/** Starts a `PeerSet` for the member `self`. Everything around it is a stub. */
function startPeerSet(self: NodeId, status: MemberStatus): { peerSet: PeerSet; reported: Reported } {
  const reported: Reported = { removedPeers: [], isSelfRemoved: false, linkedPeers: [] }
  const ignore = (): void => undefined
  const reconfigure = (contacts: object): void => void (reported.linkedPeers = Object.keys(contacts).toSorted())

  const member = {
    // `farewell` is how long a removed peer stays connected. It does not matter here.
    options: { self, farewell: 1000 },
    // Every membership is committed at once.
    get status() {
      return { ...status, committedMembership: status.membership }
    },
    ports: { links: { reconfigure, requireHandshake: ignore }, clock: { now: () => 0 } },
    timers: { on: ignore, ensure: ignore },
    // There is no disk to wait for.
    effects: { onceDurable: (action: () => void) => action() },
  }
  // In production, this object remembers the removed peers on disk.
  const knownDisks = {
    forgetMismatches: () => [],
    membersRemoved: (ids: NodeId[]) => reported.removedPeers.push(...ids),
  }

  const peerSet = new PeerSet(member as unknown as MemberCore, knownDisks as unknown as KnownDisks, {
    membershipChanged: ignore,
    selfRemoved: () => (reported.isSelfRemoved = true),
  })
  const noSeedPeers = {}
  peerSet.begin(noSeedPeers)
  return { peerSet, reported }
}

test('a removed peer is recorded, and a member notices its own removal', () => {
  const status = { membership: simpleMembership(['a', 'b', 'c']), repairing: false }
  const { peerSet, reported } = startPeerSet('a', status)

  status.membership = simpleMembership(['a', 'b'])
  peerSet.refresh()
  expect(reported).toMatchObject({ removedPeers: ['c'], isSelfRemoved: false })

  status.membership = simpleMembership(['b'])
  peerSet.refresh()
  expect(reported.isSelfRemoved).toBe(true)
})

test('a removed peer keeps its link, unless its replacement has its address', () => {
  const at = (port: number): string => writeContact({ peerUrls: [`http://host:${port}`] })
  const status = { membership: simpleMembership(['a', 'b', 'c'], { a: at(1), b: at(2), c: at(3) }), repairing: false }
  const { peerSet, reported } = startPeerSet('a', status)

  status.membership = simpleMembership(['a', 'new-c'], { a: at(1), 'new-c': at(3) })
  peerSet.refresh()

  expect(reported.linkedPeers).toEqual(['a', 'b', 'new-c'])
})

test('a member that replays old memberships after losing its snapshot treats no member as removed', () => {
  const currentMembership = simpleMembership(['a', 'd', 'e'])
  const status = { membership: currentMembership, repairing: true }
  const { peerSet, reported } = startPeerSet('d', status)

  // The replay passes through a membership from before d and e joined. They are missing from it, but were not removed.
  status.membership = simpleMembership(['a', 'b', 'c'])
  peerSet.refresh()
  expect(reported).toMatchObject({ removedPeers: [], isSelfRemoved: false })

  // The replay reaches the current membership again, and then the repair ends.
  status.membership = currentMembership
  peerSet.refresh()
  status.repairing = false
  peerSet.refresh()

  // Now e is really removed, and that is reported.
  status.membership = simpleMembership(['a', 'd'])
  peerSet.refresh()
  expect(reported).toMatchObject({ removedPeers: ['e'], isSelfRemoved: false })
})
