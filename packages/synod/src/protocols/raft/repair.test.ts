import { describe, expect, test } from 'vitest'
import { present, simpleMembership, type MembershipChange } from '../../core/index.ts'
import { World } from '../../../test/fixtures/raft/world.ts'
import { checkpointOf } from './durable.ts'
import type { Durable } from './messages.ts'

// Goal: a member whose journal has a hole does no harm, and its peers repair it (Alagappan et al., FAST 2018). Method:
// records of one member are made unreadable between a crash and the next start.
//
// A journal begins with a _head_, a record of the type `checkpoint`. Every record also carries the member's term and
// vote, which Raft calls the hard state. A record _attaches_ if the log has the entry that the record continues from.
//
// A member that has lost records asks its peers for their terms and log lengths (`askTerm`), which they report with
// `tellTerm`. It then gets the lost entries from the leader. Until it has them, `state.repair` says what it knows:
//
// - `through`: the lost log reached at least this index.
// - `bounded`: the lost log also reached no further.
// - `hardState`: the latest term and vote are known. If not, `awaiting` lists the peers whose reports are missing.
// - `noted`: the member has recorded the loss in its journal, in a `repairing` record.
//
// A `World` is a simulated cluster. `run(ms)` lets time pass, and `deliver()` delivers messages without firing timers.
// `member(id).synced` is the number of journal records that are on disk.

/**
 * Commits five commands at the indexes 2 to 6, after the no-op of the leader a. Then crashes b, and restarts it with a
 * damaged journal. `edit` may first change the journal, and `damage` returns the positions that become unreadable.
 */
function damaged(
  damage: (journal: readonly Durable[]) => number[],
  edit: (journal: Durable[]) => void = () => undefined,
): World {
  const world = new World({ members: ['a', 'b', 'c'] })
  world.elect('a')
  for (let i = 1; i <= 5; i++) {
    world.propose('a', i)
    world.deliver()
  }

  world.crash('b')
  const b = world.member('b')
  edit(b.journal)
  b.synced = b.journal.length
  for (const position of damage(b.journal)) b.unreadable.add(position)
  world.start('b')
  return world
}

/** The position in the journal of the record with the entry at `index`. */
const entriesAt = (journal: readonly Durable[], index: number): number =>
  journal.findIndex((record) => record.type === 'entries' && record.prevIndex + record.entries.length >= index)

/** A request that any healthy member would grant. */
const voteRequest = { type: 'requestVote', term: 9, lastLogIndex: 99, lastLogTerm: 9, transfer: true } as const

