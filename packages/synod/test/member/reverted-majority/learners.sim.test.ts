import { describe, expect, test } from 'vitest'
import type { EngineName } from '../../../src/assembly/names/index.ts'
import { generationOf } from '../../../src/core/index.ts'
import { VolumeCluster } from '../../fixtures/member/volume-cluster.ts'

// Voters that are _reverted_ to older copies of their volumes recover without their learners. A learner then follows
// them, unless it has applied writes that they have discarded.
//
// - `copyVolumes` copies disks one after the other during writes, so the last copy is the newest.
// - `restoreVolumes` stops all members, and puts the copies back. A member without a copy keeps its disk.
// - `startAccepting` restarts members with the option `acceptRevertedMajority`. The voters then elect the best
//   remaining log, which `hasRecovered` reports.
// - `operate(ms)` runs the cluster with writes. `takesWrites(ms)` returns whether one is acknowledged in that time.

type Options = Omit<ConstructorParameters<typeof VolumeCluster>[0], 'engine'>

/** Starts the voters a, b and c. */
function started(engine: EngineName, options: Options = {}): VolumeCluster {
  const cluster = new VolumeCluster({ engine, ...options })
  cluster.startAll()
  return cluster
}

/** Starts the voters a, b and c, and the learner d. */
function withLearner(engine: EngineName, options?: Options): VolumeCluster {
  const cluster = started(engine, options)
  cluster.change('a', { type: 'addLearner', id: 'd', contact: '' })
  cluster.add('d')
  cluster.start('d')
  return cluster
}

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test('a learner with an older copy follows the recovered cluster', () => {
    const cluster = withLearner(engine)
    cluster.copyVolumes(['d', 'a', 'b', 'c'], { apartMs: 400 })
    cluster.restoreVolumes()

    cluster.startAccepting(['a', 'b', 'c', 'd'])
    cluster.operate(3000)
    cluster.run(1000)

    expect(cluster.hasRecovered).toBe(true)
    expect(cluster.machines.get('d')?.operations).toEqual(cluster.machines.get('a')?.operations)
  })

  // The voters report their logs until the recovery election, and a restart forgets those reports.
  const isElectionOver = (cluster: VolumeCluster): boolean => cluster.leader() !== undefined
  const hasLearnerStoredTerm = (cluster: VolumeCluster): boolean =>
    generationOf(cluster.member('d')?.status.term ?? 0) > 0
  const stops = [
    { when: 'before the election', isDue: () => true },
    { when: 'at the election', isDue: isElectionOver },
    { when: 'once it knows the new term', isDue: hasLearnerStoredTerm },
  ]

  /** Restores copies that were made in this order, and stops the learner from some moment until the recovery is over. */
  function withRestartedLearner(
    order: readonly string[],
    isDue: (cluster: VolumeCluster) => boolean,
    options?: Options,
  ): VolumeCluster {
    const cluster = withLearner(engine, options)
    cluster.copyVolumes(order, { apartMs: 400 })
    cluster.restoreVolumes()
    cluster.startNaming('restore', ['a', 'b', 'c', 'd'])
    // Members that notice their revert are restarted meanwhile.
    cluster.operate(200)

    expect(cluster.run(5000, () => isDue(cluster))).toBe(true)
    // The learner gets no entry any more, but has the time to store its term.
    for (const id of ['a', 'b', 'c']) cluster.cut.add(`${id}>d`)
    cluster.run(20)
    cluster.kill('d')
    cluster.cut.clear()
    expect(cluster.takesWrites(5000)).toBe(true)

    // Only voters need the consent.
    cluster.restoreNames.delete('d')
    cluster.start('d')
    cluster.operate(2000)
    cluster.run(1000)
    return cluster
  }

  test.for(stops)('a learner with an older copy follows although it is stopped $when', ({ isDue }) => {
    const cluster = withRestartedLearner(['d', 'a', 'b', 'c'], isDue)

    expect(cluster.node('d').halted).toBeUndefined()
    expect(cluster.machines.get('d')?.operations).toEqual(cluster.machines.get('a')?.operations)
  })

  test('a learner with an older copy follows although the voters have compacted the recovery', () => {
    const cluster = withLearner(engine, { snapshotEntries: 30 })
    cluster.copyVolumes(['d', 'a', 'b', 'c'], { apartMs: 400 })
    cluster.restoreVolumes()
    cluster.startNaming('restore', ['a', 'b', 'c'])
    cluster.operate(6000)

    cluster.start('d')
    cluster.operate(2000)
    cluster.run(1000)

    expect(cluster.node('d').halted).toBeUndefined()
    expect(cluster.machines.get('d')?.operations).toEqual(cluster.machines.get('a')?.operations)
  })

  test.for(stops)('a learner with discarded writes halts although it is stopped $when', ({ isDue }) => {
    const cluster = withRestartedLearner(['a', 'b', 'c', 'd'], isDue)

    expect(cluster.node('d').halted?.code).toBe('forked')
  })

  test.for(stops)(
    'without summaries, a learner with discarded writes halts although it is stopped $when',
    ({ isDue }) => {
      const cluster = withRestartedLearner(['a', 'b', 'c', 'd'], isDue, { sendsSummary: false })

      expect(cluster.node('d').halted?.message).toContain('may have discarded writes that this learner has applied')
    },
  )

  test('a learner with the newest copy halts at each start, and the voters continue', () => {
    const cluster = withLearner(engine)
    cluster.copyVolumes(['a', 'b', 'c', 'd'], { apartMs: 400 })
    cluster.restoreVolumes()

    cluster.startAccepting(['a', 'b', 'c', 'd'])
    // d's copy has writes that no voter has. It must halt now, and again after a restart.
    cluster.operate(2000)
    expect(cluster.node('d').halted?.message).toMatch(/may have discarded writes|has committed other entries/)

    // By now, the voters have decided other entries in place of d's.
    cluster.restart('d')
    cluster.operate(2000)
    expect(cluster.node('d').halted?.code).toBe('forked')

    expect(cluster.takesWrites(1000)).toBe(true)
  })

  // Here only a is reverted, so no recovery is needed. It _repairs_ its log, by fetching the lost data from its peers.
  test('a repair does not wait for a learner that has never run', () => {
    const cluster = started(engine)
    // d joins the membership, but its process is never started.
    cluster.change('a', { type: 'addLearner', id: 'd', contact: '' })
    cluster.copyVolumes(['a'])
    cluster.operate(6000)
    cluster.restoreVolumes()

    for (const id of cluster.members) cluster.start(id)

    expect(cluster.operate(5000, () => cluster.hasLogged('a info repair complete'))).toBe(true)
  })
})
