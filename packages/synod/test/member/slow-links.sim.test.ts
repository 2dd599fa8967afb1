import { describe, expect, test, vi } from 'vitest'
import type { EngineName } from '../../src/assembly/names/index.ts'
import { crc32, openFrame, type NodeId } from '../../src/core/index.ts'
import { defaultMemberOptions, readPeerMessage, type MemberOptions } from '../../src/member/index.ts'
import { defaultMultiPaxosOptions } from '../../src/protocols/multi-paxos/index.ts'
import { defaultPbftOptions } from '../../src/protocols/pbft/index.ts'
import { defaultRaftOptions } from '../../src/protocols/raft/index.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// Goal: with default settings, long and narrow links break nothing, and requests take no more round trips than needed.
// Method: whole members in the simulator. All times are virtual, in milliseconds. The bounds are a margin times the
// ideal latency: between regions, a write takes 62 ms at the leader (a round trip and a sync), and 122 ms at a
// follower.
//
// The members of a `TallyCluster` replicate a list of numbers. `put(member, number, timeout?)` appends one, and returns
// its position or the failure. `present(id)` returns a running member. `run(ms, until?)` advances the simulated time,
// and returns whether `until` became true. `agree()` runs until all members have the same list.

const engineOptions = {
  raft: defaultRaftOptions,
  multiPaxos: defaultMultiPaxosOptions,
  pbft: { ...defaultPbftOptions, fastFailover: true },
}

type Link = { roundTrip: number; megabits: number }
const regions = { roundTrip: 60, megabits: 100 }
const slowest = { roundTrip: 300, megabits: 10 }
const onlyToC = (far: Link) => (id: NodeId) => (id === 'c' ? far : { roundTrip: 1, megabits: 1000 })
const exactly = (time: number) => ({ kind: 'uniform', min: time, max: time }) as const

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
    syncTime: exactly(2),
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

  /**
   * Sends `count` writes of this size, or reads, at each of these members, `interval` apart. Returns their latencies in
   * the order of completion. A failure counts as Infinity.
   */
  function load(at: readonly NodeId[], bytes: number | 'read', count: number, interval: number): number[] {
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

  const typeOf = (frame: Uint8Array) => readPeerMessage(openFrame(frame, crc32), cluster.present('b').codec).type
  return { cluster, load, carried, typeOf, last: members.at(-1) ?? '' }
}

describe.each<EngineName>(['raft', 'multi-paxos', 'pbft'])('%s', (engine) => {
  test('the slowest supported links serve reads and writes at every member, under one leader', () => {
    const { cluster, load } = started(engine, () => slowest)
    const { term } = cluster.present('a').status

    expect(Math.max(...load(cluster.members, 'read', 10, 70))).toBeLessThan(1.1 * 300)
    expect(Math.max(...load(cluster.members, 100, 20, 200))).toBeLessThan(4.5 * 300)
    expect(cluster.present('a').status.term).toBe(term)
  })

  test('a distant follower catches up after a restart, without further writes', () => {
    const { cluster, load, last } = started(engine, () => slowest)

    cluster.kill(last)
    load(['a'], 100, 20, 100)
    cluster.start(last)

    expect(cluster.agree()).toBe(true)
  })

  for (const [at, roundTrip] of [
    ['a', 60],
    ['b', 300],
    ['b', 1],
  ] as const)
    test(`large values cross a narrow link once: at ${at}, ${roundTrip} ms`, () => {
      const { cluster, load, carried } = started(engine, () => ({ roundTrip, megabits: 10 }))
      const { term } = cluster.present('a').status

      expect(load([at], 100_000, 30, 1)).not.toContain(Infinity)
      cluster.run(2000)

      expect(Math.max(...Object.values(carried)) / 3_000_000).toBeLessThan(1.15)
      expect(cluster.present('a').status.term).toBe(term)
    })

  test('a follower behind a narrow link is sent each value once, while the others go ahead', () => {
    const far = engine === 'pbft' ? 'd' : 'c'
    const { cluster, load, carried } = started(engine, (id) =>
      id === far ? slowest : { roundTrip: 1, megabits: 1000 },
    )

    load(['a'], 100_000, 40, 10)

    expect(cluster.agree()).toBe(true)
    // A lagging PBFT replica also fetches from each peer in turn.
    expect((carried[`a>${far}`] ?? 0) / 4_000_000).toBeLessThan(engine === 'pbft' ? 1.6 : 1.1)
  })

  test('a leader that dies with large values in flight is replaced', () => {
    const { cluster, load } = started(engine, () => slowest)

    cluster.schedule.after(2500, () => cluster.kill('a'))
    load(['b'], 500_000, 10, 1)

    expect(cluster.put('c', 1)).toBeTypeOf('number')
  })
})

