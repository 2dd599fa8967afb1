import { expect, test } from 'vitest'
import { DiskError, type NodeId } from '../../core/index.ts'
import { defaultMemberOptions, writeConsent } from '../../member/index.ts'
import type { PbftState } from '../../protocols/pbft/index.ts'
import { TallyCluster } from '../../../test/fixtures/member/tally-cluster.ts'

// Goal: a lagging or joining member gets the same snapshot from f + 1 members, and continues from it.
// Method: complete members on virtual machines, which take a snapshot every 20 entries and keep no log before it.
//
// A member that has written a snapshot does not use it at once. The file _waits_ until enough peers have attested that
// they wrote the same snapshot. Only then does the member _adopt_ it, and compact the log before it.
//
// `puts(from, to, at)` writes these numbers at a member, one log entry each. `present(id)` returns a running member.
// `run(ms, condition)` lets time pass, and returns whether the condition came true.

const snapshots = { ...defaultMemberOptions.snapshots, keepEntries: 0, keepBytes: 0 }

/** A cluster of four that has decided three puts, and in which d is down. */
function withoutD(): TallyCluster {
  const cluster = new TallyCluster({ engine: 'pbft', options: { snapshots } })
  cluster.startAll()
  cluster.puts(1, 3, () => 'a')
  cluster.run(100)
  cluster.kill('d')
  return cluster
}

function stateOf(cluster: TallyCluster, id: NodeId): PbftState {
  return cluster.present(id).engine.state as PbftState
}

/** The index of each member's adopted snapshot. */
function snapshotsOf(cluster: TallyCluster, ids: readonly NodeId[]): (number | undefined)[] {
  return ids.map((id) => cluster.present(id).status.snapshot?.index)
}

/** Makes the member's next `count` snapshots fail with a full disk. */
function refuseSnapshots(cluster: TallyCluster, id: NodeId, count: number): void {
  const { disk } = cluster.present(id).ports
  const write = disk.write.bind(disk)
  let left = count
  disk.write = (name, ...rest) => {
    // A snapshot is written to this file first.
    if (name !== 'snapshot-aside' || left <= 0) return write(name, ...rest)
    left--
    return new DiskError('no-space', 'the disk is full')
  }
}

/** a, b and c consent to adding e as a voter, and e is started. */
function addE(cluster: TallyCluster): void {
  const contact = writeConsent({ type: 'addVoter', id: 'e', contact: '{"v":1}' })
  for (const id of 'abc') expect(cluster.change(id, { type: 'update', id, contact })).toHaveProperty('index')
  cluster.run(200)
  cluster.add('e')
  cluster.start('e')
}

test('a lagging member catches up even though its two running peers have different snapshots', () => {
  // All three take the snapshot at 20, and c fails to write the one at 40.
  const cluster = withoutD()
  cluster.puts(4, 25, () => 'a')
  cluster.run(100)
  refuseSnapshots(cluster, 'c', 1)
  cluster.puts(26, 45, () => 'a')
  cluster.run(100)
  expect(snapshotsOf(cluster, ['a', 'b', 'c'])).toEqual([40, 40, 20])

  cluster.kill('a')
  cluster.start('d')

  // b and c are not a quorum, so these puts succeed only if d has caught up.
  for (let value = 46; value < 80; value++) expect(cluster.put('b', value)).toBe(value)
})

test('a snapshot file is kept until the member adopts a later one', () => {
  const cluster = withoutD()
  const hasFile = (index: number): boolean => {
    const { snapshots, status } = cluster.present('a')
    return snapshots.store.has({ index, term: 0, membership: status.membership })
  }

  // The peers fail to write the snapshots at 20 and 40, so a adopts neither.
  for (const id of 'bc') refuseSnapshots(cluster, id, 2)
  cluster.puts(4, 45, () => 'a')
  cluster.run(100)
  expect(snapshotsOf(cluster, ['a'])).toEqual([undefined])
  expect([hasFile(20), hasFile(40)]).toEqual([true, true])

  // All write the one at 60.
  cluster.puts(46, 62, () => 'a')
  cluster.run(100)
  expect(snapshotsOf(cluster, ['a'])).toEqual([60])
  expect([hasFile(20), hasFile(40)]).toEqual([false, false])
})

