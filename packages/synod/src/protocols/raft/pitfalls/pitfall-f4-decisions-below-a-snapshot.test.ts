import { expect, test } from 'vitest'
import { present } from '../../../core/index.ts'
import { World } from '../../../../test/fixtures/raft/world.ts'

// Goal: a member decides no index that an installed snapshot covers, and reports the snapshot so that its host can
// respond to waiting clients (openraft#1761). Method: a leader is cut off with an uncommitted command, and later gets a
// snapshot that covers that index.
test('a snapshot is installed once, and decisions continue after it', () => {
  const world = new World({ members: ['a', 'b', 'c'] })
  world.elect('a')
  world.partition(['a'], ['b', 'c'])
  world.propose('a', 1)
  world.run(5000)

  const leader = present(world.leader(), 'there is a leader')
  for (let i = 2; i <= 5; i++) world.propose(leader, i)
  world.deliver()
  world.compact(leader)

  const before = world.happenings.length
  world.heal()
  world.run(2000)
  world.propose(leader, 6)
  world.deliver()

  const eventsAtA = world.happenings.slice(before).filter((happening) => 'node' in happening && happening.node === 'a')
  const outcomes = eventsAtA.filter(({ type }) => type === 'installed' || type === 'decided')
  expect(outcomes.map(({ type }) => type)).toEqual(['installed', 'decided'])
  expect(world.member('a').machine.commands).toEqual([2, 3, 4, 5, 6].map((i) => `${leader}${i}`))
})
