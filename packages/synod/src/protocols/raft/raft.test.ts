import { describe, expect, test } from 'vitest'
import { simpleMembership } from '../../core/index.ts'
import { World } from '../../../test/fixtures/raft/world.ts'
import { defaultRaftOptions } from './options.ts'
import { Raft } from './raft.ts'

// The basic behavior of the `Raft` class, as its host sees it.
//
// A `World` is a simulated cluster. `elect` starts it with the given leader, whose no-op has index 1.
// `propose(id, number)` and `read(id, readId)` return whether the member accepted the request. `run(ms)` lets time
// pass, and `deliver()` only delivers messages.

describe('the constructor rejects', () => {
  const { env } = new World({ members: ['a'] }).raft('a')

  test('a heartbeat interval that is too long for the election timeout', () => {
    const options = { ...defaultRaftOptions, electionTimeoutMin: 100, heartbeatInterval: 100 }

    expect(() => new Raft(env, options)).toThrow(
      'heartbeatInterval (100 ms) must be at most half of electionTimeoutMin (100 ms)',
    )
  })

  test.each([0, -1, Number.NaN, Infinity])('a window of %d messages', (maxInflightMessages) => {
    expect(() => new Raft(env, { ...defaultRaftOptions, maxInflightMessages })).toThrow(
      'maxInflightMessages must be positive',
    )
  })
})

describe('a follower', () => {
  test("learns at once that its leader's command is decided", () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')

    world.propose('a', 1)
    world.run(5)

    for (const id of ['a', 'b', 'c']) expect(world.state(id).commitIndex).toBe(2)
  })

  test('refuses commands and reads', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')

    expect(world.propose('b', 1)).toBe(false)
    expect(world.read('b', 1)).toBe(false)
  })
})

test('each change of term or leader is reported once', () => {
  const world = new World({ members: ['a', 'b', 'c'] })
  world.elect('a')
  world.run(1000)

  world.raft('a').resign()
  // b does not lead, so this changes nothing.
  world.raft('b').resign()

  const reports = world.happenings.flatMap((event) =>
    event.type === 'led' && event.node === 'a' ? [{ leader: event.by, term: event.term }] : [],
  )
  // a campaigns, wins, and resigns.
  expect(reports).toEqual([
    { leader: undefined, term: 1 },
    { leader: 'a', term: 1 },
    { leader: undefined, term: 1 },
  ])
})

test('entries that a compaction keeps survive a restart, and decisions continue after the snapshot', () => {
  const world = new World({ members: ['a', 'b', 'c'] })
  world.elect('a')
  for (let i = 1; i <= 9; i++) world.propose('a', i)
  world.deliver()

  const entriesKept = 3
  world.compact('a', entriesKept)
  // The no-op and the nine commands end at index 10, so the entries 8 to 10 are kept.
  expect(world.raft('a').status).toMatchObject({ compacted: 7, snapshot: { index: 10, term: 1 } })

  world.deliver()
  world.crash('a')
  world.start('a')
  expect(world.raft('a').status).toMatchObject({ compacted: 7, decided: 10, lastIndex: 10 })
  expect(world.raft('a').checkpoint()).toMatchObject({ last: { index: 10, term: 1 }, snapshot: { index: 10 } })
})

test('a membership takes effect when it is appended, and is undone when its entry is truncated', () => {
  const world = new World({ members: ['a', 'b', 'c'] })
  world.startAll()
  const membership = simpleMembership(['a', 'b', 'c', 'd'])
  const append = { type: 'appendEntries', prevLogIndex: 0, prevLogTerm: 0, leaderCommit: 0, round: 1 } as const

  // As the leader of term 1, a sends a new membership at index 2. b uses it although it is not committed.
  world.raft('b').receive({ ...append, term: 1, entries: [{ term: 1 }, { term: 1, membership }] }, 'a')
  expect(world.raft('b').status.membership).toEqual(membership)

  // The leader of term 2, c, has another entry at index 2, which replaces the membership.
  world.raft('b').receive({ ...append, term: 2, entries: [{ term: 1 }, { term: 2 }] }, 'c')
  expect(world.raft('b').status.membership).toEqual(simpleMembership(['a', 'b', 'c']))
})
