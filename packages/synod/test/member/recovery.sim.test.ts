import { describe, expect, it } from 'vitest'
import {
  crc32,
  DiskError,
  openFrame,
  seeded,
  simpleMembership,
  type Failure,
  type Index,
  type Milliseconds,
  type NodeId,
} from '../../src/core/index.ts'
import { readPeerMessage } from '../../src/member/index.ts'
import { raftCodec } from '../../src/protocols/raft/index.ts'
import { VirtualDisk, type DiskFaults } from '../../src/simulator/index.ts'
import { Schedule } from '../../src/simulator/plan/schedule.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'
import { TallyMachine, tallyOperation, type TallyContext } from '../../src/testing/tally-machine.ts'
import { LoneSnapshots } from '../fixtures/member/lone-snapshots.ts'

// Goal: what a member writes to its journal and snapshots is still usable after a restart, however slow disks,
// elections and snapshot transfers overlap. Method: simulated Raft members, whose disk operations are delayed or
// damaged so that one particular race occurs in each test.
//
// A journal consists of files called _segments_, each of which begins with a _head_ that repeats the member's term.
//
// The members of a `TallyCluster` replicate a list of numbers. `puts(from, to)` appends a range of them, by default at
// the leader. `present(id)` returns a running member. `run(ms, until?)` advances the simulated time, and returns
// whether `until` became true. `agree()` runs until all members have the same list.

const nodes = ['a', 'b', 'c']

/** A cluster whose disks may become slow while it runs. */
function clusterOfSlowDisks(): { cluster: TallyCluster; slowDown: (id: NodeId, syncTime: number | undefined) => void } {
  const disks = new Map<NodeId, DiskFaults>(nodes.map((id) => [id, {}]))
  const cluster = new TallyCluster({ seed: 5, disk: (id) => disks.get(id) ?? {} })
  cluster.startAll()
  const slowDown = (id: NodeId, syncTime: number | undefined): void => {
    const faults = disks.get(id)
    if (faults === undefined) return
    if (syncTime === undefined) delete faults.syncTime
    else faults.syncTime = syncTime
  }
  return { cluster, slowDown }
}

/** A client with many requests in flight. */
class Client {
  readonly answers: Map<number, number | Failure> = new Map()
  private readonly cluster: TallyCluster

  constructor(cluster: TallyCluster) {
    this.cluster = cluster
  }

  submit(id: NodeId, value: number): void {
    const context: TallyContext = {
      applied: (position) => void this.answers.set(value, position),
      failed: (error) => void this.answers.set(value, error),
      readable: () => undefined,
    }
    this.cluster.present(id).submit(tallyOperation(value), context)
  }

  /** Submits `count` consecutive values to the leader, one every `interval` milliseconds. */
  load(first: number, count: number, interval: number): void {
    if (count === 0) return
    const { cluster } = this
    this.submit(cluster.leader() ?? 'a', first)
    cluster.schedule.after(interval, () => this.load(first + 1, count - 1, interval))
  }

  /** Returns the values that were acknowledged at a position that holds a different value. */
  falselyAnswered(id: NodeId): number[] {
    const operations = this.cluster.machines.get(id)?.operations ?? []
    return [...this.answers].flatMap(([value, position]) =>
      typeof position === 'number' && operations[position - 1] !== value ? [value] : [],
    )
  }
}

/** The snapshots of a single member, on a disk with slow syncs. */
class SnapshotBench {
  readonly taken: Index[] = []
  readonly snapshots: LoneSnapshots
  private readonly schedule = new Schedule()

  constructor() {
    const { schedule } = this
    const disk = new VirtualDisk({
      random: seeded(1),
      alive: () => true,
      schedule: (operation, step) => schedule.after(operation === 'sync' ? 50 : 1, step),
      happened: () => undefined,
      fault: () => undefined,
    })
    const machine = new TallyMachine()
    machine.operations = [1, 2, 3]
    this.snapshots = new LoneSnapshots({
      disk,
      schedule,
      machine,
      limits: { entries: 1 },
      taken: ({ index }) => void this.taken.push(index),
    })
  }

  /** Takes a snapshot as soon as one is due, as log compaction does. */
  take(index: Index): void {
    const { taker } = this.snapshots
    // The log has grown by `index` entries and no bytes, and the limits apply in full.
    const grownBytes = 0
    const shareOfLimits = 1
    if (taker.due(index, grownBytes, shareOfLimits)) taker.take({ index, term: 1, membership: simpleMembership(['a']) })
    else this.schedule.after(1, () => this.take(index))
  }

  load(index: Index): unknown {
    let found: unknown
    this.snapshots.store.load({ index, term: 1, membership: simpleMembership(['a']) }, (outcome) => (found = outcome))
    this.run(10)
    return found
  }

  run(duration: Milliseconds): void {
    const until = this.schedule.now + duration
    let more = true
    while (more) more = this.schedule.step(until)
  }
}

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

function restart(cluster: TallyCluster, id: NodeId): void {
  cluster.kill(id)
  cluster.start(id)
  cluster.run(1_000)
}

