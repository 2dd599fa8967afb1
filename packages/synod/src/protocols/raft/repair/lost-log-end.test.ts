import { describe, expect, test } from 'vitest'
import {
  makeEntriesOfBUnreadable,
  recordOfEntry,
  withCrashedB,
} from '../../../../test/fixtures/raft/damaged-journal.ts'
import { present } from '../../../core/index.ts'
import { heartbeat, report } from '../../../../test/fixtures/raft/peer-reports.ts'
import { makeLastRecordUnreadable, writeToDisk } from '../../../../test/fixtures/raft/prepared-disk.ts'
import type { World } from '../../../../test/fixtures/raft/world.ts'
import { checkpointOf } from '../durable.ts'

// A member that has lost its last entries does not know how long its log was. It asks the leader for a report of its
// term and log length (`askTerm`, `tellTerm`), and then gets the entries from it.
//
// `withCrashedB()` is a simulated cluster whose leader a has committed the entries 1 to 6. In b's `state.repair`:
//
// - `through`: the lost log reached at least this index. With `bounded`, it also reached no further.
// - `hardState`: the latest term and vote are known.

describe('a member that has lost the end of its log', () => {
  /** b loses all entries from index 3 on. Only a record with its term and vote follows the hole. */
  function withUnknownLength(): World {
    const world = withCrashedB()
    makeEntriesOfBUnreadable(world, [3, 4, 5, 6])
    writeToDisk(world, 'b', { type: 'hardState', currentTerm: 1, votedFor: 'a' })
    world.start('b')
    return world
  }

  test("assumes the leader's term and the length of its log", () => {
    const world = withCrashedB()
    makeLastRecordUnreadable(world, 'b')
    world.start('b')

    world.raft('b').receive(report({ term: 7, lastIndex: 20 }), 'a')
    world.raft('b').receive(heartbeat({ term: 7, leaderCommit: 21 }), 'a')

    expect(world.state('b').repair).toMatchObject({ term: 7, through: 20, bounded: true })
  })

  test('finds the same damage again if it loses power before it has recorded the loss', () => {
    // The journal ends with the entries 3 and 4, and both are unreadable.
    const world = withCrashedB()
    const b = world.member('b')
    b.journal.splice(recordOfEntry(b.journal, 5))
    b.synced = b.journal.length
    makeEntriesOfBUnreadable(world, [3, 4])
    world.start('b')

    const { state } = world.raft('b')
    expect(state.repair).toMatchObject({ hardState: false, bounded: false })

    // The `repairing` record, which notes the loss, is not durable yet. So the crash loses it.
    world.crash('b')
    expect(b.journal.some(({ type }) => type === 'repairing')).toBe(false)

    // A real member writes a checkpoint at every startup, before the `repairing` record. Suppose that only the
    // checkpoint has reached the disk. The journal then has the entries 1 and 2, the hole, and a checkpoint whose log
    // ends at entry 2. b must not conclude from that checkpoint that the hole was empty.
    const notYetNoted = { ...present(state.repair, 'it is damaged'), noted: false }
    writeToDisk(world, 'b', { ...checkpointOf(state), repair: notYetNoted })
    world.start('b')
    expect(world.state('b').repair).toMatchObject({ hardState: false, bounded: false })

    world.run(3000)
    expect(world.raft('b').status).toMatchObject({ repairing: false, lastIndex: world.raft('a').status.lastIndex })
  })

  test('waits for an entry of a later leader if the length of its lost log is unknown', () => {
    const world = withUnknownLength()

    expect(world.state('b').repair).toMatchObject({ bounded: false, hardState: true })

    // b's requests for a report never arrive. So even with all six entries, it cannot know that it has enough.
    const endlessDelay = 1e6
    world.slow = ({ message }) => (message.type === 'askTerm' ? endlessDelay : 0)
    world.run(1000)
    expect(world.raft('b').status).toMatchObject({ repairing: true, decided: 6 })

    // The new leader's no-op at index 7 comes after everything that b can have lost.
    world.raft('a').transfer('c')
    world.run(1000)
    expect(world.raft('b').status).toMatchObject({ repairing: false, decided: 7, leader: 'c' })
  })

  test("is repaired up to the leader's reported length if the length of its lost log is unknown", () => {
    const world = withUnknownLength()

    expect(world.state('b').repair).toMatchObject({ bounded: false, hardState: true })

    // The leader's report alone is enough.
    world.crash('c')
    world.run(3000)
    expect(world.raft('b').status).toMatchObject({ repairing: false, leader: 'a', term: 1 })
  })
})
