import { describe, expect, test } from 'vitest'
import { writeLogToDisk } from '../../../../test/fixtures/raft/prepared-disk.ts'
import { World } from '../../../../test/fixtures/raft/world.ts'
import { present } from '../../../core/index.ts'

// Mistakes in choosing a read's index, which must be applied before the read is served. Pitfalls are listed by number
// in verify/pitfalls.md.
//
// A `World` is a simulated cluster. `elect` starts it with the given leader, whose no-op has index 1. `run(ms)` lets
// time pass. `deliver()` only delivers the messages in `packets`, and `reach(condition)` stops once the condition
// holds. `read(member, readId)` begins a read. Its outcome appears in `happenings`, as `unreadable`, or as `readable`
// with the index. Before it answers, a leader confirms that it still leads with a numbered _round_ of heartbeats.

// Goal: a leader answers no read before an entry of its term is committed (Ongaro §6.4; redisraft#22).
// Method: a new leader that does not yet know that its predecessor's command is committed is asked at once.
describe('pitfall D1: no read before the no-op', () => {
  test('a read at a new leader waits, and then covers what the previous leader had committed', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')

    // a commits a command at index 2. The link from a to c is cut, so only b receives it.
    world.cut.add('a>c')
    world.propose('a', 1)
    world.reach(() => world.state('a').commitIndex >= 2)
    // b has the command, and has not been told that it is decided.
    world.packets = []

    world.crash('a')
    // Once their leases end, b and c consider candidates again.
    world.fire('b', 'lease')
    world.fire('c', 'lease')
    world.fire('b', 'election')
    world.reach(() => world.state('b').role === 'leader')
    expect(world.state('b').commitIndex).toBe(1)

    expect(world.read('b', 7)).toBe(true)
    expect(world.happenings.filter(({ type }) => type === 'readable')).toEqual([])

    // The read is released once b's own no-op, at index 3, is committed.
    world.deliver()
    expect(world.happenings.filter(({ type }) => type === 'readable')).toEqual([
      { type: 'readable', node: 'b', id: 7, index: 3 },
    ])
  })

  test("responses to heartbeats do not release a read until an entry of the leader's term is committed", () => {
    const world = new World({ members: ['a', 'b', 'c'] })

    // Every member starts with one entry of term 1 on its disk, so the leader's no-op will have index 2.
    for (const id of ['a', 'b', 'c']) writeLogToDisk(world, id, { currentTerm: 1, entryTerms: [1] })

    world.startAll()
    world.fire('a', 'election')
    world.reach(() => world.state('a').role === 'leader')
    // Lose the appends with the leader's no-op.
    world.packets = world.packets.filter(({ message }) => message.type !== 'appendEntries')

    world.read('a', 1)
    world.fire('a', 'heartbeat')
    world.deliver()

    // b has confirmed the round, which would otherwise be enough.
    expect(world.state('a').progress['b']).toMatchObject({ round: world.state('a').round })
    expect(world.happenings.filter(({ type }) => type === 'readable')).toEqual([])

    // In time, the leader sends its no-op again.
    world.run(500)
    expect(world.happenings.filter(({ type }) => type === 'readable')).toEqual([
      { type: 'readable', node: 'a', id: 1, index: 2 },
    ])
  })
})

// Goal: nothing can go wrong between the check that a member leads and its answer (hashicorp/raft#603). The index of a
// read is fixed when it arrives, leadership is confirmed for a round that begins after that, and a member that was
// deposed meanwhile does not answer.
describe('pitfall D3: a read is pinned and confirmed', () => {
  test('a leader that does not know that it was deposed never answers a read', () => {
    // Without `checkQuorum`, a leader that is cut off does not step down by itself.
    const world = new World({ members: ['a', 'b', 'c'], raft: { checkQuorum: false } })
    world.elect('a')
    world.propose('a', 1)
    world.deliver()

    world.partition(['a'], ['b', 'c'])
    world.run(5000)
    const next = present(world.leader(), 'there is a leader')
    expect(next).not.toBe('a')

    world.propose(next, 2)
    world.deliver()
    expect(world.state('a').role).toBe('leader')

    expect(world.read('a', 1)).toBe(true)

    world.heal()
    world.run(1000)

    const outcomes = world.happenings.filter(({ type }) => type === 'readable' || type === 'unreadable')
    expect(outcomes).toEqual([{ type: 'unreadable', node: 'a', id: 1 }])
  })

  test("a commit after a read's arrival does not move its read index", () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    world.propose('a', 1)
    world.deliver()
    const { commitIndex } = world.state('a')

    world.read('a', 1)
    world.propose('a', 2)
    world.deliver()

    expect(world.state('a').commitIndex).toBe(commitIndex + 1)
    expect(world.happenings.filter(({ type }) => type === 'readable')).toMatchObject([{ id: 1, index: commitIndex }])
  })
})

// Goal: a read waits for everything that was committed when it began. Method: alternate writes and reads, with random
// delays. Each read index must reach the leader's commit index at the start of that read.
describe('pitfall D4: the read index covers what was decided', () => {
  test('a read waits for everything that was decided before it', () => {
    const world = new World({ members: ['a', 'b', 'c'], delay: [1, 10], sync: [1, 10] })
    world.elect('a')

    const commitIndexAtStart: number[] = []
    for (let i = 1; i <= 50; i++) {
      world.propose('a', i)
      commitIndexAtStart[i] = world.state('a').commitIndex
      world.read('a', i)
      world.run(7)
    }
    world.run(1000)

    const answers = world.happenings.filter((happening) => happening.type === 'readable')
    expect(answers).toHaveLength(50)
    for (const { id, index } of answers) expect(index).toBeGreaterThanOrEqual(commitIndexAtStart[id] ?? Infinity)
  })
})
