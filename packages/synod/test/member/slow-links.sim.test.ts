import { describe, expect, test, vi } from 'vitest'
import type { EngineName } from '../../src/assembly/names/index.ts'
import { crc32, openFrame, type NodeId } from '../../src/core/index.ts'
import { defaultMemberOptions, readPeerMessage, type MemberOptions } from '../../src/member/index.ts'
import { defaultMultiPaxosOptions } from '../../src/protocols/multi-paxos/index.ts'
import { defaultPbftOptions } from '../../src/protocols/pbft/index.ts'
import { defaultRaftOptions } from '../../src/protocols/raft/index.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// Goal: with default settings, long and narrow links break nothing, and requests take no more round trips than needed.
// Method: whole members in the simulator. All times are virtual, in milliseconds. Most bounds are written as a margin
// times the ideal value. `1.1 * x` allows a tenth more than x.
//
// The members of a `TallyCluster` replicate a list of numbers. `put(member, number, timeout?)` appends one, and returns
// its position or the failure. `present(id)` returns a running member. `run(ms, until?)` advances the simulated time,
// and returns whether `until` became true. `agree()` runs until all members have the same list. `onFrame` sees each
// message between members, and drops it by returning false. `act(id, action)` runs code on a member.

const engineOptions = {
  raft: defaultRaftOptions,
  multiPaxos: defaultMultiPaxosOptions,
  pbft: { ...defaultPbftOptions, fastFailover: true },
}

type Link = { roundTrip: number; megabits: number }
const regions = { roundTrip: 60, megabits: 100 }
const slowest = { roundTrip: 300, megabits: 10 }
const local = { roundTrip: 1, megabits: 1000 }
const onlyToC = (far: Link) => (id: NodeId) => (id === 'c' ? far : local)
const exactly = (time: number) => ({ kind: 'uniform', min: time, max: time }) as const

const syncTime = 2
/** The ideal latencies between regions. A follower's write needs another round trip, to the leader and back. */
const writeAtLeader = regions.roundTrip + syncTime
const writeAtFollower = writeAtLeader + regions.roundTrip

/** Requests that each of some members makes: `count` of them, `interval` apart. */
interface Requests {
  readonly count: number
  readonly interval: number
}

/**
 * Starts a cluster that `a` leads. `linkTo` describes the links to a member from those before it in the alphabet. In
 * the result, `carried` counts the bytes on each link, such as "a>b", and `last` is the last member.
 */
function started(engine: EngineName, linkTo: (id: NodeId) => Link, options: Partial<MemberOptions> = {}, size = 3) {
  const members = ['a', 'b', 'c', 'd', 'e'].slice(0, engine === 'pbft' ? 4 : size)
  const link = (from: NodeId, to: NodeId) => ({ type: 'link', between: [from, to], ...linkTo(to) }) as const
  const cluster = new TallyCluster({
    ...engineOptions,
    engine,
    nodes: members,
    options: { ...defaultMemberOptions, segmentBytes: 1024 * 1024, ...options },
    latency: exactly(0.01),
    syncTime: exactly(syncTime),
    bottlenecks: members.flatMap((to, i) => members.slice(0, i).map((from) => link(from, to))),
  })

  cluster.startAll()
  cluster.run(3000)
  expect(cluster.leader()).toBe('a')

  const carried: Record<string, number> = {}
  cluster.onFrame = (from, to, frame) => {
    carried[`${from}>${to}`] = (carried[`${from}>${to}`] ?? 0) + frame.length
    return true
  }

  /** Makes the requests, and returns their latencies in the order of completion. A failure counts as Infinity. */
  function load(at: readonly NodeId[], bytes: number | 'read', { count, interval }: Requests): number[] {
    const latencies: number[] = []
    const request = (id: NodeId): void => {
      const began = cluster.now
      const done = () => void latencies.push(cluster.now - began)
      const context = { applied: done, readable: done, failed: () => void latencies.push(Infinity) }
      if (bytes === 'read') cluster.present(id).read(context)
      else cluster.present(id).submit(new Uint8Array(bytes), context)
    }

    for (const id of at)
      for (let i = 0; i < count; i++) cluster.schedule.after(i * interval, () => cluster.act(id, () => request(id)))
    expect(cluster.run(60_000, () => latencies.length === count * at.length)).toBe(true)
    return latencies
  }

  const write = (at: readonly NodeId[], { bytes, count = 1, interval = 0 }: Partial<Requests> & { bytes: number }) =>
    load(at, bytes, { count, interval })
  const read = (at: readonly NodeId[], { count = 1, interval = 0 }: Partial<Requests> = {}) =>
    load(at, 'read', { count, interval })

  const typeOf = (frame: Uint8Array) => readPeerMessage(openFrame(frame, crc32), cluster.present('b').codec).type
  return { cluster, write, read, carried, typeOf, last: members.at(-1) ?? '' }
}

