import { describe, expect, test } from 'vitest'
import { World } from '../../../test/fixtures/raft/world.ts'
import type { NodeId } from '../../core/index.ts'
import type { AppendEntries, RequestVote, TellTerm } from './messages.ts'

// Goal: a member that may have forgotten a vote acknowledges nothing until that vote can elect nobody. Method: b loses
// the end of its journal, and the test plays its peers.
//
// b asks its peers for _reports_ of their terms, log lengths and memberships. It may acknowledge again in two cases:
//
// - All peers have reported. No forgotten vote can be for a later term than theirs.
// - The leader has committed an entry beyond the length that it reported, without b's help. A quorum then has an entry
//   that any candidate from before the loss lacked, and refuses that candidate.
//
// In b's `repair` state, the flag `hardState` becomes true in either case. `awaiting` lists the peers that have not
// reported. Once `bounded` is true, `through` is the highest index that the lost log can have reached.
//
// `world.partition(group)` connects only the members of that group, and `world.run` takes milliseconds.

/** A cluster in which a has committed two entries. b has lost its last record, and is running but isolated. */
function withDamagedB(members: string): World {
  const world = new World({ members: members.split('') })
  world.elect('a')
  world.propose('a', 1)
  world.deliver()

  world.crash('b')
  const { journal, unreadable } = world.member('b')
  unreadable.add(journal.length - 1)
  world.partition()
  world.start('b')
  return world
}

/** A peer's report. By default it is in term 1 and has two entries. `members` has one letter for each member. */
function report(members: string, fields: Partial<TellTerm> = {}): TellTerm {
  const memberships = [{ index: 1, members: members.split('') }]
  return { type: 'tellTerm', term: 1, lastIndex: 2, memberships, ...fields }
}

/** A report that lists these memberships: the newest one that the peer knows to be committed, and any later ones. */
function reportListing(...memberships: TellTerm['memberships']): TellTerm {
  return report('', { memberships })
}

/** A heartbeat that announces this commit index. Its round is arbitrary. */
function heartbeat(leaderCommit: number, term = 1): AppendEntries {
  return { type: 'appendEntries', term, prevLogIndex: 0, prevLogTerm: 0, entries: [], leaderCommit, round: 9 }
}

/** Whether b's repair is over, or has got far enough. */
function mayAcknowledge(world: World): boolean {
  return world.state('b').repair?.hardState !== false
}

describe('with a silent peer', () => {
  test('the reports of a quorum are not enough', () => {
    const world = withDamagedB('abcde')

    for (const peer of ['a', 'c', 'd']) world.raft('b').receive(report('abcde'), peer)
    // The leader has committed nothing beyond the two entries that it reported.
    world.raft('b').receive(heartbeat(2), 'a')

    expect(world.state('b').repair).toMatchObject({ hardState: false, awaiting: ['e'] })
  })

  test('an entry that is committed beyond the report of the leader is enough', () => {
    const world = withDamagedB('abcde')

    world.raft('b').receive(report('abcde'), 'a')
    world.raft('b').receive(heartbeat(3), 'a')

    expect(world.state('b').repair).toMatchObject({ hardState: true, bounded: true, through: 2 })
  })

  test('a report from an earlier term says nothing about the log of the leader', () => {
    const world = withDamagedB('abcde')

    // c reports in term 1, and then leads term 2.
    world.raft('b').receive(report('abcde'), 'c')
    world.raft('b').receive(heartbeat(3, 2), 'c')

    expect(mayAcknowledge(world)).toBe(false)
  })

  test('the later reports of a busy leader do not move the goal', () => {
    const world = withDamagedB('abcde')

    world.raft('b').receive(report('abcde'), 'a')
    world.raft('b').receive(report('abcde', { lastIndex: 50 }), 'a')
    // Index 40 is beyond the first report, although not beyond the second.
    world.raft('b').receive(heartbeat(40), 'a')

    expect(mayAcknowledge(world)).toBe(true)
  })

  test('an idle leader appends the entry that the repair needs', () => {
    const world = withDamagedB('abcde')

    world.partition(['a', 'b', 'c', 'd'])
    world.run(500)

    expect(world.raft('b').status).toMatchObject({ repairing: false, leader: 'a', term: 1 })
  })

  test('a member whose term has run ahead of the leader is repaired after an election', () => {
    const world = withDamagedB('abcde')
    world.raft('b').receive(report('abcde', { term: 5 }), 'd')

    world.partition(['a', 'b', 'c', 'd'])
    world.run(10_000)

    expect(world.raft('b').status).toMatchObject({ repairing: false })
  })
})

