import { describe, expect, it } from 'vitest'
import type { NodeId } from '../../../src/core/index.ts'
import { BackgroundClient } from '../../fixtures/member/background-client.ts'
import { TallyCluster } from '../../fixtures/member/tally-cluster.ts'

// A journal consists of files called _segments_, and the next one is prepared ahead of time. A leader whose disk never
// finishes that cannot append any more, so it must give way.
//
// The simulated cluster replicates a list of numbers. `run(ms, until)` returns whether `until` became true in that
// time.

describe('a leader', () => {
  it('transfers leadership if its next segment never becomes ready', () => {
    const cluster = new TallyCluster({ seed: 5 })
    cluster.startAll()
    const old = cluster.leader() ?? 'a'
    const { disk } = cluster.node(old)
    const rename = disk.rename.bind(disk)

    // The next segment is either a newly allocated file, or an old one that is renamed to `journal-N`. Make both
    // operations hang, by never calling their callback.
    disk.allocate = () => undefined
    disk.rename = (from, to, done) => (to.startsWith('journal-') ? undefined : rename(from, to, done))

    // Write a number every 5 ms, to fill the segments that the leader already has.
    const client = new BackgroundClient(cluster)
    client.submitSeries({ first: 1, count: 1_000, interval: 5 })
    const others = cluster.members.filter((id) => id !== old)
    const leads = (id: NodeId): boolean => cluster.runningMember(id).status.leading

    expect(cluster.run(5_000, () => others.some((id) => leads(id)))).toBe(true)
    // Give the old leader time to learn of its successor.
    cluster.run(1_000)
    expect(leads(old)).toBe(false)
  })
})
