import { describe, expect, test } from 'vitest'
import { recordOfEntry } from '../../../../test/fixtures/raft/damaged-journal.ts'
import { simpleMembership } from '../../../core/index.ts'
import { writeToDisk } from '../../../../test/fixtures/raft/prepared-disk.ts'
import { World } from '../../../../test/fixtures/raft/world.ts'

// A member is repaired if its snapshot is unreadable, or if its readable log no longer reaches the snapshot.
//
// A member's journal is a list of records, and a _hole_ is a record that is `unreadable`. The member notes a loss in a
// `repairing` record, and the end of the repair in a `repaired` record.
//
// `world.compact(id, kept)` takes a snapshot, and discards all but the last `kept` entries before it (by default, all).
// `world.deliver()` delivers the pending messages, and `world.run(ms)` also lets time pass. The leader's first entry is
// a no-op, so five commands fill the log up to index 6.

describe('a member with a hole before its snapshot', () => {
  test('continues from a snapshot that its remaining log does not reach, and stays repaired after a restart', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    for (let i = 1; i <= 5; i++) {
      world.propose('a', i)
      world.deliver()
    }
    for (const id of ['a', 'b', 'c']) world.compact(id)
    world.deliver()

    world.crash('b')
    const b = world.member('b')
    const { currentTerm, votedFor, snapshot } = b.durable
    // The position of the journal record that holds entry 4.
    const hole = recordOfEntry(b.journal, 4)

    // Rebuild the journal, so that only its last record mentions the snapshot:
    //
    //   entries 1 to 3, a hole (entry 4), a `repaired` record with the snapshot at index 6
    b.journal = b.journal.slice(0, hole + 1)
    b.unreadable.add(hole)
    writeToDisk(world, 'b', { type: 'repaired', currentTerm, votedFor, last: { index: 6, term: 1 }, snapshot })

    world.start('b')
    expect(world.raft('b').status).toMatchObject({ repairing: true, lastIndex: 6, compacted: 6 })

    // Three more commands get the indexes 7 to 9. b appends them after the snapshot.
    for (let i = 6; i <= 8; i++) {
      world.propose('a', i)
      world.deliver()
    }
    world.run(1000)
    expect(world.raft('b').status).toMatchObject({ repairing: false, lastIndex: 9 })

    world.crash('b')
    world.start('b')
    expect(world.raft('b').status).toMatchObject({ repairing: false, lastIndex: 9 })
  })
})

describe('a member whose snapshot cannot be read', () => {
  function withoutSnapshot(): World {
    // All members take a snapshot at index 6, and one more command follows at index 7.
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    for (let i = 1; i <= 5; i++) world.propose('a', i)
    world.deliver()
    for (const id of ['a', 'b', 'c']) world.compact(id)
    world.propose('a', 6)
    world.deliver()

    world.crash('b')
    world.member('b').snapshotUnreadable = true
    world.start('b')
    return world
  }

  test('discards its log, and is repaired with a snapshot from the leader', () => {
    const world = withoutSnapshot()

    expect(world.raft('b').status).toMatchObject({
      repairing: true,
      lastIndex: 0,
      snapshot: undefined,
      membership: simpleMembership(['a', 'b', 'c']),
    })
    // b knows that its lost log reached index 7 (`through`) and no further (`bounded`). It still has its term and vote
    // (`hardState`).
    expect(world.state('b').repair).toMatchObject({ through: 7, bounded: true, hardState: true })

    world.run(1000)
    expect(world.raft('b').status).toMatchObject({ repairing: false, decided: 7, snapshot: { index: 6 } })
    expect(world.member('b').machine.commands).toHaveLength(6)
  })

  test('stays under repair if the record of that loss is lost as well', () => {
    // With small messages, the repair takes several steps, so that a crash can interrupt it.
    const world = new World({ members: ['a', 'b', 'c'], raft: { maxMessageBytes: 64 } })
    world.elect('a')
    for (let i = 1; i <= 6; i++) world.propose('a', i)
    world.deliver()
    // Only b takes a snapshot, so the leader will repair it with entries, from index 1 on.
    const entriesKept = 6
    world.compact('b', entriesKept)
    world.deliver()

    world.crash('b')
    world.member('b').snapshotUnreadable = true
    world.start('b')
    // b's journal now ends with the record of its snapshot, and the `repairing` record that this start has written.
    const lossRecord = world.member('b').journal.length - 1
    const snapshotRecord = lossRecord - 1

    // Run until the first entries of b's new log are on disk.
    const firesTimers = true
    world.reach(() => world.member('b').durable.log.length > 0, firesTimers)
    expect(world.raft('b').status.repairing).toBe(true)

    world.crash('b')
    // Lose both records. The journal then has the old log, a hole, and the first entries of the new log. Those entries
    // fit the old log, but b must not take that as proof that the hole was harmless.
    const { unreadable } = world.member('b')
    unreadable.add(lossRecord)
    unreadable.add(snapshotRecord)
    world.start('b')
    expect(world.raft('b').status).toMatchObject({ repairing: true })

    world.run(5000)
    expect(world.raft('b').status).toMatchObject({ repairing: false, decided: world.raft('a').status.decided })
  })

  test('is still under repair after a restart', () => {
    const world = withoutSnapshot()
    world.deliver()

    world.crash('b')
    world.start('b')

    expect(world.raft('b').status.repairing).toBe(true)
  })
})
