import { describe, expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'

// A `World` is a simulated cluster. `elect` starts it with the given leader, whose no-op has index 1. `compact(id)`
// takes a snapshot and drops the entries that it covers. `run(ms)` lets time pass, and `deliver()` only delivers the
// messages in `packets`. Pitfalls are listed by number in verify/pitfalls.md.

// Goal: the leader keeps the entries after a snapshot that a follower is fetching (hashicorp#212), but a follower that
// is down does not block compaction forever. Method: compact again while a snapshot is in flight.
describe('pitfall F2: compaction keeps what a snapshot needs', () => {
  /** A cluster whose leader has just offered a snapshot to c. */
  function withSnapshotInFlight(): World {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    world.partition(['a', 'b'], ['c'])
    for (let i = 1; i <= 5; i++) world.propose('a', i)
    world.deliver()
    world.compact('a')

    // It takes two heartbeats for the leader to conclude that its appends to c were lost.
    world.heal()
    world.fire('a', 'heartbeat')
    world.deliver()
    world.fire('a', 'heartbeat')
    world.reach(() => world.sent('installSnapshot').length > 0)
    return world
  }

  test('the entries after a snapshot that is in flight are kept', () => {
    const world = withSnapshotInFlight()
    const [offered] = world.sent('installSnapshot')
    // Hold the snapshot back while the leader compacts again.
    const held = world.packets.filter(({ message }) => message.type === 'installSnapshot')
    world.packets = world.packets.filter((packet) => !held.includes(packet))

    for (let i = 6; i <= 9; i++) world.propose('a', i)
    world.deliver()
    world.compact('a')
    expect(world.state('a').compacted.index).toBe(offered?.snapshot.index)

    world.packets.push(...held)
    world.deliver()
    // c has the no-op and all nine commands, and needed no second snapshot.
    expect(world.state('c').commitIndex).toBe(10)
    expect(world.happenings.filter(({ type }) => type === 'installed')).toHaveLength(1)
  })

  test('a follower that is down does not keep the log from being compacted', () => {
    const world = withSnapshotInFlight()
    world.crash('c')
    world.run(3000)

    for (let i = 6; i <= 9; i++) world.propose('a', i)
    world.deliver()
    world.compact('a')
    expect(world.state('a').compacted.index).toBe(10)

    world.start('c')
    world.run(1000)
    expect(world.state('c').commitIndex).toBe(10)
  })
})
