import { expect, test, vi } from 'vitest'
import type { TallyContext } from '../../src/testing/tally-machine.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'
import type { RaftMember } from '../../src/testing/raft-world.ts'

// Goal: a restart does not affect the reuse of journal files. Method: small segments, with a snapshot after every few.
// A member is restarted when most of its files belong to released segments.
test('segments released before a restart stay released, and their files are reused', () => {
  const bytes = 40 * 1024
  const cluster = new TallyCluster({
    options: {
      snapshots: {
        entries: 1_000_000,
        bytes,
        keepEntries: 5,
        keepBytes: 1024,
        piecesPerTurn: 4,
        retry: 50,
        chunkBytes: 512,
      },
    },
  })

  cluster.startAll()
  const victim = cluster.followers()[0] ?? 'b'
  const segments = (): RaftMember<TallyContext>['journal']['segments'] => cluster.present(victim).journal.segments

  let value = 0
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

  // Write until several snapshots have released all but two segments.
  const snapshots = new Set<number>()
  putUntil(() => {
    const index = cluster.present(victim).status.snapshot?.index
    if (index !== undefined) snapshots.add(index)
    return snapshots.size > 4 && segments().inUse.length === 2
  })
  const before = countFiles()
  expect(before).toBeGreaterThan(3)

  cluster.kill(victim)
  cluster.start(victim)
  cluster.run(1000)
  expect(segments().inUse).toHaveLength(2)

  // Up to the next snapshot, the journal needs no new file.
  const allocate = vi.spyOn(cluster.node(victim).disk, 'allocate')
  const { snapshot } = cluster.present(victim).status
  putUntil(() => cluster.present(victim).status.snapshot?.index !== snapshot?.index)

  expect(allocate).not.toHaveBeenCalled()
  expect(countFiles()).toBe(before)
})
