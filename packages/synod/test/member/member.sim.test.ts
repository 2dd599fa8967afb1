import { beforeEach, describe, expect, it } from 'vitest'
import type { Failure } from '../../src/core/index.ts'
import { TallyCluster as Cluster } from '../fixtures/member/tally-cluster.ts'
import { tallyOperation } from '../../src/testing/tally-machine.ts'

// Goal: a member keeps its basic promises to clients, also when leaders change and disks fail. Method: three Raft
// members in the simulator. The pitfalls in the titles are described in docs/contribute/pitfalls.md.
//
// The members of a `TallyCluster` replicate a list of numbers. The cluster has these helpers:
//
// - `put(member, number, timeout?)` appends a number, and returns its position or the failure.
// - `puts(from, to)` appends a range of numbers, by default at the leader.
// - `read(member)` returns the list.
// - `present(id)` returns a running member. Its `submit` and `read` do not wait, but report to callbacks.
// - `run(ms, until?)` advances the simulated time, and returns whether `until` became true.
// - `agree()` runs until all members have the same list.

const nodes = ['a', 'b', 'c']
const ignored = { applied: () => undefined, failed: () => undefined, readable: () => undefined }
/** The offset of a message's type in a frame. The type is 0 for the engine's messages. */
const messageTypeOffset = 12
/** "SYNR", with which each journal record begins. */
const recordMagic = 0x524e5953

function numbers(from: number, to: number): number[] {
  return Array.from({ length: to - from + 1 }, (_, i) => from + i)
}

