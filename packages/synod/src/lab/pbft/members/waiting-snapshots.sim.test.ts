import { expect, test } from 'vitest'
import { pbftStateOf } from '../../../../test/fixtures/pbft/pbft-members.ts'
import {
  adoptedSnapshotsOf,
  clusterWithDDown,
  failNextSnapshots,
} from '../../../../test/fixtures/pbft/snapshot-cluster.ts'

// A member that has written a snapshot does not use it at once. The file _waits_ until enough peers have attested that
// they wrote the same snapshot, and only then does the member _adopt_ it. These tests show when waiting files are kept
// and deleted.
//
// `clusterWithDDown` has the members a to d, of which d is down, so a needs the attestations of both b and c. The
// members take a snapshot every 20 entries, and `failNextSnapshots` makes a member's next ones fail with a full disk.
//
// `putsAt(id, from, to)` writes these numbers, one log entry each. The cluster begins with the numbers 1 to 3, so the
// tests go on with 4.

test('a snapshot file is kept until the member adopts a later one', () => {
  const cluster = clusterWithDDown()
  const hasFile = (index: number): boolean => {
    const { snapshots, status } = cluster.runningMember('a')
    return snapshots.store.has({ index, term: 0, membership: status.membership })
  }

  // The peers fail to write the snapshots at 20 and 40, so a adopts neither.
  for (const id of 'bc') failNextSnapshots(cluster, id, 2)
  cluster.putsAt('a', 4, 45)
  cluster.run(100)
  expect(adoptedSnapshotsOf(cluster, ['a'])).toEqual([undefined])
  expect(hasFile(20)).toBe(true)
  expect(hasFile(40)).toBe(true)

  // All write the one at 60.
  cluster.putsAt('a', 46, 62)
  cluster.run(100)
  expect(adoptedSnapshotsOf(cluster, ['a'])).toEqual([60])
  expect(hasFile(20)).toBe(false)
  expect(hasFile(40)).toBe(false)
})

test('only a few snapshots wait for attestations, and they are replaced if none arrive', () => {
  const cluster = clusterWithDDown()
  const fileIndexes = (): number[] =>
    cluster
      .runningMember('a')
      .snapshots.store.files.between(0, Infinity)
      .map(({ index }) => index)

  for (const id of 'bc') failNextSnapshots(cluster, id, Infinity)
  const fileCounts: number[] = []
  for (let value = 4; value <= 145; value++) {
    cluster.put('a', value)
    fileCounts.push(fileIndexes().length)
  }

  // At most three files waited at once. The first three were those at 20, 40 and 60, which have been replaced.
  expect(Math.max(...fileCounts)).toBe(3)
  expect(fileIndexes()[0]).toBeGreaterThan(60)
  // The engine's own list of waiting snapshots, `taken`, matches the files.
  expect(pbftStateOf(cluster, 'a').taken.map(({ snapshot }) => snapshot.id.index)).toEqual(fileIndexes())
})

test('waiting snapshots are deleted if the disk has no space for the next one', () => {
  const cluster = clusterWithDDown()
  for (const id of 'bc') failNextSnapshots(cluster, id, Infinity)
  cluster.putsAt('a', 4, 25)
  cluster.run(100)

  // The snapshot at 20 is waiting. The one at 40 finds the disk full, which deletes it, and the one at 60 succeeds.
  failNextSnapshots(cluster, 'a', 1)
  cluster.putsAt('a', 26, 65)
  cluster.run(100)

  expect(cluster.runningMember('a').snapshots.store.files.between(0, Infinity)).toEqual([{ index: 60, term: 0 }])
})
