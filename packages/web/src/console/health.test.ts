import { expect, test } from 'vitest'
import { healthy, leaderless } from '../../test/fixtures/console/moments.ts'
import type { Cluster, Moment } from './cluster.ts'
import { healthOf } from './health.ts'

// The console's banner must tell an operator what works, what is broken, and what to do. These tests build the report of
// a three-member cluster, as m2 would send it, and check the text for each state. In `healthy`, m1 is the leader.
//
// A `Moment` is one state of the cluster, in which `silent` lists the members that m2 cannot reach. In the report,
// `spare` is how many more voters may fail, and is negative without a quorum. `readsLocally` is true if m2 cannot serve
// linearizable reads.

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
    authRevision: 1,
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
})

const m1 = { name: 'm1', id: '1', clientUrls: [], isLearner: false, condition: 'healthy' } as const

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
})