describe.each<EngineName>(['raft', 'multi-paxos', 'pbft'])('%s', (engine) => {
  test('the slowest supported links serve reads and writes at every member, under one leader', () => {
    const { cluster, write, read } = started(engine, () => slowest)
    const { term } = cluster.present('a').status

    expect(Math.max(...read(cluster.members, { count: 10, interval: 70 }))).toBeLessThan(1.1 * slowest.roundTrip)
    expect(Math.max(...write(cluster.members, { bytes: 100, count: 20, interval: 200 }))).toBeLessThan(
      4.5 * slowest.roundTrip,
    )
    expect(cluster.present('a').status.term).toBe(term)
  })

  test('a distant follower catches up after a restart, without further writes', () => {
    const { cluster, write, last } = started(engine, () => slowest)

    cluster.kill(last)
    write(['a'], { bytes: 100, count: 20, interval: 100 })
    cluster.start(last)

    expect(cluster.agree()).toBe(true)
  })

  for (const [at, roundTrip] of [
    ['a', 60],
    ['b', 300],
    ['b', 1],
  ] as const)
    test(`large values cross a narrow link once: at ${at}, ${roundTrip} ms`, () => {
      const { cluster, write, carried } = started(engine, () => ({ roundTrip, megabits: 10 }))
      const { term } = cluster.present('a').status

      expect(write([at], { bytes: 100_000, count: 30, interval: 1 })).not.toContain(Infinity)
      cluster.run(2000)

      expect(Math.max(...Object.values(carried)) / (30 * 100_000)).toBeLessThan(1.15)
      expect(cluster.present('a').status.term).toBe(term)
    })

  test('a follower behind a narrow link is sent each value once, while the others go ahead', () => {
    const far = engine === 'pbft' ? 'd' : 'c'
    const { cluster, write, carried } = started(engine, (id) => (id === far ? slowest : local))

    write(['a'], { bytes: 100_000, count: 40, interval: 10 })

    expect(cluster.agree()).toBe(true)
    // A lagging PBFT replica also fetches from each peer in turn.
    expect((carried[`a>${far}`] ?? 0) / (40 * 100_000)).toBeLessThan(engine === 'pbft' ? 1.6 : 1.1)
  })

  test('a leader that dies with large values in flight is replaced', () => {
    const { cluster, write } = started(engine, () => slowest)

    cluster.schedule.after(2500, () => cluster.kill('a'))
    write(['b'], { bytes: 500_000, count: 10, interval: 1 })

    expect(cluster.put('c', 1)).toBeTypeOf('number')
  })
})