test('a leader without disk space writes nothing for a report while the membership is unchanged', () => {
  const world = new World({ members: ['a', 'b', 'c'] })
  const { journal } = world.member('a')
  world.elect('a')
  // A report needs the journal to say that the membership is committed. Write that while there is still space.
  world.raft('a').persistDecided()
  world.propose('a', 1)
  world.deliver()
  // This is how the host tells Raft that the disk is full.
  world.raft('a').setEligible(false)
  const records = journal.length

  world.raft('a').receive({ type: 'askTerm' }, 'b')

  expect(journal).toHaveLength(records)
})

test('the repair finishes if the third voter fails after its report', () => {
  const world = withDamagedB('abc')
  world.raft('b').receive(report('abc'), 'c')

  world.partition(['a', 'b'])
  world.run(500)

  expect(world.raft('b').status).toMatchObject({ repairing: false, leader: 'a', term: 1 })
})

test('the member also waits for a member of which it learns from a report', () => {
  const world = withDamagedB('abc')
  const withD = { index: 2, members: ['a', 'b', 'c', 'd'] }

  world.raft('b').receive(reportListing(withD), 'a')
  world.raft('b').receive(report('abc'), 'c')

  expect(world.state('b').repair).toMatchObject({ hardState: false, awaiting: ['d'] })
})

describe('a removed member', () => {
  const before = { index: 1, members: ['a', 'b', 'c', 'd'] }
  const after = { index: 2, members: ['a', 'b', 'c'] }

  test('is awaited until every peer knows that its removal is committed', () => {
    const world = withDamagedB('abcd')

    world.raft('b').receive(reportListing(after), 'a')
    world.raft('b').receive(reportListing(before, after), 'c')
    expect(world.state('b').repair).toMatchObject({ hardState: false, awaiting: ['d'] })

    world.raft('b').receive(reportListing(after), 'c')
    expect(mayAcknowledge(world)).toBe(true)
  })

  test('is asked about again, because a peer that has responded may since have learned of its removal', () => {
    const world = withDamagedB('abcd')
    for (const peer of ['a', 'c']) world.raft('b').receive(reportListing(before, after), peer)
    world.deliver()
    const earlier = world.sent('askTerm').length

    world.raft('b').timeout('repair')
    world.deliver()

    const questions = world.sent('askTerm').slice(earlier)
    expect(new Set(questions.map(({ to }) => to))).toEqual(new Set(['a', 'c', 'd']))
  })

  /** The log has two entries: the leader's no-op, and the committed removal of d. */
  function afterRemovalOfD(): World {
    const world = new World({ members: ['a', 'b', 'c', 'd'] })
    world.elect('a')
    world.change('a', { type: 'remove', id: 'd' })
    world.run(500)
    return world
  }

  /** Whether c votes for a candidate whose log ends at `lastLogIndex`. Undefined if c does not respond. */
  function isGranted(world: World, candidate: NodeId, lastLogIndex: number): boolean | undefined {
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
    expect(isGranted(world, 'd', 3)).toBe(false)
  })

  test('gets no vote from a peer that has compacted the removal', () => {
    const world = afterRemovalOfD()

    world.compact('c')

    // c no longer knows d. But d's log ends where c's does, so d cannot have been added by an entry that c lacks.
    expect(isGranted(world, 'd', 2)).toBe(false)
  })

  test('is told apart from a new member, which has entries that the voter lacks', () => {
    const world = afterRemovalOfD()

    expect(isGranted(world, 'e', 4)).toBe(true)
  })
})
