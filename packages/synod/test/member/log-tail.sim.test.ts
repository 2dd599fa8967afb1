import { expect, test } from 'vitest'
import { present } from '../../src/core/index.ts'
import { defaultMemberOptions } from '../../src/member/index.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// Goal: the log tail, the entries that a member keeps although its snapshot covers them, takes much memory only while a
// peer needs it. Method: use limits that would allow keeping the whole log. `compacted` is the last discarded index.
//
// The members of a `TallyCluster` replicate a list of numbers. `puts(from, to)` appends a range of them, by default at
// the leader.

function started(): TallyCluster {
  const snapshots = { ...defaultMemberOptions.snapshots, entries: 100, keepBytes: 256 * 1024 }
  const cluster = new TallyCluster({ options: { segmentBytes: 8192, snapshots } })
  cluster.startAll()
  return cluster
}

test('members keep a short log tail while all are caught up', () => {
  const cluster = started()

  cluster.puts(1, 1000)

  for (const id of cluster.nodes.keys()) {
    const { status, journal } = cluster.runningMember(id)
    // No peer lags, so a member keeps only the minimum: a sixteenth of `keepBytes`, in whole segments. The journal is
    // thus far below `keepBytes`, but still has more than 50 entries from before the snapshot.
    expect(journal.length).toBeLessThan(64 * 1024)
    expect(status.compacted).toBeLessThan((status.snapshot?.index ?? 0) - 50)
  }
})

test('a leader keeps the entries that a follower lacks, so it needs no snapshot', () => {
  const cluster = started()
  const [away = 'b'] = cluster.followers()
  cluster.puts(1, 300)
  const { lastIndex } = cluster.runningMember(away).status

  cluster.kill(away)
  cluster.puts(301, 1200)

  const leader = present(cluster.leader(), 'a leader')
  const { compacted, snapshot } = cluster.runningMember(leader).status
  // The leader has taken snapshots far beyond the follower's log, and still has every entry that the follower lacks.
  expect(snapshot?.index).toBeGreaterThan(1000)
  expect(compacted).toBeLessThanOrEqual(lastIndex)
})