describe.each<EngineName>(['raft', 'multi-paxos'])('%s', (engine) => {
  test('requests between regions do not wait for each other', () => {
    const { write, read } = started(engine, () => regions)

    expect(Math.max(...write(['a'], { bytes: 100, count: 200, interval: 1 }))).toBeLessThan(1.15 * writeAtLeader)
    expect(Math.max(...write(['b'], { bytes: 100, count: 200, interval: 1 }))).toBeLessThan(1.15 * writeAtFollower)
    expect(Math.max(...read(['a', 'b'], { count: 100, interval: 1 }))).toBeLessThan(1.1 * regions.roundTrip)
  })

  test('callers that begin together with large values do not keep waiting for each other', () => {
    const { cluster } = started(engine, () => regions)
    const latencies: number[] = []
    const keepWriting = (): void => {
      const began = cluster.now
      const applied = (): void => {
        latencies.push(cluster.now - began)
        cluster.schedule.after(0, () => cluster.act('b', keepWriting))
      }
      cluster.present('b').submit(new Uint8Array(100_000), { applied, readable: applied, failed: () => expect.fail() })
    }

    const callers = 16
    for (let caller = 0; caller < callers; caller++) cluster.act('b', keepWriting)

    expect(cluster.run(10_000, () => latencies.length >= 6 * callers)).toBe(true)
    // The first two rounds spread the callers out. Such a value takes 8 ms to send, to the leader and again from it.
    expect(Math.max(...latencies.slice(2 * callers))).toBeLessThan(1.15 * (writeAtFollower + 2 * 8))
  })

  test.each([1, 60])('a value that waits for slow disks is not sent again: %d ms', (roundTrip) => {
    const { cluster, write, carried } = started(engine, () => ({ ...regions, roundTrip }))
    for (const id of ['b', 'c']) cluster.node(id).disk.faults.syncTime = 600

    expect(write(['a'], { bytes: 100_000 })[0]).toBeGreaterThan(600)
    expect((carried['a>b'] ?? 0) / 100_000).toBeLessThan(1.1)
  })

  test('a value that heartbeats have overtaken is not sent again while it waits for slow disks', () => {
    const { cluster, write, carried } = started(engine, () => ({ roundTrip: 60, megabits: 1 }))
    for (const id of ['b', 'c']) cluster.node(id).disk.faults.syncTime = 700

    expect(write(['a'], { bytes: 70_000, count: 2, interval: 1 })).not.toContain(Infinity)
    expect((carried['a>b'] ?? 0) / (2 * 70_000)).toBeLessThan(1.1)
  })

  test('members that all write share the limit of undecided commands', () => {
    const { cluster, write } = started(engine, () => regions)

    // Only the last third of the writes is measured.
    expect(Math.max(...write(cluster.members, { bytes: 10, count: 1000, interval: 2 }).slice(-1000))).toBeLessThan(
      1.15 * writeAtFollower,
    )
  })

  test('an overloaded link rejects the excess, and is free again soon', () => {
    const proposals = { ...defaultMemberOptions.proposals, commandBytes: 10_000 }
    const { write } = started(engine, () => ({ roundTrip: 60, megabits: 0.2 }), { proposals })

    // A command is a batch of writes, and here holds about one. The link needs 40 seconds for all of these.
    expect(write(['a'], { bytes: 10_000, count: 100, interval: 1 })).toContain(Infinity)
    expect(write(['a'], { bytes: 10 })[0]).toBeLessThan(2000)
  })

  test.each([
    [10, { index: expect.any(Number) }],
    [0.1, { detail: { code: 'not-caught-up' } }],
  ])('a distant learner is promoted during writes only if it keeps up: %d Mbit/s', (megabits, expected) => {
    const { cluster, write } = started(engine, onlyToC({ roundTrip: 300, megabits }))
    cluster.change('a', { type: 'demote', id: 'c' })

    let outcome: unknown
    const promote = () => cluster.present('a').change([{ type: 'promote', id: 'c' }], (result) => (outcome = result))
    cluster.schedule.after(2000, () => cluster.act('a', promote))
    write(['a'], { bytes: 1000, count: 80, interval: 50 })

    expect(outcome).toMatchObject(expected)
  })

  test('a value that takes six election timeouts to arrive does not cost the leader its term', () => {
    const { cluster, write } = started(engine, () => ({ roundTrip: 60, megabits: 1 }))
    const { term } = cluster.present('a').status

    // 750,000 bytes take six seconds at 1 Mbit/s.
    expect(write(['a'], { bytes: 750_000 })).not.toContain(Infinity)
    expect(cluster.present('a').status.term).toBe(term)
  })

  test('a leader does not wait forever for a transfer', () => {
    const { cluster, write } = started(engine, () => ({ roundTrip: 60, megabits: 0.1 }))

    // This value would take a minute to arrive.
    write(['a'], { bytes: 750_000 })
    expect(cluster.run(15_000, () => !cluster.present('a').status.leading)).toBe(true)
  })

  test('a lost entry is resent while later ones keep the link busy', () => {
    const { cluster, write } = started(engine, () => regions)
    cluster.kill('c')

    let entries = 0
    // The tenth entry for b is lost. Smaller frames carry no entry.
    cluster.onFrame = (_from, to, frame) => {
      if (to !== 'b' || frame.length < 500) return true

      entries++
      return entries !== 10
    }

    expect(Math.max(...write(['a'], { bytes: 500, count: 50, interval: 10 }))).toBeLessThan(2.5 * writeAtLeader)
  })

  test('failover takes one election', () => {
    const { cluster, write } = started(engine, () => slowest)
    const { term } = cluster.present('a').status

    cluster.kill('a')

    expect(write(['b'], { bytes: 10 })[0]).toBeLessThan(1.5 * 3.5 * slowest.roundTrip)
    expect(cluster.present('b').status.term).toBe(term + 1)
  })

  test('a late response serves reads, even if the link was not known to be slow', () => {
    const { cluster } = started(engine, () => ({ roundTrip: 0, megabits: 1000 }))
    for (const link of ['a>c', 'c>a']) cluster.link(link).impair({ latency: exactly(400) })

    // The read succeeds, and returns the list, which is still empty.
    expect(cluster.read('c')).toEqual([])
  })

  test('a response does not serve reads that arrived after its request', () => {
    const { read } = started(engine, () => regions)

    // Each read needs a round trip of its own. One that used an earlier read's response would be faster.
    expect(Math.min(...read(['a', 'b'], { count: 10, interval: 10 }))).toBeGreaterThanOrEqual(regions.roundTrip)
  })

  // Before a read, a quorum must confirm the leader. In a cluster of three, a follower's request is itself enough for
  // that, so its read takes one round trip. Where the request does not count, the leader needs a second round trip.
  test('a read at a follower confirms the leader only if the two are a quorum', () => {
    const size = 5
    const { read } = started(engine, () => regions, {}, size)

    expect(read(['b'])[0]).toBeGreaterThan(2 * regions.roundTrip)
  })

  test('a read does not confirm the leader from a member under repair, or from a later term', () => {
    const { cluster, read, typeOf } = started(engine, () => regions)
    const { status, core } = cluster.present('b')

    vi.spyOn(status, 'repairing', 'get').mockReturnValue(true)
    expect(read(['b'])[0]).toBeGreaterThan(2 * regions.roundTrip)

    const types: string[] = []
    cluster.onFrame = (_from, _to, frame) => {
      types.push(typeOf(frame))
      return true
    }
    // b sends the request by hand, as if it were in a later term than the leader. The leader must refuse it.
    core.transmit('a', { type: 'confirmingRead', term: status.term + 1, id: 1 })
    cluster.run(100)
    expect(types).toContain('unreadable')
  })
})

