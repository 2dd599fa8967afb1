import { describe, expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'
import type { NodeId } from '../../../core/index.ts'
import type { RequestVote } from '../messages.ts'

// A member that has lost part of its disk is "under repair". It sends `askTerm`, and the leader responds with a report.
//
// A member that runs 0.4.0 or earlier also trusts the members that a report lists, and does not wait for one that all
// reports omit. It may have voted for that removed member and forgotten it. So a leader that has reported the removal
// must never vote for it, even after a restart: its journal must say that the removal is committed before it reports.

test('a follower does not report', () => {
  const world = new World({ members: ['a', 'b', 'c'] })
  world.elect('a')

  world.raft('c').receive({ type: 'askTerm' }, 'b')
  world.deliver()

  expect(world.sent('tellTerm')).toEqual([])
})

test('a leader reports its term, the length of its log, and the members that may still be elected', () => {
  const world = new World({ members: ['a', 'b', 'c', 'd'] })
  world.elect('a')
  world.change('a', { type: 'remove', id: 'd' })

  world.raft('a').receive({ type: 'askTerm' }, 'b')
  world.deliver()

  const memberships = [
    { index: 1, members: ['a', 'b', 'c', 'd'] },
    { index: 2, members: ['a', 'b', 'c'] },
  ]
  expect(world.sent('tellTerm')).toMatchObject([{ to: 'b', term: 1, lastIndex: 2, memberships }])
})

test('a leaving leader does not report to the member that it has left alone', () => {
  const world = new World({ members: ['a', 'b'] })
  world.elect('a')
  world.change('a', { type: 'remove', id: 'a' })
  expect(world.raft('a').status).toMatchObject({ leading: true, membership: { voters: ['b'] } })

  world.raft('a').receive({ type: 'askTerm' }, 'b')
  world.deliver()

  expect(world.sent('tellTerm')).toEqual([])
})

test('a leader without disk space writes nothing for a report while the membership is unchanged', () => {
  const world = new World({ members: ['a', 'b', 'c'] })
  const { journal } = world.member('a')
  world.elect('a')
  // While there is still space, write the commit index to the journal. That records the membership as committed.
  world.raft('a').persistDecided()
  // Commit an ordinary entry. The commit index in the journal is now out of date, but it still covers the membership.
  world.propose('a', 1)
  world.deliver()
  // This is how the host tells Raft that the disk is full.
  world.raft('a').setEligible(false)
  const records = journal.length

  world.raft('a').receive({ type: 'askTerm' }, 'b')

  expect(journal).toHaveLength(records)
})

// The report waits for the disk, while the new entry does not. Each commit would make the member ask again.
test('a leader appends no entry for a repair while its disk is slow', () => {
  const world = new World({ members: ['a', 'b', 'c'] })
  world.elect('a')
  world.deliver()
  const { lastIndex } = world.raft('a').status
  Object.assign(world.raft('a').env, { isSyncSlow: () => true })

  world.raft('a').receive({ type: 'askTerm' }, 'b')

  expect(world.raft('a').status.lastIndex).toBe(lastIndex)
})

describe('a removed candidate', () => {
  /** The log has two entries: the leader's no-op, and the committed removal of d. */
  function afterRemovalOfD(): World {
    const world = new World({ members: ['a', 'b', 'c', 'd'] })
    world.elect('a')
    world.change('a', { type: 'remove', id: 'd' })
    world.run(500)
    return world
  }

  /** Whether `voter` votes for a candidate whose log ends at `lastLogIndex`. Undefined if it does not respond. */
  function askForVote(
    world: World,
    { voter, candidate, lastLogIndex }: { voter: NodeId; candidate: NodeId; lastLogIndex: number },
  ): boolean | undefined {
    const request: RequestVote = {
      type: 'requestVote',
      term: 2,
      lastLogIndex,
      lastLogTerm: 1,
      preVote: false,
      // Without this flag, a follower would ignore the request, because it still hears from its leader.
      transfer: true,
    }
    world.raft(voter).receive(request, candidate)
    world.deliver()
    return world.sent('vote').findLast(({ from }) => from === voter)?.granted
  }

  test('gets no vote from a leader that has reported the removal, even after that leader restarts', () => {
    const world = afterRemovalOfD()
    world.raft('a').receive({ type: 'askTerm' }, 'b')
    world.deliver()

    world.crash('a')
    world.start('a')

    // d's log is longer than a's, so only the removal can be the reason.
    expect(askForVote(world, { voter: 'a', candidate: 'd', lastLogIndex: 4 })).toBe(false)
  })

  test('gets no vote from a peer that has compacted the removal', () => {
    const world = afterRemovalOfD()

    world.compact('c')

    // c no longer knows d. But d's log ends where c's does, so d cannot have been added by an entry that c lacks.
    expect(askForVote(world, { voter: 'c', candidate: 'd', lastLogIndex: 2 })).toBe(false)
  })

  test('is told apart from a new member, which has entries that the voter lacks', () => {
    const world = afterRemovalOfD()

    // c does not know e either. But e's log is longer than c's two entries, so one of its entries may have added e.
    expect(askForVote(world, { voter: 'c', candidate: 'e', lastLogIndex: 4 })).toBe(true)
  })
})
