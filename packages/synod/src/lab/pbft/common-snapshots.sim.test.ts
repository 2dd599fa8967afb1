import { expect, test } from 'vitest'
import type { NodeId } from '../../core/index.ts'
import type { TallyCluster } from '../../../test/fixtures/member/tally-cluster.ts'
import {
  adoptedSnapshotsOf,
  clusterWithDDown,
  failNextSnapshots,
} from '../../../test/fixtures/pbft/snapshot-cluster.ts'

// Goal: members that write snapshots at different times still end up with a common one, which a lagging member needs.
// Method: complete members, which take a snapshot every 20 entries. A member _adopts_ its snapshot, and compacts the
// log before it, only when enough peers have attested that they wrote the same one.
//
// `clusterWithDDown()` starts a to d, writes the numbers 1 to 3, and kills d. `putsAt(id, from, to)` writes further
// numbers, one log entry each, and `put` returns a number's position. A member's `status.compacted` is the index up to
// which it has discarded its log.

test('a lagging member catches up even though its two running peers have different snapshots', () => {
  // All three take the snapshot at 20, and c fails to write the one at 40.
  const cluster = clusterWithDDown()
  cluster.putsAt('a', 4, 25)
  cluster.run(100)
  failNextSnapshots(cluster, 'c', 1)
  cluster.putsAt('a', 26, 45)
  cluster.run(100)
  expect(adoptedSnapshotsOf(cluster, ['a', 'b', 'c'])).toEqual([40, 40, 20])

  cluster.kill('a')
  cluster.start('d')

  // b and c are not a quorum, so these puts succeed only if d has caught up.
  for (let value = 46; value < 80; value++) expect(cluster.put('b', value)).toBe(value)
})

/**
 * Stalls each of the member's snapshots until the member has applied `entries` more entries. Its `taker` begins a
 * snapshot in `take`, and then writes a part of it in `step` whenever the timer `snapshot` fires.
 */
function slowDownSnapshots(cluster: TallyCluster, id: NodeId, { entries }: { entries: number }): void {
  const { snapshots, timers } = cluster.runningMember(id)
  const { taker } = snapshots
  const take = taker.take.bind(taker)
  const step = taker.step.bind(taker)
  let resumesAt = 0
  taker.take = (snapshot) => {
    resumesAt = snapshot.index + entries
    take(snapshot)
  }
  taker.step = () => {
    const retryMs = 1
    if (cluster.runningMember(id).applied < resumesAt) timers.set('snapshot', retryMs)
    else step()
  }
}

test('a member that writes snapshots much faster than its peers still compacts its log', () => {
  const cluster = clusterWithDDown()
  // While b and c write one snapshot, three more become due. So they can attest only a few of those that a takes.
  for (const id of 'bc') slowDownSnapshots(cluster, id, { entries: 65 })

  cluster.putsAt('a', 4, 400)

  // a has compacted more than half of its log.
  expect(cluster.runningMember('a').status.compacted).toBeGreaterThan(200)
})

/** Keeps the member busy for 20 entries after each snapshot, so that it skips the next one. */
function skipEveryOtherSnapshot(cluster: TallyCluster, id: NodeId, { skipsFirst }: { skipsFirst: boolean }): void {
  const snapshotInterval = 20
  const { taker } = cluster.runningMember(id).snapshots
  const take = taker.take.bind(taker)
  let busyThrough = skipsFirst ? snapshotInterval : 0
  Object.defineProperty(taker, 'busy', { get: () => cluster.runningMember(id).applied <= busyThrough })
  taker.take = (snapshot) => {
    busyThrough = snapshot.index + snapshotInterval
    take(snapshot)
  }
}

test('a member that takes exactly the snapshots that its peers skip falls into step with them', () => {
  const cluster = clusterWithDDown()
  // If nothing corrected this, a and b would take the snapshots at 20, 60, 100, ..., and c those at 40, 80, 120, ...
  for (const id of 'ab') skipEveryOtherSnapshot(cluster, id, { skipsFirst: false })
  skipEveryOtherSnapshot(cluster, 'c', { skipsFirst: true })

  cluster.putsAt('a', 4, 400)
  cluster.run(100)

  // c can have compacted its log only by adopting a snapshot that its peers have taken too.
  expect(cluster.runningMember('c').status.compacted).toBeGreaterThan(300)
})