describe('a Multi-Paxos leader dies with an undecided value that takes three election timeouts to report', () => {
  /** Kills the leader once a large value has reached all followers except `missedBy`. */
  function leaderless(size: number, missedBy?: NodeId) {
    const { cluster, write } = started('multi-paxos', () => ({ roundTrip: 300, megabits: 1 }), {}, size)
    const { term } = cluster.present('a').status

    cluster.onFrame = (from, to, frame) => from !== 'a' || to !== missedBy || frame.length < 1000
    cluster.act('a', () =>
      cluster.present('a').submit(new Uint8Array(375_000), { applied() {}, readable() {}, failed() {} }),
    )

    // The value takes three seconds to send, and half a round trip to arrive. No response has reached the leader yet.
    cluster.run(3200)
    cluster.kill('a')
    return { cluster, write, term }
  }

  test.each([
    [3, 'b'],
    [5, 'c'],
  ])('one ballot elects a successor: %d members, and %s lacks the value', (size, missedBy) => {
    const { cluster, write, term } = leaderless(size, missedBy)

    cluster.run(2000)
    expect(write(['c'], { bytes: 10 })).not.toContain(Infinity)
    expect(cluster.present('c').status.term).toBe(term + 1)
  })

  test('a candidate that drops the report makes way for another', () => {
    const { cluster } = leaderless(3)

    // The large reports of the value never reach b, so b cannot complete its ballot.
    cluster.onFrame = (_from, to, frame) => to !== 'b' || frame.length < 1000
    expect(cluster.run(30_000, () => cluster.present('c').status.leading)).toBe(true)
  })
})

describe('PBFT between regions', () => {
  test('a write takes three message delays at the primary, and four at a backup', () => {
    const { write } = started('pbft', () => regions)

    const messageDelay = regions.roundTrip / 2
    expect(Math.max(...write(['a'], { bytes: 100, count: 100, interval: 3 }))).toBeLessThan(1.2 * (3 * messageDelay))
    expect(Math.max(...write(['b', 'c'], { bytes: 100, count: 100, interval: 3 }))).toBeLessThan(
      1.2 * (4 * messageDelay),
    )
  })

  test('a member has one command in flight while a peer runs an earlier release', () => {
    const { cluster, write } = started('pbft', () => regions)
    vi.spyOn(cluster.present('a').core.links, 'releaseOf').mockImplementation((id) =>
      id === 'd' ? 'earlier' : 'current',
    )

    // A write takes 90 ms. The second begins 10 ms after the first, waits 80 ms for it, and then takes its own 90 ms.
    expect(write(['a'], { bytes: 100, count: 2, interval: 10 })[1]).toBeGreaterThan(170)
  })

  test('the operations of a skipped command are proposed again, and applied once', () => {
    const { cluster, write } = started('pbft', () => regions)
    const { engine } = cluster.present('a')
    const receive = engine.receive.bind(engine)
    // A request names its sender's previous one in `after`, so that the primary queues it behind that one. Without the
    // field, each request replaces the one that is waiting, which is thereby skipped.
    engine.receive = (message, from) => receive({ ...(message as object), after: undefined }, from)

    const latencies = write(['b'], { bytes: 4, count: 5, interval: 10 })
    // A write at a backup takes 120 ms, and a skipped one is made twice.
    expect(Math.max(...latencies)).toBeGreaterThan(2 * 120)
    expect(latencies).not.toContain(Infinity)
    expect(cluster.agree()).toBe(true)
    expect(cluster.read('c')).toHaveLength(5)
  })
})