describe.each<EngineName>(['raft', 'multi-paxos'])('%s', (engine) => {
  test('requests between regions do not wait for each other', () => {
    const { load } = started(engine, () => regions)

    expect(Math.max(...load(['a'], 100, 200, 1))).toBeLessThan(1.15 * 62)
    expect(Math.max(...load(['b'], 100, 200, 1))).toBeLessThan(1.15 * 122)
    expect(Math.max(...load(['a', 'b'], 'read', 100, 1))).toBeLessThan(1.1 * 60)
  })

  test('callers that begin together with large values do not keep waiting for each other', () => {
    const { cluster } = started(engine, () => regions)
    const latencies: number[] = []
    const write = (): void => {
      const began = cluster.now
      const applied = (): void => {
        latencies.push(cluster.now - began)
        cluster.schedule.after(0, () => cluster.act('b', write))
      }
      cluster.present('b').submit(new Uint8Array(100_000), { applied, readable: applied, failed: () => expect.fail() })
    }

    for (let caller = 0; caller < 16; caller++) cluster.act('b', write)

    expect(cluster.run(10_000, () => latencies.length >= 96)).toBe(true)
    // The first two rounds spread the callers out. Each of the two hops takes 8 ms longer for such a value.
    expect(Math.max(...latencies.slice(32))).toBeLessThan(1.15 * (122 + 16))
  })

  test.each([1, 60])('a value that waits for slow disks is not sent again: %d ms', (roundTrip) => {
    const { cluster, load, carried } = started(engine, () => ({ ...regions, roundTrip }))
    for (const id of ['b', 'c']) cluster.node(id).disk.faults.syncTime = 600

    expect(load(['a'], 100_000, 1, 0)[0]).toBeGreaterThan(600)
    expect((carried['a>b'] ?? 0) / 100_000).toBeLessThan(1.1)
  })

  test('a value that heartbeats have overtaken is not sent again while it waits for slow disks', () => {
    const { cluster, load, carried } = started(engine, () => ({ roundTrip: 60, megabits: 1 }))
    for (const id of ['b', 'c']) cluster.node(id).disk.faults.syncTime = 700

    expect(load(['a'], 70_000, 2, 1)).not.toContain(Infinity)
    expect((carried['a>b'] ?? 0) / 140_000).toBeLessThan(1.1)
  })

  test('members that all write share the limit of undecided commands', () => {
    const { cluster, load } = started(engine, () => regions)

    expect(Math.max(...load(cluster.members, 10, 1000, 2).slice(-1000))).toBeLessThan(1.15 * 122)
  })

  test('an overloaded link rejects the excess, and is free again soon', () => {
    const proposals = { ...defaultMemberOptions.proposals, commandBytes: 10_000 }
    const { load } = started(engine, () => ({ roundTrip: 60, megabits: 0.2 }), { proposals })

    expect(load(['a'], 10_000, 100, 1)).toContain(Infinity)
    expect(load(['a'], 10, 1, 0)[0]).toBeLessThan(2000)
  })

  test.each([
    [10, { index: expect.any(Number) }],
    [0.1, { detail: { code: 'not-caught-up' } }],
  ])('a distant learner is promoted during writes only if it keeps up: %d Mbit/s', (megabits, expected) => {
    const { cluster, load } = started(engine, onlyToC({ roundTrip: 300, megabits }))
    cluster.change('a', { type: 'demote', id: 'c' })

    let outcome: unknown
    const promote = () => cluster.present('a').change([{ type: 'promote', id: 'c' }], (result) => (outcome = result))
    cluster.schedule.after(2000, () => cluster.act('a', promote))
    load(['a'], 1000, 80, 50)

    expect(outcome).toMatchObject(expected)
  })

  test('a value that takes six election timeouts to arrive does not cost the leader its term', () => {
    const { cluster, load } = started(engine, () => ({ roundTrip: 60, megabits: 1 }))
    const { term } = cluster.present('a').status

    expect(load(['a'], 750_000, 1, 0)).not.toContain(Infinity)
    expect(cluster.present('a').status.term).toBe(term)
  })

  test('a leader does not wait forever for a transfer', () => {
    const { cluster, load } = started(engine, () => ({ roundTrip: 60, megabits: 0.1 }))

    load(['a'], 750_000, 1, 0)
    expect(cluster.run(15_000, () => !cluster.present('a').status.leading)).toBe(true)
  })

  test('a lost entry is resent while later ones keep the link busy', () => {
    const { cluster, load } = started(engine, () => regions)
    cluster.kill('c')

    let entries = 0
    // The tenth entry for b is lost. Smaller frames carry no entry.
    cluster.onFrame = (_from, to, frame) => {
      if (to !== 'b' || frame.length < 500) return true

      entries++
      return entries !== 10
    }

    expect(Math.max(...load(['a'], 500, 50, 10))).toBeLessThan(2.5 * 62)
  })

  test('failover takes one election', () => {
    const { cluster, load } = started(engine, () => slowest)
    const { term } = cluster.present('a').status

    cluster.kill('a')

    expect(load(['b'], 10, 1, 0)[0]).toBeLessThan(1.5 * 3.5 * 300)
    expect(cluster.present('b').status.term).toBe(term + 1)
  })

  test('a late response serves reads, even if the link was not known to be slow', () => {
    const { cluster } = started(engine, () => ({ roundTrip: 0, megabits: 1000 }))
    for (const link of ['a>c', 'c>a']) cluster.link(link).impair({ latency: exactly(400) })

    expect(cluster.read('c')).toEqual([])
  })

  test('a response does not serve reads that arrived after its request', () => {
    const { load } = started(engine, () => regions)

    expect(Math.min(...load(['a', 'b'], 'read', 10, 10))).toBeGreaterThanOrEqual(60)
  })

  test('a read at a follower confirms the leader only if the two are a quorum', () => {
    const { load } = started(engine, () => regions, {}, 5)

    expect(load(['b'], 'read', 1, 0)[0]).toBeGreaterThan(2 * 60)
  })

  test('a read does not confirm the leader from a member under repair, or from a later term', () => {
    const { cluster, load, typeOf } = started(engine, () => regions)
    const { status, core } = cluster.present('b')

    vi.spyOn(status, 'repairing', 'get').mockReturnValue(true)
    expect(load(['b'], 'read', 1, 0)[0]).toBeGreaterThan(2 * 60)

    const types: string[] = []
    cluster.onFrame = (_from, _to, frame) => {
      types.push(typeOf(frame))
      return true
    }
    core.transmit('a', { type: 'confirmingRead', term: status.term + 1, id: 1 })
    cluster.run(100)
    expect(types).toContain('unreadable')
  })
})

