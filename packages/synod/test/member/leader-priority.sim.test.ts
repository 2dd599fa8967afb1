import { describe, expect, test, vi } from 'vitest'
import { assert, type NodeId } from '../../src/core/index.ts'
import { tallyOperation } from '../../src/testing/tally-machine.ts'
import { HealthCluster, timeout } from '../fixtures/health-cluster.ts'

// Goal: leadership moves to the best voter, and a preferred member that is unreliable does not keep interrupting
// writes. Method: whole members on virtual disks and links. Times are in election timeouts: `check(n)` runs for n of
// them. The members are a, b and c, and `cluster.leading` is the current leader.
//
// A member's priority counts only after a probation, during which it must be healthy. The probation lasts 10 election
// timeouts. It grows to 40 after the member's second failure, and to 160 after its third. A member fails if it loses
// leadership, or does not take over when it is asked to.

const ignore = (): void => undefined
const unobserved = { applied: ignore, failed: ignore, readable: ignore }

class Cluster extends HealthCluster {
  /** The target of each transfer that a priority has caused. */
  get moves(): string[] {
    return this.logs.flatMap((line) => /member (\w+) has a higher leader priority: /.exec(line)?.[1] ?? [])
  }

  leadsWithin(timeouts: number, id: NodeId): boolean {
    return this.run(timeouts * timeout, () => this.leader() === id)
  }

  /** Waits until member a leads, and forgets the moves so far. */
  settle(): this {
    assert(this.leadsWithin(15, 'a'), 'the preferred member leads')
    this.check(2)
    this.logs.length = 0
    return this
  }

  /** Kills the member, and starts it again four election timeouts later. */
  restart(id: NodeId): void {
    this.kill(id)
    this.check(4)
    this.start(id)
  }

  stop(id: NodeId): void {
    this.act(id, () => this.present(id).stop(ignore))
  }

