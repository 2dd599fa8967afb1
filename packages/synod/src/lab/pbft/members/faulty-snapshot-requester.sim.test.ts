import { expect, test, vi } from 'vitest'
import { present } from '../../../core/index.ts'
import { defaultMemberOptions } from '../../../member/index.ts'
import { startPbftCluster } from '../../../../test/fixtures/pbft/pbft-members.ts'

// Goal: a Byzantine member cannot use up a peer's disk space or disk time by requesting its snapshots. Method: d sends
// the requests to a. `putsAt(id, from, to)` writes these numbers, one log entry each. `act(id, call)` runs a call as
// one of a member's events.

/** With these options, members take a snapshot every 20 entries, and keep none of the log before it. */
const compactingOptions = {
  snapshots: { ...defaultMemberOptions.snapshots, entries: 20, keepEntries: 0, keepBytes: 0 },
}

test('a faulty member that keeps requesting an old snapshot cannot pin the file or the log for long', () => {
  const cluster = startPbftCluster({
    options: compactingOptions,
    pbft: { statusInterval: 1000, viewChangeTimeout: 5000, viewChangeTimeoutMax: 5000 },
  })
  cluster.putsAt('a', 1, 30)
  cluster.run(100)
  const { status, snapshots } = cluster.runningMember('a')
  const old = present(status.snapshot, 'a has a snapshot')

  // In each round, d asks for the old snapshot, 20 puts cause a new one, and 20 s pass. Once the snapshot has been
  // replaced, further requests do not extend the 30 s for which a keeps it. So it survives only two rounds.
  // `snapshots.store` has a's snapshot files, and `status.compacted` is the index up to which it has discarded its log.
  const offsetBeyondTheEnd = 1e9
  const request = { type: 'fetch', index: old.index, term: 0, offset: offsetBeyondTheEnd } as const
  const kept: { file: boolean; log: boolean }[] = []
  for (const firstPut of [31, 51, 71, 91]) {
    cluster.act('d', () => cluster.runningMember('d').core.transmit('a', request))
    cluster.putsAt('a', firstPut, firstPut + 19)
    cluster.run(20_000)
    kept.push({ file: snapshots.store.has(old), log: status.compacted <= old.index })
  }

  const pinned = { file: true, log: true }
  const released = { file: false, log: false }
  expect(kept).toEqual([pinned, pinned, released, released])
})

test('a member reads one snapshot chunk at a time for a peer, however often the peer asks', () => {
  const cluster = startPbftCluster({ options: compactingOptions })
  cluster.putsAt('a', 1, 30)
  cluster.run(100)
  const { status, snapshots } = cluster.runningMember('a')
  const reads = vi.spyOn(cluster.node('a').disk, 'read')
  const request = {
    type: 'fetch',
    index: present(status.snapshot, 'a has a snapshot').index,
    term: 0,
    offset: 1,
  } as const

  // `serve` handles a request as if it had come from d. The first of each burst starts a disk read, and the other 99
  // arrive while that read is in progress. So each burst causes just one more read.
  for (const round of [1, 2]) {
    cluster.act('a', () => {
      for (let i = 0; i < 100; i++) snapshots.server.serve('d', request)
    })
    cluster.run(100)
    expect(reads).toHaveBeenCalledTimes(round)
  }
})
