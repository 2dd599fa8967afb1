import { expect, test } from 'vitest'
import { present } from '../../../core/index.ts'
import { World } from '../../../../test/fixtures/raft/world.ts'

// Goal: a leader that sends but does not receive steps down, and a follower that does not receive does not disturb the
// others (Cloudflare 2020-11-02). Method: links are cut in one direction for a minute; the cluster must decide
// commands, with few leaders.
test('a leader that receives no messages is replaced', () => {
  const world = new World({ members: ['a', 'b', 'c'] })
  world.elect('a')

  world.cut.add('b>a').add('c>a')
  world.run(60_000)

  const leader = present(world.leader(), 'there is a leader')
  expect(['b', 'c']).toContain(leader)
  expect(world.propose(leader, 1)).toBe(true)

  world.run(1000)
  expect(world.member(leader).machine.commands).toEqual([`${leader}1`])
  expect(world.state('a').role).not.toBe('leader')
})

test('a follower that does not hear its leader does not depose it', () => {
  const world = new World({ members: ['a', 'b', 'c'] })
  world.elect('a')

  world.cut.add('a>c')
  world.run(60_000)

  expect(world.leader()).toBe('a')
  expect(world.state('a').currentTerm).toBe(1)
})
