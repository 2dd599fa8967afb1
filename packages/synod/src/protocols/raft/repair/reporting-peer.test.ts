import { describe, expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'
import type { NodeId } from '../../../core/index.ts'
import type { RequestVote } from '../messages.ts'

// A member that has lost part of its disk is "under repair". It sends `askTerm` to its peers, and waits until each has
// reported its term and its memberships. It does not wait for a member that all of them report as removed.
//
// The member under repair may have voted for that removed member and forgotten it, and it never learns that member's
// term. This is safe only if the removed member cannot win an election. So a peer that has reported the removal must
// never vote for it, even after a restart: its journal must say that the removal is committed before it reports.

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

  /** Whether c votes for a candidate whose log ends at `lastLogIndex`. Undefined if c does not respond. */
  function askCForVote(
    world: World,
    { candidate, lastLogIndex }: { candidate: NodeId; lastLogIndex: number },
  ): boolean | undefined {
    const request: RequestVote = {
      type: 'requestVote',
      term: 2,
      lastLogIndex,
      lastLogTerm: 1,
      preVote: false,
      // Without this flag, c would ignore the request, because it still hears from its leader.
      transfer: true,
    }
    world.raft('c').receive(request, candidate)
    world.deliver()
    return world.sent('vote').findLast(({ from }) => from === 'c')?.granted
  }

  test('gets no vote from a peer that has reported the removal, even after that peer restarts', () => {
    const world = afterRemovalOfD()
    world.raft('c').receive({ type: 'askTerm' }, 'b')
    world.deliver()

    world.crash('c')
    world.start('c')

    // d's log is longer than c's, so only the removal can be the reason.
    expect(askCForVote(world, { candidate: 'd', lastLogIndex: 3 })).toBe(false)
  })

  test('gets no vote from a peer that has compacted the removal', () => {
    const world = afterRemovalOfD()

    world.compact('c')

    // c no longer knows d. But d's log ends where c's does, so d cannot have been added by an entry that c lacks.
    expect(askCForVote(world, { candidate: 'd', lastLogIndex: 2 })).toBe(false)
  })

  test('is told apart from a new member, which has entries that the voter lacks', () => {
    const world = afterRemovalOfD()

    // c does not know e either. But e's log is longer than c's two entries, so one of its entries may have added e.
    expect(askCForVote(world, { candidate: 'e', lastLogIndex: 4 })).toBe(true)
  })
})
