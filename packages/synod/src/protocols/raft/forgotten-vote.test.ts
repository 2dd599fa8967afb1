import { expect, test } from 'vitest'
import { heartbeat, mayAcknowledge, report, withDamagedB } from '../../../test/fixtures/raft/peer-reports.ts'

// A member that has lost the end of its journal may have forgotten a vote. It must acknowledge no entries until that
// vote can elect nobody. It asks the leader for a _report_ of its log length, and waits until the leader has committed
// an entry beyond that length. A quorum then has an entry that any candidate from before the loss lacked, and refuses
// that candidate.
//
// In `withDamagedB('abc')`, a leads term 1, and b is the damaged member. b is isolated, so it gets only what a test
// hands it. `report()` is the report of a leader in term 1 that has two entries.

test('an entry that is committed beyond the report of the leader ends the wait', () => {
  const world = withDamagedB('abc')

  // The leader reports two entries, and then commits a third one.
  world.raft('b').receive(report(), 'a')
  world.raft('b').receive(heartbeat({ leaderCommit: 3 }), 'a')

  // b may acknowledge. It also knows a bound for its loss: the lost log can have reached only `through` index 2.
  expect(world.state('b').repair).toMatchObject({ hardState: true, bounded: true, through: 2 })
})

test('the commit of the reported entries is not enough', () => {
  const world = withDamagedB('abc')

  world.raft('b').receive(report(), 'a')
  world.raft('b').receive(heartbeat({ leaderCommit: 2 }), 'a')

  expect(mayAcknowledge(world)).toBe(false)
})

test('the reports of all peers are not enough', () => {
  const world = withDamagedB('abc')
  const memberships = [{ index: 1, members: ['a', 'b', 'c'] }]

  for (const peer of ['a', 'c']) world.raft('b').receive(report({ memberships }), peer)

  expect(mayAcknowledge(world)).toBe(false)
})

test('a report from an earlier term says nothing about the log of the leader', () => {
  const world = withDamagedB('abc')

  // a reports in term 1, and then leads term 3.
  world.raft('b').receive(report(), 'a')
  world.raft('b').receive(heartbeat({ leaderCommit: 3, term: 3 }), 'a')

  expect(mayAcknowledge(world)).toBe(false)
})

test("a restarted leader's report does not combine with its heartbeat from before the crash", () => {
  const world = withDamagedB('abcde')
  world.crash('a')
  world.start('a')
  world.partition(['a', 'b'])

  // a has two entries. It had sent a third one before it was on its own disk, and the others committed that. Its
  // first heartbeat makes b ask, and the second one would end the wait if a reported its two entries.
  world.raft('b').receive(heartbeat({ leaderCommit: 3 }), 'a')
  world.deliver()
  world.raft('b').receive(heartbeat({ leaderCommit: 3 }), 'a')

  expect(world.sent('askTerm')).not.toEqual([])
  expect(mayAcknowledge(world)).toBe(false)
})

test('the later reports of a busy leader do not move the goal', () => {
  const world = withDamagedB('abc')

  world.raft('b').receive(report(), 'a')
  world.raft('b').receive(report({ lastIndex: 50 }), 'a')
  // Index 40 is beyond the first report, although not beyond the second.
  world.raft('b').receive(heartbeat({ leaderCommit: 40 }), 'a')

  expect(mayAcknowledge(world)).toBe(true)
})

test('an idle leader appends the entry that the repair needs, and a bare quorum commits it', () => {
  const world = withDamagedB('abcde')

  // No client proposes anything, so only a no-op can be committed beyond the leader's report.
  world.partition(['a', 'b', 'c', 'd'])
  world.run(500)

  expect(world.raft('b').status).toMatchObject({ repairing: false, leader: 'a', term: 1 })
})

test('a leader that was busy when it reported appends that entry once it is idle', () => {
  const world = withDamagedB('abc')
  world.partition(['a', 'b', 'c'])

  // The question arrives while the last command is still uncommitted, so the leader appends nothing for it.
  world.propose('a', 2)
  world.raft('a').receive({ type: 'askTerm' }, 'b')
  world.raft('b').receive(report({ lastIndex: 3 }), 'a')
  world.run(500)

  expect(world.raft('b').status).toMatchObject({ repairing: false, leader: 'a', term: 1 })
})

test('a member whose term has run ahead of the leader is repaired after an election', () => {
  const world = withDamagedB('abc')
  // b adopts the term of this report. It then rejects the leader of term 1, which steps down.
  world.raft('b').receive(report({ term: 5 }), 'c')

  world.partition(['a', 'b', 'c'])
  world.run(10_000)

  expect(world.raft('b').status).toMatchObject({ repairing: false })
})

test('the member keeps waiting while the other voters have no quorum', () => {
  const world = withDamagedB('abc')

  world.partition(['a', 'b'])
  world.run(10_000)

  expect(mayAcknowledge(world)).toBe(false)
  expect(world.raft('b').status.repairWaitsFor).toMatch('a quorum of the other voters')
})