describe('a member', () => {
  let cluster: Cluster
  beforeEach(() => {
    cluster = new Cluster()
  })

  it('accepts writes and reads on any member, and reads see every acknowledged write', () => {
    cluster.startAll()

    for (let value = 1; value <= 30; value++) expect(cluster.put(nodes[value % 3] ?? 'a', value)).toBe(value)
    for (const id of nodes) expect(cluster.read(id)).toEqual(numbers(1, 30))
  })

  it('proposes a second command once it is as large as the first, or the first is decided', () => {
    // A member batches operations into commands, and each command is one log entry. Slow syncs keep the commands
    // undecided for 50 ms.
    cluster.startAll()
    cluster.run(500)
    for (const id of nodes) cluster.node(id).disk.faults.syncTime = 50
    const leader = cluster.present(cluster.leader() ?? 'a')
    const { lastIndex } = leader.status

    /** Submits these values in one tick, and runs for `time`. Returns the number of new entries so far. */
    const entriesAfter = (values: number[], time: number): number => {
      for (const value of values) leader.submit(tallyOperation(value), ignored)
      leader.flush()
      cluster.run(time)
      return leader.status.lastIndex - lastIndex
    }

    expect(entriesAfter([1, 2, 3], 2)).toBe(1)
    // The second command waits until it has three operations too.
    expect(entriesAfter([4, 5], 2)).toBe(1)
    expect(entriesAfter([6], 2)).toBe(2)
    // The third waits for a decision.
    expect(entriesAfter([7], 2)).toBe(2)
    expect(entriesAfter([], 500)).toBe(3)
  })

  it('applies requests in flight exactly once when the leader dies, without waiting for a timeout', () => {
    cluster.startAll()
    const leader = cluster.leader() ?? 'a'
    const [follower = 'b'] = cluster.followers()

    // Submit in quick succession, so that the requests are at different stages when the leader dies.
    const answers: (number | Failure)[] = []
    for (let value = 1; value <= 20; value++) {
      const context = {
        applied: (position: number) => void answers.push(position),
        failed: (error: Failure) => void answers.push(error),
        readable: () => undefined,
      }
      cluster.present(follower).submit(tallyOperation(value), context)
      cluster.run(0.3)
    }

    cluster.kill(leader)
    const before = cluster.now
    cluster.run(20_000, () => answers.length === 20)

    expect(cluster.now - before).toBeLessThan(3_000)
    expect(answers.every((answer) => typeof answer === 'number')).toBe(true)
    expect(cluster.machines.get(follower)?.operations.toSorted((x, y) => x - y)).toEqual(numbers(1, 20))
  })

  it('pitfall G2: reports Rejected if no leader accepted a write, and Unknown if one may have', () => {
    cluster.startAll()
    cluster.puts(1, 3)
    const [follower = 'b', other = 'c'] = cluster.followers()
    const leader = cluster.leader() ?? 'a'

    // The leader appends the write, but cannot commit it.
    cluster.isolate(leader)
    const unknown = cluster.put(leader, 50)
    expect(unknown).toMatchObject({ name: 'Unknown' })

    // Without a quorum, there is no leader that could accept the next write.
    cluster.run(5_000)
    cluster.kill(other)
    cluster.run(5_000)
    const rejected = cluster.put(follower, 60)
    expect(rejected).toMatchObject({ name: 'Rejected', detail: { code: 'no-leader' } })

    cluster.heal()
    cluster.start(other)
    expect(cluster.agree()).toBe(true)
    expect(cluster.machines.get(other)?.operations).not.toContain(60)
  })

  it('rejects operations beyond its limit', () => {
    cluster.startAll()
    const [follower = 'b'] = cluster.followers()
    cluster.isolate(follower)
    const failures: Failure[] = []
    const context = {
      applied: () => undefined,
      failed: (error: Failure) => void failures.push(error),
      readable: () => undefined,
    }

    // At most 5,000 operations may wait, and none completes while the member is isolated.
    for (let value = 1; value <= 5_010; value++) cluster.present(follower).submit(tallyOperation(value), context)
    cluster.run(10)

    expect(failures).toHaveLength(10)
    expect(failures[0]).toMatchObject({ name: 'Rejected', detail: { code: 'overloaded' } })
  })

  it('pitfalls D2, D3: a deposed leader serves no stale read, and retries it with the new leader', () => {
    cluster.startAll()
    cluster.puts(1, 5)
    const old = cluster.leader() ?? 'a'

    cluster.isolate(old)
    let answered: readonly number[] | undefined
    cluster.present(old).read({ ...ignored, readable: (all) => (answered = [...all]) })

    cluster.run(3_000)
    expect(cluster.present(old).status.leading).toBe(false)
    const elsewhere = nodes.find((id) => id !== old && cluster.present(id).status.leading) ?? 'a'
    expect(elsewhere).not.toBe(old)
    expect(cluster.put(elsewhere, 6)).toBe(6)
    expect(answered).toBeUndefined()

    cluster.heal()
    cluster.run(5_000, () => answered !== undefined)
    expect(answered).toEqual(numbers(1, 6))
  })

  it('pitfall D4: a follower serves a read only after it has applied the read index', () => {
    cluster.startAll()
    cluster.puts(1, 10)
    const [slow = 'b'] = cluster.followers()
    const leader = cluster.leader() ?? 'a'

    // Drop the leader's protocol messages to this follower, but not the read index response.
    const isProtocol = (frame: Uint8Array): boolean => frame[messageTypeOffset] === 0
    cluster.onFrame = (from, to, frame) => !(from === leader && to === slow && isProtocol(frame))
    expect(cluster.put(leader, 11)).toBe(11)

    let answered: readonly number[] | undefined
    cluster.present(slow).read({ ...ignored, readable: (all) => (answered = [...all]) })
    cluster.run(20)
    expect(answered).toBeUndefined()

    cluster.onFrame = undefined
    cluster.run(5_000, () => answered !== undefined)
    expect(answered).toEqual(numbers(1, 11))
  })

  it('catches up from a chunked snapshot after a long absence', () => {
    cluster.startAll()
    cluster.puts(1, 5)
    const [away = 'b', here = 'c'] = cluster.followers()
    cluster.kill(away)
    cluster.puts(6, 400, () => here)

    cluster.start(away)

    expect(cluster.agree()).toBe(true)
    expect(cluster.machines.get(away)?.operations).toEqual(numbers(1, 400))
    expect(cluster.logs).toContain(`${away} info installed a snapshot`)
  })

  it('pitfall F4: a client whose command is covered by an installed snapshot gets Unknown promptly', () => {
    cluster.startAll()
    const [away = 'b', here = 'c'] = cluster.followers()
    let answer: unknown
    cluster.present(away).submit(tallyOperation(1000), {
      applied: (position) => (answer = position),
      failed: (error) => (answer = error),
      readable: () => undefined,
    })

    // The command reaches the leader and is committed, but its origin never hears of that.
    cluster.run(0.2)
    for (const other of nodes) cluster.cut.add(`${other}>${away}`)
    cluster.puts(1, 300, () => here)
    expect(answer).toBeUndefined()

    cluster.heal()
    const healed = cluster.now
    cluster.run(20_000, () => answer !== undefined)

    expect(answer).toMatchObject({ name: 'Unknown' })
    expect(cluster.now - healed).toBeLessThan(3_000)
    expect(cluster.logs).toContain(`${away} info installed a snapshot`)
  })

  it('pitfall A13: a cluster of one acknowledges nothing before it is on the disk', () => {
    const alone = new Cluster({ nodes: ['a'] })
    alone.start('a')
    alone.run(5_000, () => alone.leader() === 'a')
    alone.node('a').disk.faults.syncTime = 500

    let answer: unknown
    const asked = alone.now
    alone.present('a').submit(tallyOperation(1), {
      applied: (position) => (answer = position),
      failed: (error) => (answer = error),
      readable: () => undefined,
    })
    alone.run(400)
    expect(answer).toBeUndefined()

    alone.run(5_000, () => answer !== undefined)
    expect(answer).toBe(1)
    expect(alone.now - asked).toBeGreaterThanOrEqual(500)
  })

  it('pitfall F1: a member that needs a snapshot catches up despite repeated interruptions', () => {
    cluster.startAll()
    const [away = 'b', here = 'c'] = cluster.followers()
    cluster.kill(away)
    cluster.puts(1, 1500, () => here)

    // Until it has installed the snapshot, the member is connected for only 7 ms at a time.
    cluster.start(away)
    for (let i = 0; i < 200 && cluster.present(away).applied === 0; i++) {
      cluster.run(7)
      cluster.isolate(away)
      cluster.run(20)
      cluster.heal()
    }

    expect(cluster.agree()).toBe(true)
    // The interruptions have caused few elections, if any.
    const leader = cluster.leader() ?? 'a'
    expect(cluster.present(leader).status.term).toBeLessThan(5)
  })

  it('pitfall A11: a half-written snapshot does not prevent a restart', () => {
    cluster.startAll()

    // Cut the power of a member when it writes a snapshot, which it does under a temporary name. Do that six times.
    let cuts = 0
    cluster.onDisk = (node, operation) => {
      if (operation !== 'write' || !node.disk.files.has('snapshot-aside') || cuts > 5) return
      cuts++
      cluster.powerCut(node.id)
      cluster.schedule.after(30, () => cluster.start(node.id))
    }

    for (let value = 1; value <= 400; value++) {
      const home = nodes.find((id) => cluster.member(id)?.phase === 'running') ?? 'a'
      if (cluster.member(home) !== undefined) cluster.put(home, value, 300)
      cluster.run(5)
    }

    expect(cuts).toBeGreaterThan(5)
    cluster.run(3_000)
    for (const id of nodes) expect(cluster.node(id).halted).toBeUndefined()
    expect(cluster.agree()).toBe(true)
  })

  it('completes requests in flight and transfers leadership when it is stopped', () => {
    cluster.startAll()
    cluster.puts(1, 3)
    const leader = cluster.leader() ?? 'a'
    let answered: number | undefined
    let stopped = false

    cluster.present(leader).submit(tallyOperation(4), {
      applied: (position) => (answered = position),
      failed: () => undefined,
      readable: () => undefined,
    })
    cluster.present(leader).stop(() => (stopped = true))
    cluster.run(2_000, () => stopped)

    expect(stopped).toBe(true)
    expect(answered).toBe(4)
    expect(cluster.present(leader).status.leading).toBe(false)
  })
})