  /** Writes ten times per election timeout, without waiting for the responses. */
  load(timeouts: number, at: NodeId): void {
    for (let i = 0; i < 10 * timeouts; i++) {
      this.present(at).submit(tallyOperation(i), unobserved)
      this.run(timeout / 10)
    }
  }
}

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  const preferringA = (options = {}): Cluster => new Cluster(engine, { priorities: { a: 2 }, ...options }).settle()

  test.each(['a', 'b', 'c'])('leadership moves to %s and stays there', (id) => {
    const cluster = new Cluster(engine, { priorities: { a: 1, b: 1, c: 1, [id]: 2 } })
    const first = cluster.leading

    cluster.check(30)

    expect(cluster.leading).toBe(id)
    expect(cluster.moves).toEqual(first === id ? [] : [id])
  })

  test('equal priorities move nothing', () => {
    const cluster = new Cluster(engine, { priorities: { a: 1, b: 1, c: 1 } })

    cluster.check(30)

    expect(cluster.moves).toEqual([])
  })

  test('leadership moves in one step if the best member starts a little after the second best', () => {
    const priorities: Record<NodeId, number> = {}
    const cluster = new Cluster(engine, { priorities })
    const followers = cluster.followers()

    // A member reads its priority at its start. The first follower gets 1, and the second, restarted later, gets 2.
    for (const [i, id] of followers.entries()) {
      priorities[id] = i + 1
      cluster.restart(id)
      cluster.check(2)
    }
    cluster.check(25)

    expect(cluster.moves).toEqual(followers.slice(1))
  })

  test.each(['b', 'c'])(
    'a stopping leader hands over to %s, the second best, and leads again after its restart',
    (id) => {
      const cluster = preferringA({ priorities: { a: 2, [id]: 1 } })

      cluster.stop('a')
      expect(cluster.leadsWithin(0.2, id)).toBe(true)

      cluster.restart('a')
      expect(cluster.leadsWithin(8, 'a')).toBe(false)
      expect(cluster.leadsWithin(5, 'a')).toBe(true)
    },
  )

  test('a member that restarts between two checks starts its probation again', () => {
    const cluster = preferringA()
    cluster.restart('a')

    for (let i = 0; i < 6; i++) {
      cluster.check(6)
      cluster.kill('a')
      cluster.start('a')
    }

    expect(cluster.moves).toEqual([])
  })

  test('a member that crashes whenever it leads is tried less and less often', () => {
    const cluster = preferringA({ priorities: { a: 2, b: 1 } })

    for (const probation of [10, 40, 160]) {
      cluster.restart('a')
      expect(cluster.leadsWithin(probation - 2, 'a')).toBe(false)
      expect(cluster.leadsWithin(10, 'a')).toBe(true)
      cluster.check(1)
    }
  })

  test('a member whose link keeps failing loses leadership to the second best', () => {
    const cluster = preferringA({ priorities: { a: 2, b: 1 } })

    for (let i = 0; i < 6; i++) {
      cluster.isolate('a')
      cluster.check(5)
      cluster.heal()
      cluster.check(15)
    }

    expect(cluster.leading).toBe('b')
    // Leadership returned after the first failure. Since the second, 15 timeouts are too few for the probation.
    expect(cluster.moves.filter((id) => id === 'a')).toEqual(['a'])
  })

  test('a transfer that fails is repeated less and less often, and fails no write', () => {
    const cluster = preferringA()
    cluster.restart('a')
    cluster.check(2)

    // An ineligible member ignores transfers. One is tried after 10 timeouts, and another after 40 more.
    // The third would come after the test has ended.
    cluster.present('a').engine.setEligible?.(false)
    cluster.check(100, () => expect(cluster.write('b')).toBeTypeOf('number'))

    expect(cluster.moves).toEqual(['a', 'a'])
  })

  test.each<[string, (cluster: Cluster) => unknown]>([
    ['has just lost its link', (cluster) => cluster.isolate('a')],
    ['has a disk that hangs while the cluster is idle', (cluster) => (cluster.node('a').diskStalledUntil = 1e9)],
    [
      'has a backlog',
      (cluster) => {
        cluster.machineOf('a').stepsPerEntry = timeout / 2
        cluster.puts(1, 20)
      },
    ],
  ])('no transfer begins to a member that %s', (_, fault) => {
    const cluster = preferringA()
    cluster.restart('a')
    cluster.check(8)

    // The fault comes just before the probation would end.
    fault(cluster)
    cluster.check(8)

    expect(cluster.moves).toEqual([])
  })

  test('no transfer begins to a member that cannot reach another voter', () => {
    const cluster = preferringA()
    cluster.restart('a')

    const other = cluster.followers().find((id) => id !== 'a')
    cluster.cut.add(`a>${other}`).add(`${other}>a`)
    cluster.check(30)

    expect(cluster.moves).toEqual([])
  })

  test('a member that cannot save a snapshot leads again only once it can', () => {
    // A snapshot is due after every ten entries. `puts(1, 12, …)` writes twelve, through member b.
    const cluster = preferringA({ entries: 10 })

    cluster.node('a').disk.faults.capacity = 0
    cluster.puts(1, 12, () => 'b')
    expect(cluster.leadsWithin(30, 'a')).toBe(false)

    cluster.node('a').disk.faults.capacity = Infinity
    cluster.puts(1, 12, () => 'b')
    expect(cluster.leadsWithin(100, 'a')).toBe(true)
  })

  test("an operator's choice lasts for 300 election timeouts, even if the previous leader restarts", () => {
    const cluster = preferringA({ priorities: { a: 2, b: 1 } })

    expect(cluster.present('a').transfer('c')).toBe(true)
    cluster.run(timeout / 10)
    cluster.restart('a')

    cluster.check(290)
    expect(cluster.leading).toBe('c')
    expect(cluster.moves).toEqual([])
    expect(cluster.leadsWithin(10, 'a')).toBe(true)
  })

  test("a crash just after leadership was moved back does not count as an operator's choice", () => {
    const cluster = preferringA()

    expect(cluster.present('a').transfer('c')).toBe(true)
    cluster.check(4)
    expect(cluster.present('c').transfer('a')).toBe(true)
    cluster.run(timeout / 10)

    cluster.kill('a')
    cluster.check(3)
    cluster.start('a')

    expect(cluster.leadsWithin(50, 'a')).toBe(true)
  })

  test('a learner leads only after its promotion', () => {
    const cluster = new Cluster(engine, { priorities: { d: 1 } })
    cluster.change(cluster.leading, { type: 'addLearner', id: 'd', contact: '' })
    cluster.add('d')
    cluster.start('d')

    cluster.check(20)
    expect(cluster.moves).toEqual([])

    expect(cluster.change(cluster.leading, { type: 'promote', id: 'd' })).toHaveProperty('index')
    expect(cluster.leadsWithin(5, 'd')).toBe(true)
  })

  test('a member that goes back to an earlier release loses its priority', () => {
    const cluster = preferringA()
    cluster.restart('a')

    // Members of an earlier release send no watermark in their handshakes.
    vi.spyOn(cluster.present('a'), 'lastSeen').mockReturnValue(undefined)
    cluster.check(30)

    expect(cluster.seenBy(cluster.leading)).toEqual({ tolerance: 1, a: 'unknown' })
    expect(cluster.moves).toEqual([])
  })

  test('leadership moves under load with round trips of 0.3 election timeouts', () => {
    const pairs = [
      ['a', 'b'],
      ['a', 'c'],
      ['b', 'c'],
    ] as const
    const bottlenecks = pairs.map((between) => ({ type: 'link', between, roundTrip: 0.3 * timeout, megabits: 10 }))
    const cluster = preferringA({ priorities: { a: 2, b: 1 }, bottlenecks })
    using transfer = vi.spyOn(cluster.present('a').engine, 'transfer')

    cluster.load(3, 'c')
    cluster.stop('a')
    cluster.load(3, 'c')
    expect(cluster.leading).toBe('b')
    expect(transfer.mock.calls).toEqual([['b']])

    cluster.restart('a')
    cluster.load(20, 'c')
    expect(cluster.leading).toBe('a')
    expect(cluster.moves).toEqual(['a'])
  })
})

test('PBFT refuses a priority', () => {
  expect(() => new Cluster('pbft', { priorities: { a: 1 } })).toThrow('rotates leadership')
})
