import { describe, expect, it } from 'vitest'
import type { Index, NodeId } from '../../../src/core/index.ts'
import { TallyCluster } from '../../fixtures/member/tally-cluster.ts'
import { errorsLoggedBy, restartAndRun } from '../../fixtures/member/background-client.ts'

// A member may still be writing a snapshot of its own when it adopts a newer one from its leader. The cleanup after the
// older one must not delete the newer one. A snapshot is written as `snapshot-aside`, or fetched as
// `snapshot-incoming`, and gets its final name when it is complete.
//
// The simulated cluster replicates a list of numbers, and `puts(from, to)` appends a range of them. `run(ms, until)`
// returns whether `until` became true in that time.

/** Delays disk operations while it is closed. */
class Gate {
  closed = false
  private readonly held: (() => void)[] = []

  /** Runs the operation now, unless the gate is closed and applies to it. */
  pass(concerned: boolean, operation: () => void): void {
    if (this.closed && concerned) this.held.push(operation)
    else operation()
  }

  open(): void {
    this.closed = false
    for (const operation of this.held.splice(0)) operation()
  }
}

/** Returns the indexes of the full snapshots on this machine's disk. */
function snapshotsOf(cluster: TallyCluster, id: NodeId): Index[] {
  return [...cluster.node(id).disk.files.keys()].flatMap((name) => {
    const index = /^snapshot-(\d+)-\d+$/.exec(name)?.[1]
    return index === undefined ? [] : [Number(index)]
  })
}

/** Puts an open gate before three kinds of operations on a member's disk. */
function installGates(cluster: TallyCluster, id: NodeId) {
  const { disk } = cluster.node(id)

  const ownSnapshotRename = new Gate()
  const rename = disk.rename.bind(disk)
  disk.rename = (from, to, done) => ownSnapshotRename.pass(from === 'snapshot-aside', () => rename(from, to, done))

  const journalSyncs = new Gate()
  const sync = disk.sync.bind(disk)
  disk.sync = (name, done) => journalSyncs.pass(name.startsWith('journal-'), () => sync(name, done))

  const snapshotReads = new Gate()
  const read = disk.read.bind(disk)
  disk.read = (name, ...rest) => snapshotReads.pass(/^snapshot-\d/.test(name), () => read(name, ...rest))

  return { ownSnapshotRename, journalSyncs, snapshotReads }
}

describe('a snapshot', () => {
  it('just adopted from the leader is not deleted when an older one of this member becomes durable', () => {
    const cluster = new TallyCluster({ seed: 3 })
    cluster.startAll()
    const [slow = 'b'] = cluster.followers()
    const { disk } = cluster.node(slow)
    const { ownSnapshotRename, journalSyncs, snapshotReads } = installGates(cluster, slow)

    // The follower begins a snapshot of its own, which waits for its rename. It then falls so far behind that it starts
    // to fetch the leader's snapshot.
    ownSnapshotRename.closed = true
    cluster.puts(1, 50)
    cluster.isolate(slow)
    cluster.puts(51, 200)
    cluster.heal()
    expect(cluster.run(1_000, () => disk.files.has('snapshot-incoming'))).toBe(true)

    // Both snapshots get their final names. The journal's record of the older one cannot become durable yet.
    journalSyncs.closed = true
    snapshotReads.closed = true
    ownSnapshotRename.open()
    expect(cluster.run(1_000, () => snapshotsOf(cluster, slow).length === 2)).toBe(true)
    const newest = Math.max(...snapshotsOf(cluster, slow))

    // The follower adopts the leader's snapshot, but cannot read it yet. Only now does the record of its own snapshot
    // become durable. The cleanup that follows must keep the newer file.
    cluster.run(5)
    journalSyncs.open()
    cluster.run(100)
    expect(snapshotsOf(cluster, slow)).toEqual([newest])

    snapshotReads.open()
    cluster.run(10)
    restartAndRun(cluster, slow)
    expect(errorsLoggedBy(cluster, slow)).toEqual([])
    expect(cluster.runUntilAgreed()).toBe(true)
  })
})
