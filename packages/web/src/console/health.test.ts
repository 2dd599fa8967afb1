import { expect, test } from 'vitest'
import type { Cluster, Moment } from './api.ts'
import { eventsOf } from './events.ts'
import { size, timeAgo } from './format.ts'
import { healthOf } from './health.ts'

// The console's banner and event list must tell an operator what works, what is broken, and what to do. These tests
// build the report of a three-member cluster, as m2 would send it, and check the text for each state.
//
// A `Moment` is one state of the cluster, in which `silent` lists the members that m2 cannot reach. In the report,
// `spare` is how many more voters may fail, and is negative without a quorum. `readsLocally` is true if m2 cannot serve
// linearizable reads.

const leaderless: Moment = {
  ago: 0,
  time: 0,
  term: 0,
  members: ['m1', 'm2', 'm3'],
  silent: [],
  unhealthy: {},
  hasQuorum: true,
  alarms: [],
}
const healthy: Moment = { ...leaderless, leader: 'm1', term: 1 }

/**
 * The banner as `level: headline. advice`, for a cluster in the state `now`. `changes` overrides the report's fields.
 */
function bannerText(now: Moment, changes: Partial<Cluster> = {}): string {
  const { level, headline, advice } = healthOf({
    self: 'm2',
    engine: 'raft',
    level: 2,
    mayWrite: false,
    revision: 1,
    sizeBytes: 0,
    quotaBytes: 1000,
    spare: 1 - now.silent.length,
    readsLocally: now.leader === undefined,
    alarms: [],
    backups: 'ok',
    members: now.members.map((name) => ({ name, id: '1', clientUrls: [], isLearner: false, condition: 'healthy' })),
    history: [now],
    rates: [],
    ...changes,
  })
  return `${level}: ${headline}. ${advice}`
}

test('a healthy cluster names its leader and its fault tolerance', () => {
  expect(bannerText(healthy)).toBe('ok: All 3 members are up. m1 is the leader. The cluster tolerates 1 failure.')
})

