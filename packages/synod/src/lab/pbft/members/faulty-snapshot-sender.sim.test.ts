import { expect, test, vi } from 'vitest'
import { present } from '../../../core/index.ts'
import { defaultMemberOptions } from '../../../member/index.ts'
import type { TallyCluster } from '../../../../test/fixtures/member/tally-cluster.ts'
import { isSnapshotChunk, putsAppliedBy, startPbftCluster } from '../../../../test/fixtures/pbft/pbft-members.ts'

// Goal: a peer that sends a snapshot wrongly or slowly cannot keep a lagging member from catching up. Method: d is the
// lagging member. Each test makes a peer misbehave by replacing its methods, or by filtering its frames.
//
// Peers keep offering their snapshots to d. Each offer calls d's `snapshots.fetcher.fetch(from, snapshot)`, which
// requests the file in chunks, or ignores the offer. The peer responds in `snapshots.server.serve`. A sender is
// replaced if it stalls for two seconds, or has not finished within its _turn_ of ten seconds.
//
// `putsAt(id, from, to)` submits a range of numbers at that member. `run(ms, condition)` lets time pass, and returns
// whether the condition came true.

/** With these options, members take a snapshot every 20 entries, and keep none of the log before it. */
const compactingOptions = {
  snapshots: { ...defaultMemberOptions.snapshots, entries: 20, keepEntries: 0, keepBytes: 0 },
}

/**
 * Starts d, which is missing requests that all others have discarded. b is the first to serve it snapshot chunks, and
 * sends only those whose number passes `isSent`.
 */
function clusterWithSlowSender(isSent: (chunk: number) => boolean): TallyCluster {
  const snapshots = { ...compactingOptions.snapshots, chunkBytes: 16 }
  const cluster = startPbftCluster({ options: { snapshots } })
  cluster.putsAt('d', 1, 5)
  // Decisions are written after a short delay.
  cluster.run(100)
  cluster.kill('d')
  cluster.putsAt('a', 6, 120)

  let chunksFromB = 0
  // Returning false drops the frame. The other members' chunks are dropped until b has sent one.
  cluster.onFrame = (from, _, frame) => {
    if (!isSnapshotChunk(frame)) return true
    if (from !== 'b') return chunksFromB > 0

    const chunk = chunksFromB
    chunksFromB++
    return isSent(chunk)
  }

  cluster.start('d')
  return cluster
}

test('a member that sends a snapshot too slowly is replaced by another one', () => {
  // Only every fourth chunk from b arrives, and d waits a second before it asks again for a missing one.
  const cluster = clusterWithSlowSender((chunk) => chunk % 4 === 0)

  // b never quite stalls, so halfway through its turn, d still has only the five puts from before its crash. After the
  // turn, d gets all 120 from another member.
  cluster.run(5000)
  expect(cluster.machines.get('d')?.operations).toHaveLength(5)
  expect(cluster.run(15_000, () => putsAppliedBy(cluster, 'd') === 120)).toBe(true)
})

/** A cluster that has decided 70 puts and compacted its logs. d has been down since the fifth. */
function clusterWithDBehind(): TallyCluster {
  const cluster = startPbftCluster({ options: compactingOptions })
  cluster.putsAt('d', 1, 5)
  cluster.kill('d')
  cluster.putsAt('a', 6, 70)
  return cluster
}

/**
 * Makes b win every race to offer d a snapshot. If an offer arrives while d is idle, d first gets the same offer from
 * b, and gets the real one only if it has ignored b's. If d is busy, the real offer arrives as usual. It is repeated if
 * it has made d give up its fetch without beginning another.
 */
function tryBFirstWhenIdle(cluster: TallyCluster): void {
  const { fetcher } = cluster.runningMember('d').snapshots
  const fetch = fetcher.fetch.bind(fetcher)
  const isIdle = (): boolean => !fetcher.isFetching
  fetcher.fetch = (from, offered) => {
    fetch(isIdle() ? 'b' : from, offered)
    if (isIdle()) fetch(from, offered)
  }
}

