import { expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'

// Goal: entries are never durable without the term in which they were accepted (openraft's io_ordering.md). Method: a
// follower accepts entries of a later term; whichever part of its journal survives, no entry has a later term than the
// member.
test("no power failure leaves an entry whose term is later than the member's", () => {
  // `keep` is the number of unsynced records that survive.
  for (let keep = 0; keep < 4; keep++) {
    const world = new World({ members: ['a', 'b', 'c'], sync: [1000, 1000] })
    world.startAll()
    const entries = [{ term: 5 }]
    const head = { type: 'appendEntries', prevLogIndex: 0, prevLogTerm: 0, leaderCommit: 0, round: 1 } as const
    world.raft('a').receive({ ...head, term: 5, entries }, 'b')
    expect(world.sent('appended')).toEqual([])

    world.crash('a', keep)
    world.start('a')

    const { log, currentTerm } = world.state('a')
    expect(log.every(({ term }) => term <= currentTerm)).toBe(true)
    if (keep === 3) expect(log).toEqual(entries)
  }
})
