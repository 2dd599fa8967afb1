import { describe, expect, test } from 'vitest'
import { writeToDisk } from '../../../../test/fixtures/raft/prepared-disk.ts'
import { World } from '../../../../test/fixtures/raft/world.ts'
import type { Durable } from '../messages.ts'

// A member is repaired even if the unreadable records of its journal, the _hole_, told it who its peers are.
//
// In `state.repair`, `hardState` says whether the member knows its latest term and vote. `bounded` says whether it
// knows how long its lost log was.

describe('a member whose hole held a membership change', () => {
  test('does not wait for a member that was removed', () => {
    const world = new World({ members: ['a', 'b', 'c', 'd'] })
    world.elect('a')
    world.change('a', { type: 'remove', id: 'd' })
    world.run(500)

    // Only the first two records of b's journal stay readable. They are older than the removal.
    world.crash('b')
    const { journal, unreadable } = world.member('b')
    for (let at = 2; at < journal.length; at++) unreadable.add(at)
    world.crash('d')

    world.start('b')
    expect(world.raft('b').status).toMatchObject({ repairing: true, membership: { voters: ['a', 'b', 'c', 'd'] } })

    world.run(3000)
    expect(world.raft('b').status).toMatchObject({ repairing: false, membership: { voters: ['a', 'b', 'c'] } })
  })
})

describe('a member that joined later, and whose hole held everything that it knew about the cluster', () => {
  /**
   * Adds d to a cluster, and crashes it. The first record of its journal, which names no member, stays readable. The
   * next `recordsLost` records become unreadable, which by default are all the others.
   */
  function withDamagedD({ recordsLost = Infinity } = {}): World {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    world.add('d')
    world.startAll()
    world.change('a', { type: 'addVoter', id: 'd', contact: '' })
    world.run(1000)
    world.crash('d')
    const d = world.member('d')
    for (const at of d.journal.keys()) if (at > 0 && at <= recordsLost) d.unreadable.add(at)
    return world
  }

  const termAndVote: Durable = { type: 'hardState', currentTerm: 1, votedFor: undefined }

  test('is repaired by the leader if a later record shows how far its log went', () => {
    // The hole has d's first entries. The records of later entries are readable, but d has no log to add them to.
    const world = withDamagedD({ recordsLost: 2 })

    world.start('d')
    expect(world.state('d')).toMatchObject({ log: [], repair: { bounded: true, hardState: true } })
    expect(world.raft('d').status).toMatchObject({ repairing: true })

    world.run(500)
    expect(world.raft('d').status).toMatchObject({ repairing: false, membership: { voters: ['a', 'b', 'c', 'd'] } })
  })

  test('is repaired by the leader when only the newest vote is known', () => {
    const world = withDamagedD()
    writeToDisk(world, 'd', termAndVote)

    world.start('d')
    expect(world.state('d').repair).toMatchObject({ bounded: false, hardState: true })

    world.run(3000)
    expect(world.raft('d').status).toMatchObject({ repairing: false, leader: 'a', term: 1 })
  })

  test('is repaired by the leader when its newest vote is lost too', () => {
    const world = withDamagedD()

    // d needs a report, but knows no peer that it could ask. It has to wait until the leader contacts it.
    world.start('d')
    expect(world.state('d').repair).toMatchObject({ hardState: false })

    world.run(3000)
    expect(world.raft('d').status).toMatchObject({ repairing: false, membership: { voters: ['a', 'b', 'c', 'd'] } })
  })
})
