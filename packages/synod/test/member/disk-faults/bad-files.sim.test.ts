import { describe, expect, it } from 'vitest'
import { numbersFromTo, TallyCluster } from '../../fixtures/member/tally-cluster.ts'

// A Raft member starts on a disk with half-written, corrupt or foreign files. It discards them, is repaired by its
// peers, or refuses to start. Pitfalls are listed by number in verify/pitfalls.md.
//
// The simulated cluster replicates a list of numbers. `put(member, number, timeout?)` appends one, and returns its
// position or the failure. `puts(from, to)` appends a range of them at the leader. `run(ms, until)` returns whether
// `until` became true in that time.

/** "SYNR", with which each journal record begins. */
const recordMagic = 0x524e5953
/** Journal records begin at multiples of this many bytes. */
const recordAlignment = 8

/** Returns the offset of the record at about this fraction of the segment's records. */
function recordOffsetAt(journal: Uint8Array, fraction: number): number {
  const view = new DataView(journal.buffer, journal.byteOffset, journal.byteLength)
  const records: number[] = []
  for (let at = 0; at + 4 <= journal.length; at += recordAlignment) {
    if (view.getUint32(at, true) === recordMagic) records.push(at)
  }
  return records[Math.floor(records.length * fraction)] ?? 0
}

describe('a member', () => {
  it('pitfall A11: a half-written snapshot does not prevent a restart', () => {
    const cluster = new TallyCluster()
    cluster.startAll()

    // Cut the power of a member when it writes a snapshot, which it does under a temporary name.
    const temporaryName = 'snapshot-aside'
    const plannedCuts = 6
    let cuts = 0
    cluster.onDisk = (node, operation) => {
      const isWritingSnapshot = operation === 'write' && node.disk.files.has(temporaryName)
      if (!isWritingSnapshot || cuts === plannedCuts) return

      cuts++
      cluster.powerCut(node.id)
      cluster.schedule.after(30, () => cluster.start(node.id))
    }

    // Keep writing, so that snapshots become due. A write may time out, because members go down meanwhile.
    for (let value = 1; value <= 400; value++) {
      const writer = cluster.members.find((id) => cluster.member(id)?.phase === 'running') ?? 'a'
      if (cluster.member(writer) !== undefined) cluster.put(writer, value, 300)
      cluster.run(5)
    }

    expect(cuts).toBe(plannedCuts)
    cluster.run(3_000)
    for (const id of cluster.members) expect(cluster.node(id).halted).toBeUndefined()
    expect(cluster.runUntilAgreed()).toBe(true)
  })
})

describe('disk faults', () => {
  it('pitfall A8: a corrupt record before the tail stops a member from voting and serving until it is repaired', () => {
    const cluster = new TallyCluster()
    cluster.startAll()
    cluster.puts(1, 25)
    const [victim = 'b', other = 'c'] = cluster.followers()
    cluster.run(100)
    cluster.kill(victim)

    // Damage four bytes shortly after the start of a record. It is 70 % into the journal, so intact records follow it.
    const journal = cluster.node(victim).disk.files.get('journal-0000000001')?.bytes ?? new Uint8Array(0)
    const damage = { offset: recordOffsetAt(journal, 0.7) + 60, bytes: 4 }
    cluster.node(victim).disk.corrupt('journal-0000000001', damage.offset, damage.bytes)

    // The victim does not vote, so it cannot help elect a leader.
    const leader = cluster.leader() ?? 'a'
    cluster.kill(leader)
    cluster.start(victim)
    cluster.run(3_000)
    expect(cluster.logs.some((line) => line.startsWith(`${victim} error the disk has lost records`))).toBe(true)
    expect(cluster.runningMember(victim).status.repairing).toBe(true)
    expect(cluster.leader()).toBeUndefined()

    // Once the two others are a quorum again, they repair it.
    cluster.start(leader)
    expect(cluster.run(10_000, () => cluster.member(victim)?.status.repairing === false)).toBe(true)
    expect(cluster.runUntilAgreed()).toBe(true)
    expect(cluster.logs).toContain(`${victim} info repair complete: the lost data was recovered from peers`)

    // Now it votes again.
    cluster.kill(leader)
    expect(cluster.run(10_000, () => cluster.leader() !== undefined)).toBe(true)
    expect(cluster.put(other, 31)).toBeTypeOf('number')

    // The hole is still in its journal, but is known to be repaired.
    cluster.logs.length = 0
    cluster.kill(victim)
    cluster.start(victim)
    cluster.run(2_000)
    expect(cluster.runningMember(victim).status.repairing).toBe(false)
    expect(cluster.logs).toContain(`${victim} info the journal has a gap, but the log is complete without it`)
    expect(cluster.logs).not.toContain(`${victim} error the journal has a gap that needs a repair`)
  })

  it('a member with a damaged snapshot is repaired by its peers', () => {
    const cluster = new TallyCluster()
    cluster.startAll()
    cluster.puts(1, 200)
    const [victim = 'b'] = cluster.followers()
    cluster.run(200)

    // The 200 writes have led to a snapshot. Damage some bytes inside its file while the member is down.
    cluster.kill(victim)
    const snapshot = [...cluster.node(victim).disk.files.keys()].find((name) => /^snapshot-\d/.test(name)) ?? ''
    const damage = { offset: 60, bytes: 8 }
    cluster.node(victim).disk.corrupt(snapshot, damage.offset, damage.bytes)

    cluster.start(victim)
    cluster.run(5)

    expect(cluster.run(20_000, () => cluster.member(victim)?.status.repairing === false)).toBe(true)
    expect(cluster.runUntilAgreed()).toBe(true)
    expect(cluster.machines.get(victim)?.operations).toEqual(numbersFromTo(1, 200))
  })

  it('a directory from another cluster is refused, and the error names both IDs', () => {
    const cluster = new TallyCluster()
    cluster.startAll()
    cluster.kill('a')

    // Start a member of the cluster …ff on the disk of a, whose cluster has the ID …c1.
    const stranger = new TallyCluster({ options: { cluster: '00000000000000ff' } })
    Object.assign(stranger.node('a'), { disk: cluster.node('a').disk })
    stranger.start('a')
    stranger.run(100)

    expect(stranger.node('a').halted).toMatchObject({ code: 'incompatible' })
    expect(stranger.node('a').halted?.message).toContain('00000000000000c1')
    expect(stranger.node('a').halted?.message).toContain('00000000000000ff')
  })
})
