import { describe, expect, test } from 'vitest'
import type { EngineName } from '../../../src/assembly/names/index.ts'
import { VolumeCluster } from '../../fixtures/member/volume-cluster.ts'

// If a majority is started on older copies of its volumes, and nobody notices, it goes on without the writes of the
// newest copy. The history has then _forked_, and the member with that copy must not join the others.

/** a and b go on for `aloneMs` without c, whose copy is newer by `newerMs`. Then c starts, too late. */
function forked(engine: EngineName, { newerMs, aloneMs }: { newerMs: number; aloneMs: number }): VolumeCluster {
  const cluster = new VolumeCluster({ engine, snapshotEntries: 100_000, watermarks: false })
  cluster.startAll()
  cluster.copyVolumes(['a', 'b'], { apartMs: 0 })
  cluster.operate(newerMs)
  cluster.copyVolume('c')
  cluster.restoreVolumes()

  cluster.start('a')
  cluster.start('b')
  cluster.takesWrites(3000)
  cluster.operate(aloneMs)
  cluster.startAccepting(['c'])
  return cluster
}

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test.each([
    { log: 'longer', newerMs: 500, aloneMs: 2000 },
    { log: 'shorter', newerMs: 3000, aloneMs: 0 },
  ])("the member with the newest copy halts as forked if the leader's log is $log", (times) => {
    const cluster = forked(engine, times)

    cluster.operate(1000)

    expect(cluster.node('c').halted?.code).toBe('forked')
    expect(cluster.node('c').halted?.message).toContain('remove this member and add it again')
    expect(cluster.takesWrites(1000)).toBe(true)
  })
})
