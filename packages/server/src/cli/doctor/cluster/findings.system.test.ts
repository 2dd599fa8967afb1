import { expect, test } from 'vitest'
import {
  responding,
  threeVoters,
  unhealthyChecks,
  unreachable,
  whereM1Reports,
} from '../../../../test/fixtures/doctor/member-answers.ts'
import { findingFor } from '../../../../test/fixtures/doctor/run-doctor.ts'
import { clusterFindings } from './findings.ts'

// `synod doctor` compares the status of a cluster's members, and reports what is wrong.
//
// `responding(2n, fields)` is the status of m2: healthy and following m1, except for the given fields. A `leader` of 0n
// means that it knows none. `whereM1Reports(fields)` gives the answers of three such members, with the fields at m1.
// `unhealthyChecks` gives the status and name of each finding that is not ok, and a finding's `found` is its text.

test.each([
  { when: 'one is missing', answers: [responding(1n), responding(2n), unreachable(3n)], expected: 'warning quorum' },
  {
    when: 'the majority is missing',
    answers: [responding(1n, { leader: 0n }), unreachable(2n), unreachable(3n)],
    expected: 'problem quorum',
  },
  {
    when: 'no member leads',
    answers: threeVoters.map(({ id }) => responding(id, { leader: 0n })),
    expected: 'problem leader',
  },
  {
    when: 'the leader does not respond',
    answers: [unreachable(1n), responding(2n), responding(3n)],
    expected: 'warning leader',
  },
  {
    when: 'two are believed to lead',
    answers: [responding(1n), responding(2n, { leader: 2n }), responding(3n)],
    expected: 'warning leader',
  },
  {
    when: 'two clusters are mixed',
    answers: [responding(1n), responding(2n, { clusterId: 8n }), responding(3n)],
    expected: 'problem cluster',
  },
  // The other members have applied 100 entries. A lag above 1,000 entries is a warning, and above 5,000 a problem.
  { when: 'one lags far behind', answers: whereM1Reports({ raftIndex: 9000 }), expected: 'problem lag' },
  { when: 'one lags', answers: whereM1Reports({ raftIndex: 2000, raftAppliedIndex: 2000 }), expected: 'warning lag' },
  // The quota is 10,000 bytes.
  {
    when: 'the quota is nearly used',
    answers: whereM1Reports({ dbSize: 9000 }),
    expected: 'warning quota http://m1:1',
  },
  { when: 'the quota is used', answers: whereM1Reports({ dbSize: 10_000 }), expected: 'problem quota http://m1:1' },
  {
    when: 'an alarm is on',
    answers: whereM1Reports({ errors: ['memberID:1 alarm:NOSPACE'] }),
    expected: 'problem errors http://m1:1',
  },
  { when: 'versions differ', answers: whereM1Reports({ synodVersion: '0.2.0' }), expected: 'warning version' },
  { when: 'engines differ', answers: whereM1Reports({ engine: 'multi-paxos' }), expected: 'warning engine' },
])('it is reported if $when', ({ answers, expected }) => {
  expect(unhealthyChecks(answers)).toContain(expected)
})

test('a disk whose syncs take half a second or more is a warning', () => {
  const answers = [responding(1n), responding(2n, { slowSyncMs: 200 }), responding(3n, { slowSyncMs: 3000 })]

  expect(unhealthyChecks(answers)).toEqual(['warning disk http://m3:1'])
})

test('scheduled backups that fail or are overdue are a problem', () => {
  const answers = [
    responding(1n, { backups: 'ok' }),
    responding(2n, { backups: 'failing' }),
    responding(3n, { backups: 'overdue' }),
  ]

  expect(unhealthyChecks(answers)).toEqual(['problem backups http://m2:1', 'problem backups http://m3:1'])
})

test('a peer that is silent for too long is named', () => {
  // φ is m1's suspicion of m3. From 100, doctor reports the peer as silent.
  const findings = clusterFindings(whereM1Reports({ phis: [{ id: 3n, phi: 120 }] }), threeVoters)

  expect(findingFor(findings, 'peers').found).toContain('m3')
})

test('a restored member that has committed nothing has no negative lag', () => {
  const findings = clusterFindings([responding(1n, { raftIndex: 0, raftAppliedIndex: 1 })], threeVoters)

  // The finding says that no member lags by "more than 0 entries", and not by more than -1.
  expect(findingFor(findings, 'lag').found).toContain('more than 0 entries')
})

test('members that deny their status are not reported as silent or without a leader', () => {
  const denial = { error: 'permission denied', refuses: true }
  const answers = threeVoters.map(({ id }) => Object.assign(unreachable(id), denial))

  expect(unhealthyChecks(answers)).toEqual(['unknown cluster'])
})

test("members of one Synod release may report different versions of etcd's API", () => {
  expect(unhealthyChecks(whereM1Reports({ version: '3.6.15' }))).toEqual([])
})

test('findings call a member by its name, or by its ID if it has none', () => {
  const leaderText = (members: typeof threeVoters): string =>
    findingFor(clusterFindings(whereM1Reports({}), members), 'leader').found
  const withoutM1 = threeVoters.slice(1)

  expect(leaderText(threeVoters)).toBe('m1 is the leader in term 2')
  expect(leaderText(withoutM1)).toBe('0000000000000001 is the leader in term 2')
})

test('if the members disagree, the finding says whom each one follows', () => {
  const findings = clusterFindings([responding(2n), responding(3n, { leader: 0n })], threeVoters)

  expect(findingFor(findings, 'leader').found).toBe(
    'the members disagree: m2 follows m1 in term 2; m3 follows nobody in term 2',
  )
})

test.each([
  { when: 'the others still serve it', errors: [], status: 'ok' },
  { when: 'it reports that it has no leader', errors: ['etcdserver: no leader'], status: 'warning' },
])('a PBFT replica that requested a view change alone gives the status $status if $when', ({ errors, status }) => {
  const engine = 'pbft'
  const answers = [
    responding(1n, { engine }),
    responding(2n, { engine }),
    responding(3n, { engine, leader: 0n, errors }),
  ]

  expect(findingFor(clusterFindings(answers, threeVoters), 'leader').status).toBe(status)
})