function errorsOf(cluster: TallyCluster, id: NodeId): string[] {
  return cluster.logs.filter((line) => line.startsWith(`${id} error`))
}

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

/** Returns the indexes of the full snapshots on this machine's disk. */
function snapshotsOf(cluster: TallyCluster, id: NodeId): Index[] {
  return [...cluster.node(id).disk.files.keys()].flatMap((name) => {
    const index = /^snapshot-(\d+)-\d+$/.exec(name)?.[1]
    return index === undefined ? [] : [Number(index)]
  })
}

describe('after a restart', () => {
  it('a segment is readable if it was started while records of an older term waited for a slow disk', () => {
    const { cluster, slowDown } = clusterOfSlowDisks()
    const client = new Client(cluster)
    const [slow = 'b'] = cluster.followers()

    for (let round = 0; round < 6; round++) {
      // More than half a segment's worth waits behind one sync, so every second round or so the next segment begins.
      slowDown(slow, 200)
      client.load(1_000 * round, 100, 1)
      cluster.run(110)

      // While those records wait, start a new term, which the next segment's head records.
      cluster.present(cluster.leader() ?? 'a').transfer()
      cluster.run(300)

      slowDown(slow, undefined)
      cluster.run(500)
      restart(cluster, slow)
      expect(cluster.present(slow).phase).toBe('running')
    }

    expect(cluster.agree()).toBe(true)
  })

  it('a command is intact if its operations were requeued while it waited for the disk', () => {
    const { cluster, slowDown } = clusterOfSlowDisks()
    const client = new Client(cluster)
    const old = cluster.leader() ?? 'a'
    cluster.puts(1, 5)

    // The leader's syncs become slow, and its messages stop reaching the followers, which elect a new leader.
    slowDown(old, 1_500)
    for (const id of cluster.followers()) cluster.cut.add(`${old}>${id}`)
    // The first command's sync is in progress, so the second one waits behind it.
    client.submit(old, 100)
    cluster.run(5)
    client.submit(old, 101)
    cluster.run(700, () => nodes.some((id) => id !== old && cluster.present(id).status.leading))
    cluster.run(60)

    // The new leader's entry shows that both are lost. They are requeued, and later operations join their batch.
    cluster.heal()
    cluster.run(100)
    for (let value = 200; value < 206; value++) {
      client.submit(old, value)
      cluster.run(20)
    }
    cluster.run(4_000)

    slowDown(old, undefined)
    cluster.run(1_000)
    restart(cluster, old)

    expect(errorsOf(cluster, old)).toEqual([])
    // The two requeued values, and the six later ones.
    expect(client.answers.size).toBe(8)
    expect(cluster.agree()).toBe(true)
    expect(client.falselyAnswered(old)).toEqual([])
  })

  it('no sequence number is reused, even if all records of the previous run are lost', () => {
    const cluster = new TallyCluster({ seed: 5 })
    cluster.startAll()
    cluster.puts(1, 5)
    const [follower = 'b'] = cluster.followers()
    cluster.run(100)

    const before = journalOf(cluster, follower)
    restart(cluster, follower)
    const client = new Client(cluster)

    // The checksums of the commands that the follower forwards, by sequence number.
    const checksumsBySequence = new Map<number, Set<number>>()
    cluster.onFrame = (from, _, frame) => {
      const message = readPeerMessage(openFrame(frame, crc32), raftCodec)
      if (from !== follower || message.type !== 'forward') return true
      const { sequence, checksum } = message.command
      checksumsBySequence.set(sequence, (checksumsBySequence.get(sequence) ?? new Set()).add(checksum))
      return true
    }

    for (const value of [100, 101, 102]) {
      client.submit(follower, value)
      cluster.run(30)
    }
    cluster.run(100)

    cluster.kill(follower)
    expect(damageSince(cluster, follower, before)).toBeGreaterThan(0)
    cluster.start(follower)
    cluster.run(10_000, () => cluster.present(follower).phase === 'running')

    // The leader resends what was lost, so the previous run's commands are decided here a second time.
    for (const value of [200, 201, 202]) {
      client.submit(follower, value)
      cluster.run(8)
    }
    cluster.run(9_000)

    expect([...client.answers.keys()]).toEqual([100, 101, 102, 200, 201, 202])
    // The first three values have a number each, and the last three, which may share a command, at least one more.
    expect(checksumsBySequence.size).toBeGreaterThanOrEqual(4)
    expect([...checksumsBySequence].filter(([, commands]) => commands.size > 1)).toEqual([])
    expect(cluster.agree()).toBe(true)
    expect(client.falselyAnswered(follower)).toEqual([])
  })
})