describe('a Multi-Paxos leader dies with an undecided value that takes three election timeouts to report', () => {
  /** Kills the leader once a large value has reached all followers except `missedBy`. */
  function leaderless(size: number, missedBy?: NodeId) {
    const { cluster, load } = started('multi-paxos', () => ({ roundTrip: 300, megabits: 1 }), {}, size)
    const { term } = cluster.present('a').status

    cluster.onFrame = (from, to, frame) => from !== 'a' || to !== missedBy || frame.length < 1000
    cluster.act('a', () =>
      cluster.present('a').submit(new Uint8Array(375_000), { applied() {}, readable() {}, failed() {} }),
    )

    cluster.run(3200)
    cluster.kill('a')
    return { cluster, load, term }
  }

  test.each([
    [3, 'b'],
    [5, 'c'],
  ])('one ballot elects a successor: %d members, and %s lacks the value', (size, missedBy) => {
    const { cluster, load, term } = leaderless(size, missedBy)

    cluster.run(2000)
    expect(load(['c'], 10, 1, 0)).not.toContain(Infinity)
    expect(cluster.present('c').status.term).toBe(term + 1)
  })

  test('a candidate that drops the report makes way for another', () => {
    const { cluster } = leaderless(3)

    cluster.onFrame = (_from, to, frame) => to !== 'b' || frame.length < 1000
    expect(cluster.run(30_000, () => cluster.present('c').status.leading)).toBe(true)
  })
})

