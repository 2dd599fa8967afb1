import { expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'

// Goal: lost appends are sent again without any new command (camunda#8357, etcd's
// heartbeat_resp_recovers_from_probing). Method: links silently drop messages in each replication mode, and then only
// time passes.
test('lost appends are sent again after the follower responds to heartbeats', () => {
  const world = new World({ members: ['a', 'b', 'c'] })
  world.elect('a')
  world.cut.add('a>b').add('a>c')
  for (let i = 1; i <= 5; i++) world.propose('a', i)
  world.deliver()
  world.heal()
  expect(world.state('a').progress['b']).toMatchObject({ mode: 'replicate', inflight: { length: 5 } })

  world.run(500)

  for (const id of ['a', 'b', 'c']) expect(world.state(id).commitIndex).toBe(6)
})

test('a probe that was lost is sent again', () => {
  const world = new World({ members: ['a', 'b', 'c'] })
  world.startAll()
  world.fire('a', 'election')
  world.reach(() => world.state('a').role === 'leader')
  world.packets = world.packets.filter(({ message }) => message.type !== 'appendEntries')
  world.deliver()
  expect(world.state('a').progress['b']).toMatchObject({ mode: 'probe', inflight: { length: 1 } })

  world.run(500)

  for (const id of ['a', 'b', 'c']) expect(world.state(id).commitIndex).toBe(1)
})

test('a lost probe is sent again if a round trip takes longer than the heartbeat interval', () => {
  const world = new World({ members: ['a', 'b', 'c'] })
  world.elect('a')

  // a is elected again while c is down, so its probe to c is lost.
  for (const id of ['a', 'b', 'c']) world.crash(id)
  world.start('a')
  world.start('b')
  world.fire('a', 'election')
  world.deliver()
  world.start('c')
  expect(world.state('a').progress['c']).toMatchObject({ mode: 'probe', inflight: { length: 1 } })

  // Each heartbeat is delivered only after the next one was sent.
  for (let i = 0; i < 6; i++) {
    const earlier = world.packets.splice(0)
    world.fire('a', 'heartbeat')
    const latest = world.packets
    world.packets = earlier
    world.deliver()
    world.packets = latest
  }

  expect(world.state('c').commitIndex).toBe(2)
})

test('a later acknowledgement replaces lost ones, and no entry is sent again', () => {
  const world = new World({ members: ['a', 'b', 'c'], raft: { maxInflightMessages: 4 } })
  world.elect('a')
  world.cut.add('b>a').add('c>a')
  for (let i = 1; i <= 4; i++) world.propose('a', i)
  world.deliver()
  world.heal()
  const appends = world.sent('appendEntries').filter(({ entries }) => entries.length > 0).length

  world.run(500)

  expect(world.state('a').commitIndex).toBe(5)
  expect(world.sent('appendEntries').filter(({ entries }) => entries.length > 0)).toHaveLength(appends)
})

test('a follower that lost acknowledged entries gets them again', () => {
  const world = new World({ members: ['a', 'b', 'c'] })
  world.elect('a')
  for (let i = 1; i <= 3; i++) world.propose('a', i)
  world.run(500)

  // b loses its last entry. A readable record follows the gap.
  const { journal } = world.member('b')
  world.crash('b')
  world.member('b').unreadable.add(journal.length - 1)
  journal.push({ type: 'hardState', currentTerm: 1, votedFor: 'a' })
  world.member('b').synced = journal.length
  world.start('b')
  expect(world.state('b').log).toHaveLength(3)

  world.run(500)

  expect(world.state('b').log).toEqual(world.state('a').log)
})