describe('disk faults', () => {
  it('a full disk rejects writes, allows reads and votes, and recovers automatically', () => {
    const cluster = new Cluster()
    cluster.startAll()
    cluster.puts(1, 20)

    let value = 20
    let refusal: number | Failure | undefined

    // No disk can grow any more. Write until the prepared segments are used up.
    const used = (id: string): number =>
      [...cluster.node(id).disk.files.values()].reduce((sum, { bytes }) => sum + bytes.length, 0)
    for (const id of nodes) cluster.node(id).disk.faults.capacity = used(id)
    for (let i = 0; i < 2_000 && typeof refusal !== 'object'; i++) {
      refusal = cluster.put(cluster.leader() ?? 'a', ++value, 3_000)
    }
    expect(refusal).toMatchObject({ name: 'Rejected', detail: { code: 'no-space' } })

    const leader = cluster.leader() ?? 'a'
    expect(cluster.read(leader)).toBeInstanceOf(Array)
    cluster.kill(leader)
    expect(cluster.run(10_000, () => cluster.leader() !== undefined)).toBe(true)

    cluster.start(leader)
    for (const id of nodes) cluster.node(id).disk.faults.capacity = Infinity
    cluster.run(20_000)
    expect(typeof cluster.put(leader, ++value)).toBe('number')
    for (const id of nodes) expect(cluster.node(id).halted).toBeUndefined()
  })

  it('pitfall D7: a leader whose sync hangs transfers leadership, although it still sends heartbeats', () => {
    const cluster = new Cluster()
    cluster.startAll()
    const leader = cluster.leader() ?? 'a'

    cluster.node(leader).disk.faults.syncTime = 5_000
    cluster.present(leader).submit(tallyOperation(1), ignored)

    expect(cluster.run(2_000, () => cluster.leader() !== undefined && cluster.leader() !== leader)).toBe(true)
    expect(cluster.put(cluster.leader() ?? 'a', 2)).toBe(2)
    cluster.run(1_000)
    expect(cluster.leader()).not.toBe(leader)
  })

  it('pitfall A8: a corrupt record before the tail stops a member from voting and serving until it is repaired', () => {
    const cluster = new Cluster()
    cluster.startAll()
    cluster.puts(1, 25)
    const [victim = 'b', other = 'c'] = cluster.followers()
    cluster.run(100)
    cluster.kill(victim)

    // Damage four bytes inside a record that has intact records after it.
    const journal = cluster.node(victim).disk.files.get('journal-0000000001')?.bytes ?? new Uint8Array(0)
    const at = recordOffsetAt(journal, 0.7)
    cluster.node(victim).disk.corrupt('journal-0000000001', at + 60, 4)

    // The victim does not vote, so it cannot help elect a leader.
    const leader = cluster.leader() ?? 'a'
    cluster.kill(leader)
    cluster.start(victim)
    cluster.run(3_000)
    expect(cluster.logs.some((line) => line.startsWith(`${victim} error the disk has lost records`))).toBe(true)
    expect(cluster.present(victim).status.repairing).toBe(true)
    expect(cluster.leader()).toBeUndefined()

    cluster.start(leader)
    expect(cluster.run(10_000, () => cluster.member(victim)?.status.repairing === false)).toBe(true)
    expect(cluster.agree()).toBe(true)
    expect(cluster.logs).toContain(`${victim} info repair complete: the lost data was recovered from peers`)

    // Now it votes again.
    cluster.kill(leader)
    expect(cluster.run(10_000, () => cluster.leader() !== undefined)).toBe(true)
    expect(typeof cluster.put(other, 31)).toBe('number')

    // The hole is still in its journal, but is known to be repaired.
    cluster.logs.length = 0
    cluster.kill(victim)
    cluster.start(victim)
    cluster.run(2_000)
    expect(cluster.present(victim).status.repairing).toBe(false)
    expect(cluster.logs).toContain(`${victim} info the journal has a gap, but the log is complete without it`)
    expect(cluster.logs).not.toContain(`${victim} error the journal has a gap that needs a repair`)
  })

  it('a member with a damaged snapshot is repaired by its peers', () => {
    const cluster = new Cluster()
    cluster.startAll()
    cluster.puts(1, 200)
    const [victim = 'b'] = cluster.followers()
    cluster.run(200)

    cluster.kill(victim)
    const snapshot = [...cluster.node(victim).disk.files.keys()].find((name) => /^snapshot-\d/.test(name)) ?? ''
    // Damage eight bytes at offset 60.
    cluster.node(victim).disk.corrupt(snapshot, 60, 8)

    cluster.start(victim)
    cluster.run(5)

    expect(cluster.run(20_000, () => cluster.member(victim)?.status.repairing === false)).toBe(true)
    expect(cluster.agree()).toBe(true)
    expect(cluster.machines.get(victim)?.operations).toEqual(numbers(1, 200))
  })

  it('pitfall A5: a member whose sync fails halts with a clear message, and acknowledges nothing', () => {
    const cluster = new Cluster()
    cluster.startAll()
    cluster.puts(1, 3)
    const leader = cluster.leader() ?? 'a'
    cluster.node(leader).disk.faults.failsSync = (name) => name.startsWith('journal')

    let answer: unknown
    cluster.present(leader).submit(tallyOperation(4), {
      applied: (position) => (answer = position),
      failed: (error) => (answer = error),
      readable: () => undefined,
    })

    expect(cluster.run(5_000, () => cluster.node(leader).halted !== undefined)).toBe(true)
    expect(cluster.node(leader).halted).toMatchObject({
      code: 'disk',
      message: expect.stringContaining('input/output error'),
    })

    cluster.run(100)
    expect(typeof answer).not.toBe('number')
    expect(cluster.run(5_000, () => cluster.leader() !== undefined)).toBe(true)
  })

  it('a directory from another cluster is refused, and the error names both IDs', () => {
    const cluster = new Cluster()
    cluster.startAll()
    cluster.kill('a')

    // Start a member of the cluster …ff on the disk of a, whose cluster has the ID …c1.
    const stranger = new Cluster({ options: { cluster: '00000000000000ff' } })
    Object.assign(stranger.node('a'), { disk: cluster.node('a').disk })
    stranger.start('a')
    stranger.run(100)

    expect(stranger.node('a').halted).toMatchObject({ code: 'incompatible' })
    expect(stranger.node('a').halted?.message).toContain('00000000000000c1')
    expect(stranger.node('a').halted?.message).toContain('00000000000000ff')
  })
})

/** Returns the offset of the record at about this fraction of the segment's records. */
function recordOffsetAt(journal: Uint8Array, part: number): number {
  const view = new DataView(journal.buffer, journal.byteOffset, journal.byteLength)
  const records: number[] = []
  for (let at = 0; at + 4 <= journal.length; at += 8) {
    if (view.getUint32(at, true) === recordMagic) records.push(at)
  }
  return records[Math.floor(records.length * part)] ?? 0
}
