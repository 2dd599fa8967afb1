import { describe, expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'

// A leader limits its uncommitted entries, and the unacknowledged appends to each follower, which are that follower's
// _window_. Pitfalls are listed by number in verify/pitfalls.md.
//
// A `World` is a simulated cluster. `elect` starts it with the given leader, whose no-op has index 1.
// `propose(id, number, bytes)` returns whether the member accepted the command, which counts as its bytes plus 64.
// `run(ms)` lets time pass, and `deliver()` only delivers messages. `cut.add('a>b')` drops those from a to b.

// Goal: a leader without a quorum does not fill its disk (etcd's TestRawNodeBoundedLogGrowthWithPartition).
// Method: propose commands of 100 bytes, and one oversized command, with `maxUncommittedBytes` at 1,000.
describe('pitfall B13: the uncommitted tail is bounded', () => {
  test('a leader that cannot commit rejects commands beyond the limit, and accepts them again afterwards', () => {
    const world = new World({ members: ['a', 'b', 'c'], raft: { maxUncommittedBytes: 1000, checkQuorum: false } })
    world.elect('a')
    world.partition(['a'])

    let accepted = 0
    while (accepted < 1000 && world.propose('a', accepted + 1, 100)) accepted++
    // Six commands of 164 bytes fit into the limit.
    expect(accepted).toBe(6)
    // They follow the no-op.
    expect(world.state('a').log).toHaveLength(7)

    world.heal()
    world.run(1000)
    expect(world.state('a')).toMatchObject({ commitIndex: 7, uncommittedBytes: 0 })
    expect(world.propose('a', 100, 100)).toBe(true)
  })

  test('one command of any size is accepted if everything is committed', () => {
    const world = new World({ members: ['a', 'b', 'c'], raft: { maxUncommittedBytes: 1000 } })
    world.elect('a')

    expect(world.propose('a', 1, 5000)).toBe(true)
    expect(world.propose('a', 2, 1)).toBe(false)

    world.deliver()
    expect(world.propose('a', 2, 1)).toBe(true)
  })
})

// Goal: a follower that accepts nothing costs a bounded number of messages and bytes, and does not slow down the others
// (openraft#1810). Method: c answers no message while a and b decide a thousand commands.
describe('pitfall B14: a hung follower is not flooded', () => {
  test.each([
    { raft: { maxInflightMessages: 8 }, messages: 8 },
    // The seventh append of 164 bytes is the first to reach the limit.
    { raft: { maxInflightBytes: 1000 }, messages: 7 },
  ])('a follower that does not respond gets no more appends than its window allows: $raft', ({ raft, messages }) => {
    const world = new World({ members: ['a', 'b', 'c'], raft })
    world.elect('a')
    world.cut.add('c>a')
    const appendsToC = (): number => world.sent('appendEntries').filter(({ to }) => to === 'c').length
    const before = appendsToC()

    for (let i = 1; i <= 1000; i++) {
      world.propose('a', i, 100)
      world.deliver()
    }

    expect(world.state('b').commitIndex).toBe(1001)
    expect(appendsToC() - before).toBe(messages)
  })

  test('one append carries as many entries as fit, and at least one', () => {
    const world = new World({ members: ['a', 'b', 'c'], raft: { maxMessageBytes: 500 } })
    world.elect('a')
    world.cut.add('a>c')
    for (let i = 1; i <= 9; i++) world.propose('a', i, 100)
    world.propose('a', 10, 2000)
    world.deliver()

    world.heal()
    const before = world.sent('appendEntries').length
    world.run(1000)

    const appends = world.sent('appendEntries').slice(before)
    const sizes = appends.filter(({ to }) => to === 'c').map(({ entries }) => entries.length)
    // Three small commands fit into 500 bytes, and the oversized one goes alone.
    expect(sizes.filter((size) => size > 0)).toEqual([3, 3, 3, 1])
    expect(world.state('c').commitIndex).toBe(11)
  })
})
