import { describe, expect, it, vi } from 'vitest'
import { PbftStatus } from '../../../src/protocols/pbft/status.ts'
import type { VirtualDisk } from '../../../src/simulator/index.ts'
import { addVoterAndWait, startWithFiveWrites } from '../../fixtures/member/membership-changes.ts'
import { TallyCluster } from '../../fixtures/member/tally-cluster.ts'

// A member that was added knows its peers only from its journal. If it loses those records, the leader repairs it, or
// else it halts and says what to do.
//
// Each journal record has a header, then the engine's fields ("control"), and then the commands ("payload"). The header
// says how far the journal was synced, so recovery can tell corruption before that point from a torn write. An idle
// journal appends a record for only that purpose, a _mark_. See docs/contribute/formats.md.
//
// The simulated cluster replicates a list of numbers. `put(member, number, timeout?)` appends one, and returns its
// position or the failure. `puts(from, to)` appends a range of them at the leader. `run(ms, until)` returns whether
// `until` became true in that time.

const segment = 'journal-0000000001'
const recordHeaderBytes = 40

function segmentOf(disk: VirtualDisk, name: string): Buffer {
  return Buffer.from(disk.files.get(name)?.bytes ?? [])
}

/** The offsets of the records in a segment. Each record begins with the letters SYNR. */
function recordsOf(disk: VirtualDisk, name: string = segment): number[] {
  return [...segmentOf(disk, name).toString('latin1').matchAll(/SYNR/g)].map(({ index }) => index)
}

/**
 * Corrupts all records of each segment, but in the last one only the control. Its header proves that the earlier ones
 * were synced.
 */
function corruptAllButLastHeader(disk: VirtualDisk): void {
  const segments = [...disk.files.keys()].filter((name) => name.startsWith('journal-'))

  for (const name of segments) {
    const records = recordsOf(disk, name)
    const first = records.at(0)
    const last = records.at(-1)
    if (first === undefined || last === undefined) continue

    disk.corrupt(name, first, last - first)
    disk.corrupt(name, last + recordHeaderBytes, 1)
  }
}

describe('a joined member that has lost its membership records', () => {
  // The records from `first` up to but excluding `end` are corrupted. They are counted from 0, and -1 is the last one.
  // In both cases, the damage includes the entries from which d has learned the membership.
  it.each([
    { lost: 'the first entries', first: 2, end: 3 },
    { lost: 'everything but the final mark', first: 0, end: -1 },
  ])('is repaired by the leader after losing $lost, and can then lead', ({ first, end }) => {
    const cluster = startWithFiveWrites()
    addVoterAndWait(cluster, 'd')
    cluster.run(100)
    cluster.kill('d')

    const { disk } = cluster.node('d')
    const records = recordsOf(disk)
    const offsetOf = (record: number): number => records.at(record) ?? 0
    disk.corrupt(segment, offsetOf(first), offsetOf(end) - offsetOf(first))

    // While no peer reaches it, d knows no membership at all.
    for (const id of ['a', 'b', 'c']) cluster.dropMessages({ from: id, to: 'd' })
    cluster.start('d')
    cluster.run(500)
    expect(cluster.node('d').halted).toBeUndefined()
    const { repairing, membership } = cluster.runningMember('d').status
    expect(repairing).toBe(true)
    expect(membership.voters).toEqual([])
    expect(cluster.runningMember('d').health.condition).toBe('repairing')

    cluster.heal()
    expect(cluster.run(10_000, () => !cluster.runningMember('d').status.repairing)).toBe(true)

    // The leader must first learn from d's next health report that d is repaired.
    cluster.run(50)
    cluster.runningMember(cluster.leader() ?? 'a').transfer('d')
    expect(cluster.run(5_000, () => cluster.runningMember('d').status.leading)).toBe(true)
    expect(cluster.put('d', 6)).toBe(6)
    expect(cluster.read('d')).toEqual([1, 2, 3, 4, 5, 6])
  })
})

describe('a member that may have voted, and has lost its whole journal', () => {
  /** Restarts d without its records. With Multi-Paxos it has joined, and with PBFT it is one of four initial members. */
  function afterLoss(engine: 'multi-paxos' | 'pbft'): TallyCluster {
    const cluster = new TallyCluster({ engine })
    cluster.startAll()
    if (engine === 'multi-paxos') addVoterAndWait(cluster, 'd')

    // Kill d before it writes a mark, so that its last record has contents to corrupt. No entry then stays readable.
    cluster.puts(6, 9)
    expect(cluster.run(1_000, () => cluster.runningMember('d').applied === cluster.runningMember('a').applied)).toBe(
      true,
    )
    cluster.kill('d')

    const { disk } = cluster.node('d')
    corruptAllButLastHeader(disk)

    cluster.start('d')
    cluster.run(100)
    return cluster
  }

  it('is repaired by the leader with Multi-Paxos', () => {
    const cluster = afterLoss('multi-paxos')

    expect(cluster.run(10_000, () => cluster.logs.some((line) => line.startsWith('d info repair complete')))).toBe(true)
    expect(cluster.read('d')).toEqual([6, 7, 8, 9])
  })

  it('halts with PBFT if the engine knows no voters, because waiting cannot help', () => {
    // The segment's head still names the voters here, so the test plays the verdict of a replica that has lost it too.
    using verdict = vi.spyOn(PbftStatus.prototype, 'unrepairable', 'get').mockImplementation(function (
      this: PbftStatus,
    ) {
      return this.repairing
    })

    const cluster = afterLoss('pbft')

    expect(verdict).toHaveBeenCalled()
    expect(cluster.node('d').halted).toMatchObject({
      code: 'corrupt',
      message: expect.stringMatching(/does not name the other members: remove this member and add it again/),
    })
  })
})
