import { expect, test } from 'vitest'
import { commandOf } from '../../../lab/log-engine/suite/engine-world.ts'
import { World } from '../../../../test/fixtures/raft/world.ts'

// Goal: a follower with a waiting client learns of the commit at once. A heartbeat that overtakes the entries must not
// count as having announced it (etcd's sentCommit). Method: entries to b take 10 ms longer than heartbeats. A read
// sends a heartbeat in that time, and b must still commit long before the next regular one.
test('a heartbeat that overtakes the entries does not delay their commit on a member with a waiting client', () => {
  const world = new World({ members: ['a', 'b', 'c'], raft: { heartbeatInterval: 100 } })
  world.elect('a')
  world.run(250)
  world.slow = ({ to, message }) =>
    to === 'b' && message.type === 'appendEntries' && message.entries.length > 0 ? 10 : 0

  const before = world.now
  world.raft('a').propose(commandOf('b', 7))
  const { commitIndex } = world.state('a')
  world.reach(() => world.state('a').commitIndex > commitIndex)
  world.read('a', 1)
  world.reach(() => world.state('b').commitIndex > commitIndex)

  expect(world.now - before).toBeLessThan(20)
})
