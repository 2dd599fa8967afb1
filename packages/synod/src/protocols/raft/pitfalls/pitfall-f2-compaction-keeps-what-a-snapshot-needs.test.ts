import { expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'

// Goal: the leader keeps the entries after a snapshot that a follower is fetching (hashicorp#212), but a follower that
// is down does not block compaction forever. Method: compact again while a snapshot is in flight.

/** A cluster whose leader has just offered a snapshot to c. */
function withSnapshotInFlight(): World {
  const world = new World({ members: ['a', 'b', 'c'] })
  world.elect('a')
  world.partition(['a', 'b'], ['c'])
  for (let i = 1; i <= 5; i++) world.propose('a', i)
  world.deliver()
  world.compact('a')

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
  const held = world.packets.filter(({ message }) => message.type === 'installSnapshot')
  world.packets = world.packets.filter((packet) => !held.includes(packet))

  for (let i = 6; i <= 9; i++) world.propose('a', i)
  world.deliver()
  world.compact('a')
  expect(world.state('a').compacted.index).toBe(offered?.snapshot.index)

  world.packets.push(...held)
  world.deliver()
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