describe('PBFT between regions', () => {
  test('a write takes three message delays at the primary, and four at a backup', () => {
    const { load } = started('pbft', () => regions)

    expect(Math.max(...load(['a'], 100, 100, 3))).toBeLessThan(1.2 * 90)
    expect(Math.max(...load(['b', 'c'], 100, 100, 3))).toBeLessThan(1.2 * 120)
  })

  test('a member has one command in flight while a peer runs an earlier release', () => {
    const { cluster, load } = started('pbft', () => regions)
    vi.spyOn(cluster.present('a').core.links, 'releaseOf').mockImplementation((id) =>
      id === 'd' ? 'earlier' : 'current',
    )

    expect(load(['a'], 100, 2, 10)[1]).toBeGreaterThan(170)
  })

  test('the operations of a skipped command are proposed again, and applied once', () => {
    const { cluster, load } = started('pbft', () => regions)
    const { engine } = cluster.present('a')
    const receive = engine.receive.bind(engine)
    // Without `after`, each request replaces the one that is waiting.
    engine.receive = (message, from) => receive({ ...(message as object), after: undefined }, from)

    const latencies = load(['b'], 4, 5, 10)
    expect(Math.max(...latencies)).toBeGreaterThan(2 * 120)
    expect(latencies).not.toContain(Infinity)
    expect(cluster.agree()).toBe(true)
    expect(cluster.read('c')).toHaveLength(5)
  })
})

test('PBFT keeps its primary if a large value must reach the only distant replica', () => {
  const { cluster, load } = started('pbft', onlyToC(slowest))

  cluster.kill('b')
  expect(load(['a'], 1_400_000, 1, 0)[0]).toBeLessThan(2000)
  expect(cluster.present('d').status.term).toBe(0)
})

test('a distant Raft follower that restarts during writes is sent the missing entries once', () => {
  const { cluster, load, carried } = started('raft', onlyToC({ roundTrip: 300, megabits: 1 }))

  cluster.kill('c')
  cluster.schedule.after(3000, () => cluster.start('c'))
  load(['a'], 2500, 120, 50)

  expect(cluster.agree()).toBe(true)
  expect((carried['a>c'] ?? 0) / 300_000).toBeLessThan(1.3)
})

test('a snapshot transfer stops repeating its requests once a stalled link has recovered', () => {
  // A chunk takes as long as one of the default size does at 10 Mbit/s.
  const snapshots = { ...defaultMemberOptions.snapshots, entries: 10, keepEntries: 1, chunkBytes: 8192 }
  const { cluster, load, typeOf } = started('raft', onlyToC({ roundTrip: 300, megabits: 10 / 32 }), { snapshots })

  cluster.kill('c')
  for (const machine of cluster.machines.values()) machine.operations = Array.from({ length: 200_000 }, () => 0)
  load(['a'], 4, 30, 10)
  cluster.run(1000)

  // The link stalls for three seconds at the 21st chunk.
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
  const { cluster, load, typeOf } = started('raft', () => regions, { snapshots })

  cluster.kill('c')
  load(['a'], 4, 4000, 0.05)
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
    const { load } = withStaleRoundTrips()

    const latencies = load(['a'], bytes, 30, 12)

    expect(Math.max(...latencies)).toBeLessThan(1.25 * 62)
  })

  test('a heavy load is still batched', () => {
    const { cluster, load } = withStaleRoundTrips()
    const before = cluster.present('a').status.lastIndex

    load(['a'], 100, 1000, 0.25)

    expect(cluster.present('a').status.lastIndex - before).toBeLessThan(20)
  })
})
