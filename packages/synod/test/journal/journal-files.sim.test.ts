import { expect, test, vi } from 'vitest'
import { present } from '../../src/core/index.ts'
import type { TallyContext } from '../../src/testing/tally-machine.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'
import type { RaftMember } from '../../src/testing/raft-world.ts'

// A journal consists of segments, each in its own file. A snapshot makes the older segments needless, and the journal
// then _releases_ them: it keeps their files, and reuses them for later segments.
//
// Goal: a restart does not affect that reuse. Method: the test cluster's segments have 16 KiB, and it takes a snapshot
// after every few. A member is restarted when most of its files belong to released segments.

const snapshotLimits = {
  // Only the journal's growth triggers a snapshot, and never the number of entries.
  entries: 1_000_000,
  bytes: 40 * 1024,
  // Little of the log is kept before a snapshot, so that its segments are released.
  keepEntries: 5,
  keepBytes: 1024,
  // These are the usual values for writing and transferring snapshots in simulations.
  piecesPerTurn: 4,
  retry: 50,
  chunkBytes: 512,
}

test('segments released before a restart stay released, and their files are reused', () => {
  const cluster = new TallyCluster({ options: { snapshots: snapshotLimits } })

  cluster.startAll()
  const victim = present(cluster.followers()[0], 'the cluster has a follower')
  const segments = (): RaftMember<TallyContext>['journal']['segments'] => cluster.runningMember(victim).journal.segments

  let value = 0
  /** Writes one number after another until `isDone`, and fails if that takes more than 5,000 writes. */
  const putUntil = (isDone: () => boolean): void => {
    const limit = value + 5000
    while (!isDone()) {
      expect(value).toBeLessThan(limit)
      value++
      cluster.puts(value, value)
    }
    cluster.run(100)
  }

  const countFiles = (): number =>
    [...cluster.node(victim).disk.files.keys()].filter((name) => /^journal-\d/.test(name)).length

  // Write until there have been five snapshots, and only two segments are in use. At least two more files are released.
  const snapshotIndexes = new Set<number>()
  putUntil(() => {
    const index = cluster.runningMember(victim).status.snapshot?.index
    if (index !== undefined) snapshotIndexes.add(index)
    return snapshotIndexes.size >= 5 && segments().inUse.length === 2
  })
  const filesBefore = countFiles()
  expect(filesBefore).toBeGreaterThanOrEqual(4)

  // After a restart, the released files are not mistaken for segments in use.
  cluster.kill(victim)
  cluster.start(victim)
  cluster.run(1000)
  expect(segments().inUse).toHaveLength(2)

  // Up to the next snapshot, the journal needs no new file.
  const allocate = vi.spyOn(cluster.node(victim).disk, 'allocate')
  const { snapshot } = cluster.runningMember(victim).status
  putUntil(() => cluster.runningMember(victim).status.snapshot?.index !== snapshot?.index)

  expect(allocate).not.toHaveBeenCalled()
  expect(countFiles()).toBe(filesBefore)
})