test('a faulty member that wins every snapshot fetch and sends one byte cannot keep a member from catching up', () => {
  const cluster = clusterWithDBehind()
  const faulty = cluster.runningMember('b')
  faulty.snapshots.server.serve = (to, { index, term }) => {
    faulty.core.transmit(to, { type: 'chunk', index, term, offset: 0, total: 999_999, bytes: new Uint8Array(1) })
  }

  cluster.start('d')
  tryBFirstWhenIdle(cluster)

  // d is stuck with b until the transfer has stalled for two seconds. It must then prefer another sender.
  cluster.run(1500)
  expect(putsAppliedBy(cluster, 'd')).toBeLessThan(70)
  expect(cluster.run(2000, () => putsAppliedBy(cluster, 'd') === 70)).toBe(true)
})

/** Whoever offers d a snapshot, d tries to fetch it from b first. */
function tryBFirst(cluster: TallyCluster): void {
  const { fetcher } = cluster.runningMember('d').snapshots
  const fetch = fetcher.fetch.bind(fetcher)
  fetcher.fetch = (from, snapshot) => {
    for (const sender of ['b', from]) fetch(sender, snapshot)
  }
}

test('a snapshot above the size limit is refused before any of it is stored, and another peer is asked', () => {
  // b claims a size of 1 TiB. Its chunks can be recognized by their length.
  const cluster = clusterWithDBehind()
  const faulty = cluster.runningMember('b')
  const bytes = new Uint8Array(777)
  const serve = vi.spyOn(faulty.snapshots.server, 'serve').mockImplementation((to, { index, term, offset }) => {
    faulty.core.transmit(to, { type: 'chunk', index, term, offset, total: 2 ** 40, bytes })
  })

  cluster.start('d')
  const { ports } = cluster.runningMember('d')
  const write = vi.spyOn(ports.disk, 'write')
  tryBFirst(cluster)

  expect(cluster.run(3000, () => putsAppliedBy(cluster, 'd') === 70)).toBe(true)
  // b was asked, but none of its chunks reached the file that receives the snapshot.
  expect(serve).toHaveBeenCalled()
  const writesOfB = write.mock.calls.filter(
    ([name, , part]) => name === 'snapshot-incoming' && part.length === bytes.length,
  )
  expect(writesOfB).toEqual([])
})

test('a faulty member that aborts each fetch and offers again cannot keep a member from catching up', () => {
  const cluster = clusterWithDBehind()
  cluster.run(100)
  const faulty = cluster.runningMember('b')
  const offered = present(faulty.status.snapshot, 'b has a snapshot')
  // b claims that every snapshot that is requested from it is gone.
  faulty.snapshots.server.serve = (to, { index, term }) => {
    faulty.core.transmit(to, { type: 'gone', index, term })
  }

  // d tries b first for every offer, and gets b's next offer as soon as b has aborted.
  cluster.start('d')
  const { snapshots } = cluster.runningMember('d')
  const originalFetch = snapshots.fetcher.fetch.bind(snapshots.fetcher)
  const handleGone = snapshots.fetcher.handleGone.bind(snapshots.fetcher)
  tryBFirst(cluster)
  snapshots.fetcher.handleGone = (from, gone) => {
    handleGone(from, gone)
    originalFetch('b', offered)
  }

  expect(cluster.run(3000, () => putsAppliedBy(cluster, 'd') === 70)).toBe(true)
})

test('a snapshot is fetched even if every sender takes three seconds to send its first bytes', () => {
  const cluster = startPbftCluster({
    options: compactingOptions,
    pbft: { statusInterval: 100, viewChangeTimeout: 500 },
  })
  cluster.put('d', 1)
  cluster.kill('d')
  cluster.putsAt('a', 2, 70)

  // Each peer waits three seconds before it serves a request for a chunk, which at first counts as a stall. d succeeds
  // only because it gives later senders more time. `act` runs the delayed call inside the member.
  for (const id of ['a', 'b', 'c']) {
    const { snapshots } = cluster.runningMember(id)
    const serve = snapshots.server.serve.bind(snapshots.server)
    snapshots.server.serve = (...asked) => cluster.schedule.after(3000, () => cluster.act(id, () => serve(...asked)))
  }

  cluster.start('d')
  expect(cluster.run(6000, () => putsAppliedBy(cluster, 'd') === 70)).toBe(true)
})
