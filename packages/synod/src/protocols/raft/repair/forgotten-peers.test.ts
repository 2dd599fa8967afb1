import { expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'
import type { NodeId } from '../../../core/index.ts'

// A damaged member may have forgotten that the cluster has grown. The peers that it remembers may not know either, so
// nothing that they say can end its repair. Only the leader of the real cluster can.

/** Crashes a member, and makes all but the first `kept` records of its journal unreadable. */
function loseRecordsAfter(world: World, id: NodeId, kept: number): void {
  world.crash(id)
  const { journal, unreadable } = world.member(id)
  for (let at = kept; at < journal.length; at++) unreadable.add(at)
}

/** Adds voters one after another, through the leader a. */
function addVoters(world: World, ids: readonly NodeId[]): void {
  for (const id of ids) {
    world.add(id)
    world.start(id)
    world.change('a', { type: 'addVoter', id, contact: '' })
    world.run(1000)
  }
}

/** Whether the member may acknowledge entries. */
function knowsTerm(world: World, id: NodeId): boolean {
  return world.state(id).repair?.hardState !== false
}

test('a member does not rely on a voter that it has demoted unseen', () => {
  // While b is down, a demotes it, and adds p and q. a then loses all records of that.
  const world = new World({ members: ['a', 'b'] })
  world.elect('a')
  const recordsBefore = world.member('a').journal.length
  world.crash('b')
  world.change('a', { type: 'demote', id: 'b' })
  world.run(100)
  addVoters(world, ['p', 'q'])
  expect(world.raft('a').status.committedMembership.voters).toEqual(['a', 'p', 'q'])
  loseRecordsAfter(world, 'a', recordsBefore)

  world.partition(['a', 'b'])
  world.start('a')
  world.start('b')
  world.run(5000)
  expect(knowsTerm(world, 'a')).toBe(false)

  world.partition(['a', 'b', 'p', 'q'])
  world.run(5000)
  expect(world.raft('a').status).toMatchObject({ repairing: false, membership: { voters: ['a', 'p', 'q'] } })
})

test('a member does not rely on a damaged peer that has forgotten the same voters', () => {
  // While c is down, a adds p and q. a then loses all records of that, and b the first of them.
  const world = new World({ members: ['a', 'b', 'c'] })
  world.elect('a')
  const recordsOfA = world.member('a').journal.length
  const recordsOfB = world.member('b').journal.length
  world.crash('c')
  addVoters(world, ['p', 'q'])
  loseRecordsAfter(world, 'a', recordsOfA)
  world.crash('b')
  world.member('b').unreadable.add(recordsOfB)

  world.partition(['a', 'b', 'c'])
  for (const id of ['a', 'b', 'c']) world.start(id)
  world.run(5000)
  expect(world.state('b').repair).toMatchObject({ hardState: true, bounded: true })
  expect(knowsTerm(world, 'a')).toBe(false)

  world.partition(['a', 'b', 'c', 'p', 'q'])
  world.run(10_000)
  for (const id of ['a', 'b']) {
    expect(world.raft(id).status).toMatchObject({ repairing: false, membership: { voters: ['a', 'b', 'c', 'p', 'q'] } })
  }
})