describe('a member with a hole in its journal', () => {
  test('keeps the log before the hole, and knows how far it went', () => {
    const world = damaged((journal) => [entriesAt(journal, 3)])

    expect(world.state('b').log).toHaveLength(2)
    expect(world.state('b').repair).toMatchObject({ through: 6, bounded: true, hardState: true, noted: true })
    expect(world.raft('b').status.repairing).toBe(true)
  })

  test('grants no vote or pre-vote, does not campaign even when told to, and serves nothing', () => {
    const world = damaged((journal) => [entriesAt(journal, 3)])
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
    const world = damaged((journal) => [entriesAt(journal, 3)])

    world.run(500)
    expect(world.raft('b').status).toMatchObject({ repairing: false, decided: 6 })

    world.crash('b')
    world.start('b')
    expect(world.raft('b').status).toMatchObject({ repairing: false, lastIndex: 6 })
  })

  test('is still under repair after a restart, even if it has appended entries in between', () => {
    const world = damaged((journal) => [entriesAt(journal, 3)])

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

  test('needs no repair if a later record attaches, because the hole held no entries', () => {
    const world = damaged((journal) => [journal.findIndex(({ type }) => type === 'hardState')])

    expect(world.raft('b').status).toMatchObject({ repairing: false, lastIndex: 6 })
  })

  test('needs no repair if the head of a later segment names its last entry', () => {
    // The journal ends with a record without entries, which is the hole, and a head.
    const world = damaged(
      (journal) => [journal.length - 2],
      (journal) => {
        journal.push({ type: 'hardState', currentTerm: 1, votedFor: 'a' })
        journal.push({
          type: 'checkpoint',
          currentTerm: 1,
          votedFor: 'a',
          last: { index: 6, term: 1 },
          snapshot: undefined,
          memberships: [{ index: 0, membership: simpleMembership(['a', 'b', 'c']) }],
          repair: undefined,
        })
      },
    )

    expect(world.raft('b').status).toMatchObject({ repairing: false, lastIndex: 6 })
  })

  /** b loses all entries from index 3 on. Only a record with its term and vote follows the hole. */
  function withUnknownLength(): World {
    return damaged(
      (journal) => [entriesAt(journal, 3), entriesAt(journal, 4), entriesAt(journal, 5), entriesAt(journal, 6)],
      (journal) => journal.push({ type: 'hardState', currentTerm: 1, votedFor: 'a' }),
    )
  }

  test('waits for an entry of a later leader if the length of its lost log is unknown', () => {
    const world = withUnknownLength()

    expect(world.state('b').repair).toMatchObject({ bounded: false, hardState: true })

    // b's requests for a report never arrive. So even with all six entries, it cannot know that it has enough.
    world.slow = ({ message }) => (message.type === 'askTerm' ? 1e6 : 0)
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

  test('votes for no other candidate in the term of the leader that repaired it', () => {
    // b may have voted for a or for c in term 2; no readable record tells which.
    const world = new World({ members: ['a', 'b', 'c'] })
    world.member('b').journal.push({ type: 'hardState', currentTerm: 2, votedFor: 'a' })
    world.member('b').unreadable.add(1)
    world.member('b').synced = 2
    world.start('b')

    // Both peers report empty logs in term 2, so the first heartbeat of the leader a completes the repair.
    const b = world.raft('b')
    for (const peer of ['a', 'c']) b.receive({ type: 'tellTerm', term: 2, lastIndex: 0, memberships: [] }, peer)
    const heartbeat = { prevLogIndex: 0, prevLogTerm: 0, entries: [], leaderCommit: 0, round: 1 }
    b.receive({ type: 'appendEntries', term: 2, ...heartbeat }, 'a')
    expect(b.status).toMatchObject({ repairing: false, term: 2, leader: 'a' })

    b.receive({ type: 'requestVote', term: 2, lastLogIndex: 5, lastLogTerm: 1, preVote: false, transfer: false }, 'c')
    world.deliver()
    expect(world.sent('vote')).toMatchObject([{ from: 'b', to: 'c', granted: false }])
  })

  describe('if the hole held a membership change', () => {
    /** Makes the changes, and crashes b. Only the first two records of its journal stay readable. */
    function afterChange(members: string[], ...changes: MembershipChange[]): World {
      const world = new World({ members })
      world.elect('a')
      for (const { type, id } of changes) if (type === 'addVoter') world.add(id)
      world.startAll()
      world.change('a', ...changes)
      world.run(500)
      const { journal } = world.member('b')
      world.crash('b')
      for (let at = 2; at < journal.length; at++) world.member('b').unreadable.add(at)
      return world
    }

    test('does not wait for a member that was removed', () => {
      const world = afterChange(['a', 'b', 'c', 'd'], { type: 'remove', id: 'd' })
      world.crash('d')

      // b has forgotten the removal, so at first it waits for d too.
      world.start('b')
      expect(world.state('b').repair).toMatchObject({ hardState: false, awaiting: ['a', 'c', 'd'] })

      world.run(3000)
      expect(world.raft('b').status).toMatchObject({ repairing: false, membership: { voters: ['a', 'b', 'c'] } })
    })
  })

  describe('if it joined later, and the hole held everything that it knew about the cluster', () => {
    /**
     * Adds d to a cluster, and crashes it. Its journal then has a readable head, the old records, of which only those
     * that `readable` accepts can be read, and finally the `appended` records.
     */
    function withDamagedD(readable: (record: Durable, at: number) => boolean, ...appended: Durable[]): World {
      const world = new World({ members: ['a', 'b', 'c'] })
      world.elect('a')
      world.add('d')
      world.startAll()
      world.change('a', { type: 'addVoter', id: 'd', contact: '' })
      world.run(1000)
      world.crash('d')
      const d = world.member('d')
      for (const [at, record] of d.journal.entries()) if (at > 0 && !readable(record, at)) d.unreadable.add(at)
      d.journal.push(...appended)
      d.synced = d.journal.length
      return world
    }
    const none = (): boolean => false
    const termAndVote: Durable = { type: 'hardState', currentTerm: 1, votedFor: undefined }

    test('is repaired by the leader if a later record shows how far its log went', () => {
      const world = withDamagedD((_, at) => at > 2)

      world.start('d')
      expect(world.state('d')).toMatchObject({ log: [], repair: { bounded: true, hardState: true, awaiting: [] } })
      expect(world.raft('d').status).toMatchObject({ repairing: true })

      world.run(500)
      expect(world.raft('d').status).toMatchObject({ repairing: false, membership: { voters: ['a', 'b', 'c', 'd'] } })
    })

    test('is repaired by the leader when only the newest vote is known', () => {
      const world = withDamagedD(none, termAndVote)

      world.start('d')
      expect(world.state('d').repair).toMatchObject({ bounded: false, hardState: true, awaiting: [] })

      world.run(3000)
      expect(world.raft('d').status).toMatchObject({ repairing: false, leader: 'a', term: 1 })
    })

    test('is repaired by the leader when its newest vote is lost too', () => {
      const world = withDamagedD(none)

      world.start('d')
      expect(world.state('d').repair).toMatchObject({ hardState: false, awaiting: [] })

      world.run(3000)
      expect(world.raft('d').status).toMatchObject({ repairing: false, membership: { voters: ['a', 'b', 'c', 'd'] } })
    })

    test('asks the members that a readable record between two holes names', () => {
      const memberships = [{ index: 3, membership: simpleMembership(['a', 'b', 'c', 'd']) }]
      const position = { index: 3, term: 1 }
      const laterHead: Durable = {
        ...termAndVote,
        type: 'checkpoint',
        last: position,
        snapshot: undefined,
        memberships,
        repair: undefined,
      }
      const world = withDamagedD(none, laterHead, termAndVote)
      // The last record is the second hole.
      world.member('d').unreadable.add(world.member('d').journal.length - 1)

      world.start('d')
      expect(world.state('d').repair).toMatchObject({ hardState: false, awaiting: ['a', 'b', 'c'] })

      world.run(3000)
      expect(world.raft('d').status).toMatchObject({ repairing: false, membership: { voters: ['a', 'b', 'c', 'd'] } })
    })
  })

  test('finds the same damage again if it loses power before it has recorded the loss', () => {
    // The journal ends with the entries 3 and 4, and both are unreadable.
    const world = damaged(
      (journal) => [entriesAt(journal, 3), entriesAt(journal, 4)],
      (journal) => journal.splice(entriesAt(journal, 5)),
    )

    const { state } = world.raft('b')
    expect(state.repair).toMatchObject({ hardState: false, bounded: false })

    // The `repairing` record is not durable yet, so the crash loses it.
    world.crash('b')
    const { journal } = world.member('b')
    expect(journal.some(({ type }) => type === 'repairing')).toBe(false)

    // A real member writes a head at every startup. Suppose that this head, but nothing after it, has reached the disk.
    journal.push({ ...checkpointOf(state), repair: { ...present(state.repair, 'it is damaged'), noted: false } })
    world.member('b').synced = journal.length
    world.start('b')
    expect(world.state('b').repair).toMatchObject({ hardState: false, bounded: false, awaiting: ['a', 'c'] })

    world.run(3000)
    expect(world.raft('b').status).toMatchObject({ repairing: false, lastIndex: world.raft('a').status.lastIndex })
  })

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
    const journal = [...b.journal]

    // Rebuild the journal, so that its readable entries end at index 3, and the record with entry 4 is a hole. Only the
    // final record of an earlier repair mentions the snapshot, which is at index 6.
    b.journal = journal.slice(0, entriesAt(journal, 4) + 1)
    b.journal.push({ type: 'repaired', currentTerm, votedFor, last: { index: 6, term: 1 }, snapshot })
    b.synced = b.journal.length
    b.unreadable.add(entriesAt(journal, 4))

    world.start('b')
    expect(world.raft('b').status).toMatchObject({ repairing: true, lastIndex: 6, compacted: 6 })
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

  test('stays under repair and never serves if it is the only voter', () => {
    const world = new World({ members: ['a'] })
    world.startAll()
    world.run(100)
    for (let i = 1; i <= 3; i++) {
      world.propose('a', i)
      world.deliver()
    }

    world.crash('a')
    world.member('a').unreadable.add(entriesAt(world.member('a').journal, 2))
    world.start('a')
    world.run(10_000)

    expect(world.raft('a').status).toMatchObject({ repairing: true, leading: false })
    expect(world.read('a', 1)).toBe(false)
  })

  test('does not vote again in a term whose vote a later record repeats', () => {
    // b voted for c in term 7. That record is unreadable, but the next one repeats the vote.
    const world = damaged(
      (journal) => [journal.length - 2],
      (journal) =>
        journal.push(
          { type: 'hardState', currentTerm: 7, votedFor: 'c' },
          { type: 'hardState', currentTerm: 7, votedFor: 'c' },
        ),
    )

    expect(world.state('b')).toMatchObject({ currentTerm: 7, votedFor: 'c' })

    world.raft('b').receive({ ...voteRequest, term: 7, preVote: false }, 'a')
    world.deliver()
    expect(world.sent('vote').at(-1)).toMatchObject({ to: 'a', granted: false })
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
    // The start has written the `repairing` record. Run until the first entries of the new log are on disk.
    const lossRecord = world.member('b').journal.length - 1
    const firesTimers = true
    world.reach(() => world.member('b').durable.log.length > 0, firesTimers)
    expect(world.raft('b').status.repairing).toBe(true)

    world.crash('b')
    // Lose the `repairing` record, and the snapshot's record before it. The later records attach to the start of the
    // new log, which must not be taken as proof that it is complete.
    const { unreadable } = world.member('b')
    unreadable.add(lossRecord)
    unreadable.add(lossRecord - 1)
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

test('a member that lost the end of its journal assumes the highest term and the longest log of its peers', () => {
  const world = damaged((journal) => [journal.length - 1])

  world.raft('b').receive({ type: 'tellTerm', term: 7, lastIndex: 20, memberships: [] }, 'a')
  world.raft('b').receive({ type: 'tellTerm', term: 3, lastIndex: 9, memberships: [] }, 'c')

  expect(world.state('b').repair).toMatchObject({ term: 7, through: 20, bounded: true })
})