describe('a snapshot', () => {
  it('reaches a follower that fetches more slowly than its leader takes new ones', () => {
    const cluster = new TallyCluster({ seed: 7 })
    cluster.startAll()
    const [slow = 'b'] = cluster.followers()
    cluster.puts(1, 400)
    cluster.isolate(slow)
    cluster.puts(401, 701)

    // Only one chunk gets through every 800 ms. Meanwhile the leader takes four snapshots.
    let lastSlot = -1
    cluster.onFrame = (_from, to, frame) => {
      if (to !== slow || readPeerMessage(openFrame(frame, crc32), raftCodec).type !== 'chunk') return true
      const slot = Math.floor(cluster.now / 800)
      const passes = slot !== lastSlot
      lastSlot = slot
      return passes
    }

    cluster.heal()
    new Client(cluster).load(702, 2_000, 5)

    expect(cluster.run(10_000, () => cluster.present(slow).applied > 701)).toBe(true)
    expect(cluster.logs).toContain(`${slow} info installed a snapshot`)
    expect(cluster.agree()).toBe(true)
  })

  it('that is unreadable right after its transfer is fetched again', () => {
    const cluster = new TallyCluster({ seed: 3 })
    cluster.startAll()
    const [slow = 'b'] = cluster.followers()

    // The first read of the fetched file fails.
    const { disk } = cluster.node(slow)
    const read = disk.read.bind(disk)
    let failures = 0
    disk.read = (name, offset, length, done) =>
      name === 'snapshot-incoming' && failures++ === 0
        ? cluster.schedule.after(1, () => done(new DiskError('unreadable', 'it is bad')))
        : read(name, offset, length, done)

    cluster.isolate(slow)
    cluster.puts(1, 200)
    cluster.heal()

    expect(cluster.agree()).toBe(true)
    expect(cluster.logs).toContain(`${slow} warn a fetched snapshot is damaged: it will be fetched again`)
    expect(cluster.present(slow).phase).toBe('running')
  })

  it('just adopted from the leader is not deleted when an older one of this member becomes durable', () => {
    const cluster = new TallyCluster({ seed: 3 })
    cluster.startAll()
    const [slow = 'b'] = cluster.followers()

    // The gates hold back three kinds of disk operations of the follower: the rename that completes its own snapshot,
    // the syncs of its journal, and the reading of a complete snapshot.
    const ownSnapshot = new Gate()
    const journal = new Gate()
    const loading = new Gate()
    const { disk } = cluster.node(slow)
    const rename = disk.rename.bind(disk)
    const sync = disk.sync.bind(disk)
    const read = disk.read.bind(disk)
    disk.rename = (from, to, done) => ownSnapshot.pass(from === 'snapshot-aside', () => rename(from, to, done))
    disk.sync = (name, done) => journal.pass(name.startsWith('journal-'), () => sync(name, done))
    disk.read = (name, ...rest) => loading.pass(/^snapshot-\d/.test(name), () => read(name, ...rest))

    // The follower begins a snapshot of its own, which waits for its rename. It then falls so far behind that it starts
    // to fetch the leader's snapshot.
    ownSnapshot.closed = true
    cluster.puts(1, 50)
    cluster.isolate(slow)
    cluster.puts(51, 200)
    cluster.heal()
    expect(cluster.run(1_000, () => disk.files.has('snapshot-incoming'))).toBe(true)

    // Both snapshots get their final names. The journal's record of the older one cannot become durable yet.
    journal.closed = true
    loading.closed = true
    ownSnapshot.open()
    expect(cluster.run(1_000, () => snapshotsOf(cluster, slow).length === 2)).toBe(true)
    const newest = Math.max(...snapshotsOf(cluster, slow))

    // The follower adopts the leader's snapshot, but cannot read it yet. Only now does the record of its own snapshot
    // become durable. The cleanup that follows must keep the newer file.
    cluster.run(5)
    journal.open()
    cluster.run(100)
    expect(snapshotsOf(cluster, slow)).toEqual([newest])

    loading.open()
    cluster.run(10)
    restart(cluster, slow)
    expect(errorsOf(cluster, slow)).toEqual([])
    expect(cluster.agree()).toBe(true)
  })

  it('that is cancelled during its rename does not affect the next one', () => {
    const bench = new SnapshotBench()
    bench.take(100)

    // The file is written and being synced when the leader's snapshot replaces the state.
    bench.run(10)
    bench.snapshots.taker.cancel()
    bench.take(300)
    bench.run(1_000)

    expect(bench.taken).toEqual([300])
    expect(bench.load(300)).toMatchObject({ index: 300 })
  })
})

describe('a leader', () => {
  it('transfers leadership if its next segment never becomes ready', () => {
    const cluster = new TallyCluster({ seed: 5 })
    cluster.startAll()
    const old = cluster.leader() ?? 'a'
    const { disk } = cluster.node(old)
    const rename = disk.rename.bind(disk)

    // Neither a new file nor a reused one can become a segment.
    disk.allocate = () => undefined
    disk.rename = (from, to, done) => (to.startsWith('journal-') ? undefined : rename(from, to, done))

    const client = new Client(cluster)
    client.load(1, 1_000, 5)
    const others = nodes.filter((id) => id !== old)
    const leads = (id: NodeId): boolean => cluster.present(id).status.leading

    expect(cluster.run(5_000, () => others.some((id) => leads(id)))).toBe(true)
    cluster.run(1_000)
    expect(leads(old)).toBe(false)
  })
})
