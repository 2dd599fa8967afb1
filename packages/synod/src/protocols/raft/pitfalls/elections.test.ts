import { describe, expect, test } from 'vitest'
import { writeLogToDisk } from '../../../../test/fixtures/raft/prepared-disk.ts'
import { World } from '../../../../test/fixtures/raft/world.ts'

// Mistakes in elections. Pitfalls are listed by number in verify/pitfalls.md.
//
// A `World` is a simulated cluster with an election timeout of 1000 ms. `run(ms)` lets time pass, `deliver()` only
// delivers messages, and `fire(id, timer)` fires one timer. `reach(condition)` delivers until the condition holds.

// Goal: the log with the later last term is more up to date, and length decides only between equal terms (§5.4.1).
// Method: candidates with different logs ask a voter whose three entries have the terms 1, 1 and 3.
describe('pitfall B2: the last term decides which log is up to date', () => {
  test.each([
    { lastLogTerm: 2, lastLogIndex: 100, granted: false },
    { lastLogTerm: 3, lastLogIndex: 2, granted: false },
    { lastLogTerm: 3, lastLogIndex: 3, granted: true },
    { lastLogTerm: 3, lastLogIndex: 4, granted: true },
    { lastLogTerm: 4, lastLogIndex: 1, granted: true },
  ])('a candidate whose log ends at index $lastLogIndex in term $lastLogTerm gets the vote: $granted', (row) => {
    for (const preVote of [true, false]) {
      const world = new World({ members: ['a', 'b', 'c'] })
      writeLogToDisk(world, 'a', { currentTerm: 4, entryTerms: [1, 1, 3] })
      world.startAll()

      const { lastLogIndex, lastLogTerm, granted } = row
      world
        .raft('a')
        .receive({ type: 'requestVote', term: 5, lastLogIndex, lastLogTerm, preVote, transfer: false }, 'b')
      world.deliver()

      expect(world.sent('vote')).toMatchObject([{ granted, preVote }])
    }
  })
})

// Goal: an isolated member does not raise its term, and does not depose the leader when it returns (Ongaro §9.6).
// Method: isolate a follower for five minutes. The second test checks that simultaneous elections still produce a
// leader.
describe('pitfall B7: terms do not inflate', () => {
  test('a member that was cut off for minutes comes back without an election', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    const { currentTerm } = world.state('a')

    world.partition(['a', 'b'], ['c'])
    world.run(300_000)
    expect(world.state('c').currentTerm).toBe(currentTerm)

    world.heal()
    world.run(5000)
    expect(world.state('a')).toMatchObject({ role: 'leader', currentTerm })
    expect(world.state('c').leader).toBe('a')
  })

  test('simultaneous elections end with a leader', () => {
    for (let seed = 1; seed <= 20; seed++) {
      const world = new World({ members: ['a', 'b', 'c', 'd', 'e'], seed, delay: [1, 5], sync: [1, 5] })
      world.startAll()

      for (const id of ['a', 'b', 'c', 'd', 'e']) world.fire(id, 'election')
      world.run(10_000)

      expect(world.leader()).toBeDefined()
    }
  })
})

// Goal: a candidate that is cut off after its pre-vote does not keep raising its term (canonical/raft#196). Method: its
// links are cut as soon as it has won the pre-vote. Two minutes later, it must still be in term 1.
describe('pitfall B11: a candidate that is cut off', () => {
  test('a candidate that gets no votes returns to the pre-vote', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.startAll()
    world.fire('a', 'election')
    world.reach(() => world.state('a').role === 'candidate')

    world.partition(['a'], ['b', 'c'])
    world.run(120_000)

    expect(world.state('a')).toMatchObject({ role: 'preCandidate', currentTerm: 1 })
  })
})
