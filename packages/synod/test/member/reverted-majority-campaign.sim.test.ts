import { describe, expect, test } from 'vitest'
import type { EngineName } from '../../src/assembly/names/index.ts'
import { random, type NodeId, type RandomState } from '../../src/core/index.ts'
import { pick } from '../../src/simulator/index.ts'
import { VolumeCluster } from '../fixtures/member/volume-cluster.ts'

// An operator copies the members' disks (volumes) at different times, and later puts the copies back. Most members have
// then lost records. They notice that, and refuse to continue, unless they are started with the option
// `acceptRevertedMajority`. With that option, they hold a _recovery election_, and continue from the best log left.
//
// Goal: whenever and in whatever order the volumes were copied, and whoever crashes during the recovery, the cluster
// continues with every write from before the oldest copy. Method: seeded runs of whole members. For a longer search,
// set SEEDS to their number.
//
// `cluster.operate(ms, until?)` lets time pass while a client writes numbers, and returns whether `until` became true.
// `cluster.run` does the same without the client. `cluster.acknowledged` lists the writes that have succeeded.

const seeds = Array.from({ length: Number(process.env['SEEDS'] ?? 3) }, (_, i) => i + 1)

interface Restored {
  readonly cluster: VolumeCluster
  /** The run's source of random numbers. */
  readonly draws: RandomState
  /** The writes that were acknowledged before the oldest copy was made. */
  readonly kept: readonly number[]
}

/**
 * Copies a majority of the volumes, or all of them, while leaders and members change. Then puts the copies back. The
 * milliseconds between two copies are drawn from `spacings`.
 */
function copyAndRestore(
  engine: EngineName,
  { seed, spacings }: { seed: number; spacings: readonly number[] },
): Restored {
  // Every third run has five members.
  const nodes = seed % 3 === 0 ? ['a', 'b', 'c', 'd', 'e'] : ['a', 'b', 'c']
  const cluster = new VolumeCluster({ engine, seed, nodes })
  const draws = cluster.draws.for('restore')
  cluster.startAll()
  cluster.operate(500)
  const kept = [...cluster.acknowledged]

  // Up to a minority of the members keep their own disks.
  const uncopiedCount = Math.floor(random(draws) * (nodes.length / 2))
  for (const id of shuffled(draws, nodes).slice(uncopiedCount)) {
    cluster.copyVolume(id)
    // Sometimes the leader or the membership changes before the next copy.
    if (random(draws) < 0.3) cluster.restart(cluster.leader() ?? id)
    if (random(draws) < 0.3) requestLearner(cluster, `never-started-${id}`)
    cluster.operate(pick(draws, spacings))
  }

  cluster.restoreVolumes()
  return { cluster, draws, kept }
}

function shuffled(draws: RandomState, ids: readonly NodeId[]): NodeId[] {
  const ranked = ids.map((id) => ({ id, rank: random(draws) }))
  return ranked.toSorted((a, b) => a.rank - b.rank).map(({ id }) => id)
}

/** Makes the copies disagree on the membership. */
function requestLearner(cluster: VolumeCluster, id: NodeId): void {
  cluster.runningMember('a').change([{ type: 'addLearner', id, contact: '' }], () => undefined)
}

/**
 * Waits until a recovery election has begun, which `hasRecovered` reports. Then cuts the power of up to four members,
 * one after another and at random times.
 */
function crashDuringRecovery({ cluster, draws }: Restored): void {
  for (let steps = 0; steps < 40 && !cluster.hasRecovered; steps++) {
    cluster.operate(1)
    cluster.run(100, () => cluster.hasRecovered)
  }

  const crashCount = pick(draws, [0, 1, 2, 4])
  for (let i = 0; i < crashCount; i++) {
    const msUntilCrash = random(draws) * pick(draws, [2, 10, 100])
    cluster.run(msUntilCrash)

    // The leader is listed twice, and so is the most likely victim.
    const victim = pick(draws, [cluster.leader() ?? 'a', ...cluster.members])
    const downtimeMs = pick(draws, [0, 100, 700])
    cluster.powerCut(victim)
    cluster.operate(downtimeMs)
    cluster.start(victim)
  }
}

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test.each(seeds)('with the option, the cluster continues and agrees: seed %d', (seed) => {
    const run = copyAndRestore(engine, { seed, spacings: [0, 60, 400, 2000, 5500] })
    const { cluster, draws, kept } = run
    const acknowledgedBefore = cluster.acknowledged.length

    // Restart the members with the option, one at a time.
    for (const id of shuffled(draws, cluster.members)) {
      cluster.startAccepting([id])
      cluster.operate(pick(draws, [0, 50, 300]))
    }
    crashDuringRecovery(run)

    const isIntact = (id: NodeId): boolean => cluster.isUp(id) && !cluster.runningMember(id).status.repairing
    cluster.operate(1000)
    expect(cluster.operate(20_000, () => cluster.members.every(isIntact))).toBe(true)
    expect(cluster.takesWrites(10_000)).toBe(true)

    // All members agree, and have the writes from before the oldest copy and those from after the restore.
    const expected = [...kept, ...cluster.acknowledged.slice(acknowledgedBefore)]
    expect(cluster.runUntilAgreed()).toBe(true)
    expect(cluster.missingAt('a', expected)).toEqual([])
  })

  const firstThirdOfSeeds = seeds.slice(0, seeds.length / 3)
  test.each(firstThirdOfSeeds)('without the option, no write contradicts the lost ones: seed %d', (seed) => {
    // The copies are made 6.5 s apart. That is long enough for each copy to show that the earlier ones are outdated.
    const { cluster } = copyAndRestore(engine, { seed, spacings: [6500] })
    const acknowledgedBefore = [...cluster.acknowledged]

    for (const id of cluster.members) cluster.start(id)

    expect(cluster.takesWrites(4000)).toBe(false)
    expect(cluster.acknowledged).toEqual(acknowledgedBefore)
  })
})
