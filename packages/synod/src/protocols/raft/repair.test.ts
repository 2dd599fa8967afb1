import { describe, expect, test } from 'vitest'
import {
  makeEntriesOfBUnreadable,
  recordOfEntry,
  voteRequest,
  withCrashedB,
} from '../../../test/fixtures/raft/damaged-journal.ts'
import { simpleMembership } from '../../core/index.ts'
import { makeLastRecordUnreadable, writeToDisk } from '../../../test/fixtures/raft/prepared-disk.ts'
import { World } from '../../../test/fixtures/raft/world.ts'

// A member whose journal has a hole does no harm, and its peers repair it (Alagappan et al., FAST 2018).
//
// `withCrashedB()` is a simulated cluster whose leader a has committed the entries 1 to 6. The tests damage b's journal
// before they start it again. While entries are missing, `state.repair` says what b knows:
//
// - `through`: the lost log reached at least this index. With `bounded`, it also reached no further.
// - `hardState`: the latest term and vote are known.
// - `noted`: the member has recorded the loss in its journal.

/** b had the entries 1 to 6, all committed by the leader a. It has just restarted, and could not read entry 3. */
function withHoleAtEntry3(): World {
  const world = withCrashedB()
  makeEntriesOfBUnreadable(world, [3])
  world.start('b')
  return world
}

describe('a member with a hole in the middle of its log', () => {
  test('keeps the log before the hole, and knows how far it went', () => {
    const world = withHoleAtEntry3()

    expect(world.state('b').log).toHaveLength(2)
    expect(world.state('b').repair).toMatchObject({ through: 6, bounded: true, hardState: true, noted: true })
    expect(world.raft('b').status.repairing).toBe(true)
  })

  test('grants no vote or pre-vote, does not campaign even when told to, and serves nothing', () => {
    const world = withHoleAtEntry3()
    // `happenings` records all events of the simulated cluster.
    const before = world.happenings.length

    world.raft('b').receive({ ...voteRequest, preVote: true }, 'c')
    world.raft('b').receive({ ...voteRequest, preVote: false }, 'c')
    world.fire('b', 'election')
    world.raft('b').receive({ type: 'timeoutNow', term: 9 }, 'c')
    world.deliver()

    const events = world.happenings.slice(before)
    const sentByB = events.filter((event) => event.type === 'sent' && event.from === 'b')
    expect(sentByB).toMatchObject([{ message: { granted: false } }, { message: { granted: false } }])
    expect(world.propose('b', 9)).toBe(false)
    expect(world.read('b', 9)).toBe(false)
  })

  test('is repaired once the leader has verified its whole former log, and stays so after a restart', () => {
    const world = withHoleAtEntry3()

    world.run(500)
    expect(world.raft('b').status).toMatchObject({ repairing: false, decided: 6 })

    world.crash('b')
    world.start('b')
    expect(world.raft('b').status).toMatchObject({ repairing: false, lastIndex: 6 })
  })

  test('is still under repair after a restart, even if it has appended entries in between', () => {
    const world = withHoleAtEntry3()

    // Hand b the first lost entry, at index 3, but none of the others.
    const entries = world.state('a').log.slice(2, 3)
    expect(entries).toHaveLength(1)

    const append = { prevLogIndex: 2, prevLogTerm: 1, entries, leaderCommit: 0, round: 9 }
    world.raft('b').receive({ type: 'appendEntries', term: 1, ...append }, 'a')
    world.deliver()
    expect(world.sent('appended').at(-1)).toMatchObject({ from: 'b', matchIndex: 3 })

    world.crash('b')
    world.start('b')
    expect(world.state('b').log).toHaveLength(3)
    expect(world.raft('b').status.repairing).toBe(true)

    world.run(500)
    expect(world.raft('b').status).toMatchObject({ repairing: false, lastIndex: 6 })
  })

  test('stays under repair and never serves if it is the only voter', () => {
    const world = new World({ members: ['a'] })
    world.startAll()
    world.run(100)
    for (let i = 1; i <= 3; i++) {
      world.propose('a', i)
      world.deliver()
    }

    world.crash('a')
    const { journal, unreadable } = world.member('a')
    unreadable.add(recordOfEntry(journal, 2))
    world.start('a')
    world.run(10_000)

    expect(world.raft('a').status).toMatchObject({ repairing: true, leading: false })
    expect(world.read('a', 1)).toBe(false)
  })
})

// A member cannot see what an unreadable record held. But a later record may prove that no entry is missing. The
// unreadable record in these tests is a `hardState`, which has only the term and the vote.
describe('a member whose hole held no entries', () => {
  test('needs no repair if a later record continues its log', () => {
    const world = withCrashedB()
    const { journal, unreadable } = world.member('b')
    unreadable.add(journal.findIndex(({ type }) => type === 'hardState'))

    world.start('b')

    expect(world.raft('b').status).toMatchObject({ repairing: false, lastIndex: 6 })
  })

  test('needs no repair if the checkpoint that begins a later segment names its last entry', () => {
    const world = withCrashedB()
    writeToDisk(world, 'b', { type: 'hardState', currentTerm: 1, votedFor: 'a' })
    makeLastRecordUnreadable(world, 'b')
    // Each file (segment) of the journal begins with a checkpoint. This one says that the log ended at entry 6, which b
    // still has.
    writeToDisk(world, 'b', {
      type: 'checkpoint',
      currentTerm: 1,
      votedFor: 'a',
      last: { index: 6, term: 1 },
      snapshot: undefined,
      memberships: [{ index: 0, membership: simpleMembership(['a', 'b', 'c']) }],
      repair: undefined,
    })

    world.start('b')

    expect(world.raft('b').status).toMatchObject({ repairing: false, lastIndex: 6 })
  })
})
