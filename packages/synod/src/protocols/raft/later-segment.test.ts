import { describe, expect, test } from 'vitest'
import { simpleMembership } from '../../core/index.ts'
import { World } from '../../../test/fixtures/raft/world.ts'
import type { Durable } from './messages.ts'

// Goal: after its first segments were deleted, a journal still restores a log that continues from the snapshot. Method:
// b is started on a hand-written journal. It begins with a segment's _head_: a checkpoint, which says that the log had
// reached index 10 when the segment began.
//
// In b's status, `compacted` is the index after which the log begins, and `decided` is the last committed index.

describe('a journal that begins at a later segment', () => {
  const memberships = [{ index: 0, membership: simpleMembership(['a', 'b', 'c']) }]
  const snapshot = { index: 12, term: 2, membership: simpleMembership(['a', 'b', 'c']) }
  const head: Durable = {
    type: 'checkpoint',
    currentTerm: 2,
    votedFor: undefined,
    last: { index: 10, term: 1 },
    snapshot: undefined,
    memberships,
    repair: undefined,
  }

  /** Starts b on these records, all of them synced. The snapshot at index 12 is available on its disk. */
  function started(...journal: Durable[]): World {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.member('b').journal = journal
    world.member('b').synced = journal.length
    world.snapshots.set(12, { applied: 12, commands: [] })
    world.start('b')
    return world
  }

  test('restores entries from before its head, if a new leader truncated the log there', () => {
    // The entries 8 to 15 replace the end of the old log. The snapshot then compacts the log through index 11.
    const world = started(
      head,
      {
        type: 'entries',
        currentTerm: 2,
        votedFor: undefined,
        prevIndex: 7,
        prevTerm: 1,
        entries: Array.from({ length: 8 }, () => ({ term: 2 })),
      },
      { type: 'snapshot', currentTerm: 2, votedFor: undefined, snapshot, through: { index: 11, term: 2 } },
    )

    expect(world.raft('b').status).toMatchObject({ lastIndex: 15, compacted: 11, decided: 12, repairing: false })
  })

  test('continues from a snapshot that is beyond the end of its log', () => {
    const world = started(head, {
      type: 'snapshot',
      currentTerm: 2,
      votedFor: undefined,
      snapshot,
      through: { index: 12, term: 2 },
    })

    expect(world.raft('b').status).toMatchObject({ lastIndex: 12, compacted: 12, decided: 12, repairing: false })
  })

  test('starts a repair if no snapshot covers the entries before its head', () => {
    const world = started(head, {
      type: 'entries',
      currentTerm: 2,
      votedFor: undefined,
      prevIndex: 10,
      prevTerm: 1,
      entries: [{ term: 2 }],
    })

    // b gives up its log. It must recover the entries `through` index 11, and `bounded` says that there were no more.
    expect(world.raft('b').status).toMatchObject({ lastIndex: 0, compacted: 0, decided: 0, repairing: true })
    expect(world.state('b').repair).toMatchObject({ through: 11, bounded: true })
  })
})
