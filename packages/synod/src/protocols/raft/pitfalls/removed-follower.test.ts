import { describe, expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'

// A `World` is a simulated cluster with an election timeout of 1000 ms. `run(ms)` lets time pass, and `happenings`
// lists all events so far. A leader's `removedPeers` are the removed members that it still tries to inform. Pitfalls
// are listed by number in verify/pitfalls.md.

// Goal: a removed member does not depose a leader (hashicorp/raft#524, #526, canonical/raft#137), and learns of its
// removal if it can be reached. Method: it is removed while it is connected, and while it is cut off; then it runs for
// a minute.
describe('pitfall E6: removed members are silent', () => {
  describe('a removed member', () => {
    test('that is reachable learns of its removal, and sends nothing afterwards', () => {
      const world = new World({ members: ['a', 'b', 'c'] })
      world.elect('a')

      world.change('a', { type: 'remove', id: 'c' })
      expect(world.raft('a').status).toMatchObject({ membership: { voters: ['a', 'b'] }, removedPeers: ['c'] })

      world.run(500)
      expect(world.raft('c').status.committedMembership.voters).toEqual(['a', 'b'])
      expect(world.raft('a').status.removedPeers).toEqual([])

      const before = world.happenings.length
      world.run(60_000)
      const sentByC = world.happenings.slice(before).filter((event) => event.type === 'sent' && event.from === 'c')
      expect(sentByC).toEqual([])
      expect(world.raft('a').status).toMatchObject({ leading: true, term: 1 })
    })

    test('that missed its removal campaigns without effect', () => {
      const world = new World({ members: ['a', 'b', 'c'] })
      world.elect('a')

      world.partition(['a', 'b'], ['c'])
      world.change('a', { type: 'remove', id: 'c' })
      world.run(20_000)
      expect(world.raft('a').status.removedPeers).toEqual([])

      world.heal()
      world.run(60_000)
      expect(world.state('c').role).toBe('preCandidate')
      expect(world.raft('a').status).toMatchObject({ leading: true, term: 1 })
    })

    test('that is in a later term does not make the others adopt it', () => {
      const world = new World({ members: ['a', 'b', 'c'] })
      // Without Pre-Vote, c raises its term at each timeout while it is cut off.
      world.raftOf.set('c', { preVote: false })
      world.elect('a')

      world.partition(['a', 'b'], ['c'])
      world.change('a', { type: 'remove', id: 'c' })
      world.run(20_000)
      expect(world.state('c').currentTerm).toBeGreaterThan(5)

      world.heal()
      world.run(60_000)
      expect(world.raft('a').status).toMatchObject({ leading: true, term: 1 })
    })

    test('that is down gets no more messages after ten election timeouts', () => {
      const world = new World({ members: ['a', 'b', 'c'] })
      world.elect('a')
      world.crash('c')

      world.change('a', { type: 'remove', id: 'c' })
      world.run(9000)
      expect(world.raft('a').status.removedPeers).toEqual(['c'])

      world.run(3000)
      expect(world.raft('a').status.removedPeers).toEqual([])

      const before = world.happenings.length
      world.run(10_000)
      expect(world.happenings.slice(before).filter((event) => event.type === 'sent' && event.to === 'c')).toEqual([])
    })
  })
})
