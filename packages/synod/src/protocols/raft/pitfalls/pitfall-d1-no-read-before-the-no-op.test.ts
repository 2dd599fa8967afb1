import { expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'

// Goal: a leader answers no read before an entry of its term is committed (Ongaro §6.4; redisraft#22).
// Method: a new leader that does not yet know that its predecessor's command is committed is asked at once.
test('a read at a new leader waits, and then covers what the previous leader had committed', () => {
  const world = new World({ members: ['a', 'b', 'c'] })
  world.elect('a')

  world.cut.add('a>c')
  world.propose('a', 1)
  world.reach(() => world.state('a').commitIndex >= 2)
  // b has the command, and has not been told that it is decided.
  world.packets = []

  world.crash('a')
  world.fire('b', 'lease')
  world.fire('c', 'lease')
  world.fire('b', 'election')
  world.reach(() => world.state('b').role === 'leader')
  expect(world.state('b').commitIndex).toBe(1)

  expect(world.read('b', 7)).toBe(true)
  expect(world.happenings.filter(({ type }) => type === 'readable')).toEqual([])

  world.deliver()
  expect(world.happenings.filter(({ type }) => type === 'readable')).toEqual([
    { type: 'readable', node: 'b', id: 7, index: 3 },
  ])
})

test("responses to heartbeats do not release a read until an entry of the leader's term is committed", () => {
  const world = new World({ members: ['a', 'b', 'c'] })
  for (const member of world.members.values()) {
    member.synced = member.journal.push({
      type: 'entries',
      currentTerm: 1,
      votedFor: undefined,
      prevIndex: 0,
      prevTerm: 0,
      entries: [{ term: 1 }],
    })
  }

  world.startAll()
  world.fire('a', 'election')
  world.reach(() => world.state('a').role === 'leader')
  world.packets = world.packets.filter(({ message }) => message.type !== 'appendEntries')

  world.read('a', 1)
  world.fire('a', 'heartbeat')
  world.deliver()
  expect(world.state('a').progress['b']).toMatchObject({ round: world.state('a').round })
  expect(world.happenings.filter(({ type }) => type === 'readable')).toEqual([])

  world.run(500)
  expect(world.happenings.filter(({ type }) => type === 'readable')).toEqual([
    { type: 'readable', node: 'a', id: 1, index: 2 },
  ])
})
