import { expect, test } from 'vitest'
import {
  responding,
  threeVoters,
  unhealthyChecks,
  unreachable,
  voters,
} from '../../../../test/fixtures/doctor/member-answers.ts'
import { findingFor } from '../../../../test/fixtures/doctor/run-doctor.ts'
import { clusterFindings } from './findings.ts'
import type { Answer } from './answer.ts'
import type { Finding } from '../finding.ts'

// `synod doctor` reports how many more members may fail, and counts only the voters that can store writes.
//
// `responding(2n, fields)` is the status of m2: healthy and following m1, except for the given fields. In a status,
// `conditions` is how the member sees the health of others, and `tolerance` how many more failures it thinks the
// cluster survives. `unhealthyChecks` gives the status and name of each finding that is not ok.

function quorumFinding(answers: readonly Answer[], members = threeVoters): Finding {
  return findingFor(clusterFindings(answers, members), 'quorum')
}

test('three members that agree are healthy', () => {
  const answers = [responding(1n), responding(2n), responding(3n)]

  expect(unhealthyChecks(answers)).toEqual([])
  expect(quorumFinding(answers).found).toContain('1 more failure can be tolerated')
})

test('an even number of voters causes a warning', () => {
  // Four voters tolerate no more failures than three.
  const fourVoters = voters(4)
  const answers = fourVoters.map(({ id }) => responding(id))

  expect(unhealthyChecks(answers, fourVoters)).toEqual(['warning quorum'])
})

test('a running member that is unhealthy does not count, even if it claims to be healthy', () => {
  // m1 and m2 report that m3's disk has stalled, while m3 reports itself as healthy.
  const stalled = { tolerance: 0, conditions: [{ id: 3n, condition: 'disk-stalled' }] }
  const healthy = { tolerance: 1, conditions: [{ id: 3n, condition: 'healthy' }] }
  const answers = [responding(3n, healthy), responding(1n, stalled), responding(2n, stalled)]

  expect(quorumFinding(answers)).toMatchObject({
    status: 'warning',
    found: expect.stringContaining('0 more failures can be tolerated (m3 has a disk that does not respond)'),
  })
})

test('writes fail if too many disks are full, although all members are running', () => {
  const full = { tolerance: -1, conditions: [2n, 3n].map((id) => ({ id, condition: 'disk-full' })) }
  const answers = threeVoters.map(({ id }) => responding(id, full))

  expect(quorumFinding(answers).found).toMatch(/writes fail.*m2 has a full disk/)
})

test('disaster recovery is not advised while a member has a leader', () => {
  const answers = [responding(2n), unreachable(1n), unreachable(3n)]

  // m2 still follows m1, so the quorum may only be out of the doctor's reach. That is a warning, and recovery is
  // advised only if the status is `problem`.
  expect(unhealthyChecks(answers)).toContain('warning quorum')
})

test('disaster recovery is not advised while a member hears enough peers', () => {
  // φ is a member's suspicion of a peer. A value this low means that it hears from the peer.
  const phis = [2n, 3n].map((id) => ({ id, phi: 0.1 }))

  expect(unhealthyChecks([responding(1n, { phis }), unreachable(2n), unreachable(3n)])).toEqual([])
})

test.each([
  {
    repairing: 1,
    status: 'warning',
    found: '(1 cannot vote until repaired), 2 are needed: 0 more failures',
    advice: 'stop no member',
  },
  {
    repairing: 2,
    status: 'problem',
    found: '(2 cannot vote until repaired), 2 are needed',
    advice: 'disaster-recovery.md',
  },
])('voters under repair do not count toward the quorum: $repairing of 3', ({ repairing, status, found, advice }) => {
  const errors = ['being repaired from its peers: it has no vote, so stop no other member']
  // The leader m1 is last, so that only followers are under repair.
  const answers = [3n, 2n, 1n].map((id, i) => responding(id, i < repairing ? { errors } : {}))

  expect(quorumFinding(answers)).toMatchObject({
    status,
    found: expect.stringContaining(found),
    advice: expect.stringContaining(advice),
  })
})

// PBFT tolerates f faulty members among 3f + 1 or more. With n members, a quorum is more than (n + f) / 2 of them.
test.each([
  { size: 4, running: 4, status: 'ok', found: '3 are needed: 1 more failure can be tolerated' },
  { size: 5, running: 4, status: 'warning', found: '4 are needed: 0 more failures can be tolerated' },
  { size: 7, running: 4, status: 'problem', found: '5 are needed: writes fail' },
])('PBFT needs larger quorums: $size members, $running responding', ({ size, running, status, found }) => {
  const members = voters(size)
  const answers = members.slice(0, running).map(({ id }) => responding(id, { engine: 'pbft' }))

  const finding = quorumFinding(answers, members)

  expect(finding).toMatchObject({ status, found: expect.stringContaining(found) })
  // Replacing a member, or removing one of an even number, is advised only for the other engines.
  expect(JSON.stringify(finding)).not.toMatch(/replace them|remove one/)
})
