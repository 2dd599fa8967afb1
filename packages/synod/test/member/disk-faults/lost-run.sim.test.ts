import { describe, expect, it } from 'vitest'
import type { NodeId } from '../../../src/core/index.ts'
import { BackgroundClient, restartAndRun } from '../../fixtures/member/background-client.ts'
import { messageIn } from '../../fixtures/member/frames.ts'
import { TallyCluster } from '../../fixtures/member/tally-cluster.ts'

// A member numbers the commands that it forwards, and recognizes its own by those numbers when they are decided. So it
// must not reuse a number after a restart, even if its journal has lost all records of the previous _run_, which is
// the life of one process. (`cluster.run(ms)` is unrelated: it lets simulated time pass.)
//
// The simulated cluster replicates a list of numbers. `puts(from, to)` appends a range of them at the leader. `onFrame`
// sees each message between members, and drops it by returning false.

/** Returns a copy of this machine's journal files. */
function journalOf(cluster: TallyCluster, id: NodeId): Map<string, Uint8Array> {
  const files = [...cluster.node(id).disk.files].filter(([name]) => name.startsWith('journal-'))
  return new Map(files.map(([name, { bytes }]) => [name, bytes.slice()]))
}

/** Corrupts everything that was written to the journal since the copy `before`. Returns the number of bytes. */
function damageSince(cluster: TallyCluster, id: NodeId, before: ReadonlyMap<string, Uint8Array>): number {
  let damaged = 0
  for (const [name, bytes] of journalOf(cluster, id)) {
    const earlier = before.get(name)
    if (earlier === undefined) continue

    const differs = (byte: number, at: number): boolean => byte !== earlier[at]
    const from = bytes.findIndex(differs)
    const to = bytes.findLastIndex(differs)
    if (from < 0) continue

    cluster.node(id).disk.corrupt(name, from, to - from + 1)
    damaged += to - from + 1
  }
  return damaged
}

describe('after a restart', () => {
  it('no sequence number is reused, even if all records of the previous run are lost', () => {
    const cluster = new TallyCluster({ seed: 5 })
    cluster.startAll()
    cluster.puts(1, 5)
    const [follower = 'b'] = cluster.followers()
    cluster.run(100)

    // Copy the journal, and start the run whose records will be lost.
    const before = journalOf(cluster, follower)
    restartAndRun(cluster, follower)
    // This client does not wait for responses. Its `outcomes` collects each value's position in the list, or its
    // failure.
    const client = new BackgroundClient(cluster)

    // Record the checksums of the commands that the follower forwards, by sequence number. A number with two checksums
    // has been used for two different commands.
    const checksumsBySequence = new Map<number, Set<number>>()
    cluster.onFrame = (from, _, frame) => {
      const message = messageIn(frame)
      if (from !== follower || message.type !== 'forward') return true
      const { sequence, checksum } = message.command
      checksumsBySequence.set(sequence, (checksumsBySequence.get(sequence) ?? new Set()).add(checksum))
      return true
    }

    // This run forwards three commands.
    for (const value of [100, 101, 102]) {
      client.submit(follower, value)
      cluster.run(30)
    }
    cluster.run(100)

    // Destroy everything that this run has written to the journal, and start the next run.
    cluster.kill(follower)
    const damagedBytes = damageSince(cluster, follower, before)
    expect(damagedBytes).toBeGreaterThan(0)
    cluster.start(follower)
    cluster.run(10_000, () => cluster.runningMember(follower).phase === 'running')

    // The leader resends the lost entries, so the follower meets its old commands while it waits for these new ones.
    // If a new command had an old number, its caller would be given the old command's position.
    for (const value of [200, 201, 202]) {
      client.submit(follower, value)
      cluster.run(8)
    }
    cluster.run(9_000)

    expect([...client.outcomes.keys()]).toEqual([100, 101, 102, 200, 201, 202])
    // The first three values have a number each, and the last three, which may share a command, at least one more.
    expect(checksumsBySequence.size).toBeGreaterThanOrEqual(4)
    const reusedNumbers = [...checksumsBySequence].filter(([, checksums]) => checksums.size > 1)
    expect(reusedNumbers).toEqual([])
    expect(cluster.runUntilAgreed()).toBe(true)
    expect(client.valuesAcknowledgedAtWrongPosition(follower)).toEqual([])
  })
})