test('only a few snapshots wait for attestations, and they are replaced if none arrive', () => {
  const cluster = withoutD()
  const files = (): number[] =>
    cluster
      .present('a')
      .snapshots.store.files.between(0, Infinity)
      .map(({ index }) => index)

  for (const id of 'bc') refuseSnapshots(cluster, id, Infinity)
  const counts: number[] = []
  for (let value = 4; value <= 145; value++) {
    cluster.put('a', value)
    counts.push(files().length)
  }

  // At most three files waited at once. The first three were those at 20, 40 and 60, which have been replaced.
  expect(Math.max(...counts)).toBe(3)
  expect(files()[0]).toBeGreaterThan(60)
  expect(stateOf(cluster, 'a').taken.map(({ snapshot }) => snapshot.id.index)).toEqual(files())
})

test('waiting snapshots are deleted if the disk has no space for the next one', () => {
  const cluster = withoutD()
  for (const id of 'bc') refuseSnapshots(cluster, id, Infinity)
  cluster.puts(4, 25, () => 'a')
  cluster.run(100)

  // The snapshot at 20 is waiting. The one at 40 finds the disk full, which deletes it, and the one at 60 succeeds.
  refuseSnapshots(cluster, 'a', 1)
  cluster.puts(26, 65, () => 'a')
  cluster.run(100)

  expect(cluster.present('a').snapshots.store.files.between(0, Infinity)).toEqual([{ index: 60, term: 0 }])
})

test('a member that writes snapshots much faster than its peers still compacts its log', () => {
  const cluster = withoutD()
  // Slow down b and c. A snapshot is written in steps, and theirs make no progress until 65 more entries are applied.
  for (const id of 'bc') {
    const { snapshots, timers } = cluster.present(id)
    const { taker } = snapshots
    const take = taker.take.bind(taker)
    const step = taker.step.bind(taker)
    let endsAt = 0
    taker.take = (snapshot) => {
      endsAt = snapshot.index + 65
      take(snapshot)
    }
    taker.step = () => {
      const retryMs = 1
      if (cluster.present(id).applied < endsAt) timers.set('snapshot', retryMs)
      else step()
    }
  }

  cluster.puts(4, 400, () => 'a')

  // a has compacted more than half of its log.
  expect(cluster.present('a').status.compacted).toBeGreaterThan(200)
})

test('a member that takes exactly the snapshots that its peers skip falls into step with them', () => {
  const cluster = withoutD()
  // Each member is busy for 20 entries after a snapshot, and so skips the next one. c is also busy at first. If nothing
  // corrected that, a and b would take the snapshots at 20, 60, 100, ..., and c those at 40, 80, 120, ...
  for (const id of 'abc') {
    const taker = cluster.present(id).snapshots.taker
    const take = taker.take.bind(taker)
    let busyThrough = id === 'c' ? 20 : 0
    Object.defineProperty(taker, 'busy', { get: () => cluster.present(id).applied <= busyThrough })
    taker.take = (snapshot) => {
      busyThrough = snapshot.index + 20
      take(snapshot)
    }
  }

  cluster.puts(4, 400, () => 'a')
  cluster.run(100)

  // c can have compacted its log only by adopting a snapshot that its peers have taken too.
  expect(cluster.present('c').status.compacted).toBeGreaterThan(300)
})

test('a joining member becomes a voter in an idle cluster, which decides nothing after the snapshot', () => {
  const cluster = withoutD()

  addE(cluster)
  const { snapshot, decided } = cluster.present('a').status
  expect(snapshot?.index).toBe(decided)

  // `replicas` lists the voters.
  expect(cluster.run(3000, () => stateOf(cluster, 'e').replicas.includes('e'))).toBe(true)
})

test("a joining member that cannot verify its peers' signatures stays a learner", () => {
  const cluster = withoutD()
  addE(cluster)
  Object.assign(cluster.present('e').core.effects, { verify: () => false })

  cluster.run(1000)
  expect(cluster.present('e').applied).toBeGreaterThan(0)
  expect(stateOf(cluster, 'a').membership.learners).toEqual(['e'])
})

test('the primary also offers its snapshot to a joining member', () => {
  const cluster = withoutD()
  // Until e has applied something, it receives only from the primary.
  cluster.onFrame = (from, to) => to !== 'e' || from === 'a' || cluster.present('e').applied > 0

  addE(cluster)
  expect(cluster.run(3000, () => stateOf(cluster, 'e').replicas.includes('e'))).toBe(true)
})