test('PBFT keeps its primary if a large value must reach the only distant replica', () => {
  const { cluster, write } = started('pbft', onlyToC(slowest))

  cluster.kill('b')
  expect(write(['a'], { bytes: 1_400_000 })[0]).toBeLessThan(2000)
  expect(cluster.present('d').status.term).toBe(0)
})

test('a distant Raft follower that restarts during writes is sent the missing entries once', () => {
  const { cluster, write, carried } = started('raft', onlyToC({ roundTrip: 300, megabits: 1 }))

  cluster.kill('c')
  cluster.schedule.after(3000, () => cluster.start('c'))
  write(['a'], { bytes: 2500, count: 120, interval: 50 })

  expect(cluster.agree()).toBe(true)
  expect((carried['a>c'] ?? 0) / (120 * 2500)).toBeLessThan(1.3)
})

test('a snapshot transfer stops repeating its requests once a stalled link has recovered', () => {
  // A chunk takes as long as one of the default size does at 10 Mbit/s.
  const snapshots = { ...defaultMemberOptions.snapshots, entries: 10, keepEntries: 1, chunkBytes: 8192 }
  const { cluster, write, typeOf } = started('raft', onlyToC({ roundTrip: 300, megabits: 10 / 32 }), { snapshots })

  cluster.kill('c')
  // Enlarge the state, so that its snapshot has about 100 chunks. The writes then trigger that snapshot.
  for (const machine of cluster.machines.values()) machine.operations = Array.from({ length: 200_000 }, () => 0)
  write(['a'], { bytes: 4, count: 30, interval: 10 })
  cluster.run(1000)

  // The 21st chunk takes three seconds to arrive. The link is restored at the next frame.
  const stall = { latency: exactly(3000) }
  let chunks = 0
  cluster.onFrame = (_from, _to, frame) => {
    if (typeOf(frame) === 'chunk' && ++chunks === 21) cluster.link('a>c').impair(stall)
    else cluster.link('a>c').restore(stall)
    return true
  }

  cluster.start('c')
  expect(cluster.run(60_000, () => cluster.logs.includes('c info installed a snapshot'))).toBe(true)
  expect(chunks).toBeLessThan(140)
})

test('a snapshot transfer keeps many requests in flight', () => {
  const snapshots = { ...defaultMemberOptions.snapshots, entries: 10, keepEntries: 1, chunkBytes: 32 }
  const { cluster, write, typeOf } = started('raft', () => regions, { snapshots })

  cluster.kill('c')
  write(['a'], { bytes: 4, count: 4000, interval: 0.05 })
  cluster.run(1000)

  const chunkTimes: number[] = []
  cluster.onFrame = (_from, _to, frame) => {
    if (typeOf(frame) === 'chunk') chunkTimes.push(cluster.now)
    return true
  }
  cluster.start('c')
  expect(cluster.agree()).toBe(true)

  expect(chunkTimes.length).toBeGreaterThan(400)
  const roundTrips = (Math.max(...chunkTimes) - Math.min(...chunkTimes)) / regions.roundTrip
  expect(roundTrips).toBeLessThan(10)
})

describe.each<EngineName>(['raft', 'multi-paxos'])('%s, before the links have noticed a longer route', (engine) => {
  function withStaleRoundTrips(): ReturnType<typeof started> {
    const world = started(engine, () => regions)
    vi.spyOn(world.cluster.present('a').core.links, 'roundTrip').mockReturnValue(0)
    return world
  }

  test.each([100, 100_000])('a light load of %i bytes does not wait for earlier decisions', (bytes) => {
    const { write } = withStaleRoundTrips()

    const latencies = write(['a'], { bytes, count: 30, interval: 12 })

    expect(Math.max(...latencies)).toBeLessThan(1.25 * writeAtLeader)
  })

  test('a heavy load is still batched', () => {
    const { cluster, write } = withStaleRoundTrips()
    const before = cluster.present('a').status.lastIndex

    write(['a'], { bytes: 100, count: 1000, interval: 0.25 })

    expect(cluster.present('a').status.lastIndex - before).toBeLessThan(20)
  })
})