test('a problem that does not stop writes is a warning', () => {
  expect(bannerText({ ...healthy, silent: ['m3'] })).toBe(
    'warning: m3 is unreachable. Writes stop if another voter fails. Restart or replace m3.',
  )
  // A larger cluster would still have a voter to spare.
  expect(bannerText({ ...healthy, silent: ['m3'] }, { spare: 1 })).toContain('tolerates 1 more failure.')
  expect(bannerText(healthy, { backups: 'failing' })).toMatch(/^warning: m2's backups are failing/)
  // 900 bytes are 90% of the quota.
  expect(bannerText(healthy, { sizeBytes: 900 })).toMatch(/^warning: The store is nearly full/)
})

test('a member that is connected but unhealthy is named, with the reason', () => {
  const stalled = { ...healthy, unhealthy: { m3: 'has a disk that does not respond' } }

  expect(bannerText(stalled, { spare: 0 })).toBe(
    'warning: m3 has a disk that does not respond. Writes stop if another voter fails. Keep the other members running.',
  )
  expect(bannerText({ ...stalled, silent: ['m1'] }, { spare: -1 })).toMatch(
    /^outage: No quorum.* m1 is unreach.* m3 has a/,
  )

  expect(
    eventsOf({ history: [healthy, stalled, healthy], self: 'm2', engine: 'raft' }).map(({ text }) => text),
  ).toEqual(['m3 is healthy again', 'm3 has a disk that does not respond', 'm2 started'])
})

const m1 = { name: 'm1', id: '1', clientUrls: [], isLearner: false, condition: 'healthy' } as const

test('the fault tolerance is an upper bound while a member’s health is unknown', () => {
  expect(bannerText(healthy, { members: [m1, { ...m1, name: 'm3', condition: 'unknown' }] })).toContain(
    'tolerates at most 1 failure: the health of m3 is unknown',
  )
})

test('a new member that has not joined yet does not count as a failure', () => {
  const added = { ...m1, name: 'm3', isLearner: true, condition: 'unreachable' } as const

  expect(bannerText({ ...healthy, silent: ['m3'] }, { members: [m1, added] })).toBe(
    'warning: m3 is unreachable. Writes stop if a voter fails. Start the new member.',
  )
})

test('whatever stops writes is an outage', () => {
  expect(bannerText({ ...leaderless, silent: ['m1', 'm3'] })).toBe(
    "outage: No quorum: writes fail. m1 and m3 are unreachable from m2. Restart 1 of them, or check m2's network.",
  )
  expect(bannerText(leaderless)).toMatch(/^outage: No leader: writes fail.* An election/)
  expect(bannerText({ ...healthy, silent: ['m1'] })).toMatch(/^outage: The leader, m1, is unreachable/)
  expect(bannerText(healthy, { problem: 'it is stuck' })).toMatch(/^outage: .* it is stuck/)

  const alarm = { name: 'NOSPACE', member: 'm1', isManual: false }
  expect(bannerText(healthy, { alarms: [alarm] })).toMatch(/^outage: The store is full/)
  expect(bannerText(healthy, { alarms: [{ ...alarm, isManual: true }] })).toContain('synod alarm disarm')
  expect(bannerText(healthy, { alarms: [alarm, { ...alarm, name: 'CORRUPT' }] })).toMatch(/^outage: The CORRUPT alarm/)
})

test('PBFT is described in its own terms, and a primary without a quorum is an outage', () => {
  const engine = 'pbft'

  expect(bannerText(healthy, { engine })).toContain('m1 is the primary. The cluster tolerates 1 faulty member.')
  expect(bannerText(leaderless, { engine })).toMatch(/^outage: No primary.* A view change/)
  // The other replicas may still serve one that waits alone for a new view.
  expect(bannerText(leaderless, { engine, readsLocally: false })).toMatch(/^warning: m2 is waiting for a new view/)
  expect(bannerText({ ...healthy, leader: 'm2', silent: ['m1', 'm3'] }, { engine })).toMatch(/^outage: No quorum/)
  expect(eventsOf({ history: [leaderless, healthy], self: 'm2', engine })[0]?.text).toBe(
    'm1 became the primary in view 1',
  )
})

test('the loss and return of the quorum are events, even if the primary stays', () => {
  const history = [healthy, { ...healthy, silent: ['m3'], hasQuorum: false }, healthy]

  expect(eventsOf({ history, self: 'm2', engine: 'pbft' }).map(({ text, isProblem }) => [text, isProblem])).toEqual([
    ['The quorum was restored', false],
    ['m3 is reachable again', false],
    ['The quorum was lost', true],
    ['m3 became unreachable', true],
    ['m2 started', false],
  ])
})

test('the events list each change once, newest first', () => {
  const history: Moment[] = [
    { ...healthy, ago: 90_000 },
    { ...healthy, ago: 60_000, silent: ['m1'] },
    { ...healthy, ago: 59_000, leader: 'm2', term: 2, silent: ['m1'] },
    { ...healthy, ago: 9000, leader: 'm2', term: 2, members: ['m2', 'm3', 'm4'], alarms: ['NOSPACE'] },
  ]

  expect(eventsOf({ history, self: 'm3', engine: 'raft' }).map(({ ago, text }) => `${timeAgo(ago)}: ${text}`)).toEqual([
    '9 s ago: The NOSPACE alarm was raised',
    '9 s ago: m1 was removed',
    '9 s ago: m4 was added',
    '59 s ago: m2 became the leader in term 2',
    '60 s ago: m1 became unreachable',
    '2 min ago: m3 started',
  ])
})

test('sizes are shown in binary units', () => {
  expect([1, 1023, 1024, 1.5 * 2 ** 30].map(size)).toEqual(['1 byte', '1,023 bytes', '1 KiB', '1.5 GiB'])
})
