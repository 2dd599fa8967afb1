import { expect, test } from 'vitest'
import { responding, threeVoters } from '../../../../test/fixtures/doctor/member-answers.ts'
import { clusterFindings } from './findings.ts'

// If the endpoints report different cluster IDs, `synod doctor` tells from the IDs what has gone wrong.
// `responding(2n, fields)` is the status of m2, which is healthy except for the given fields.
//
// A cluster ID has 16 hexadecimal digits. The first eight depend on the initial members, and the rest on the imported
// data. So the IDs in the first test differ only in their last digit, and those in the second also in their first.

test('members that imported different data are told so, and do not count as a quorum', () => {
  const answers = [responding(1n, { clusterId: 7n }), responding(2n, { clusterId: 8n })]

  const [cluster, quorum] = clusterFindings(answers, threeVoters)

  expect(cluster).toMatchObject({
    found: expect.stringContaining('m2:1: 0000000000000008 at revision 1'),
    advice: expect.stringContaining('same data'),
  })
  expect(quorum).toMatchObject({ check: 'quorum', status: 'unknown' })
})

test('members that began with different initial members are told so', () => {
  const answers = [responding(1n, { clusterId: 7n }), responding(2n, { clusterId: 0x1000_0000_0000_0000n })]

  const [cluster] = clusterFindings(answers, threeVoters)

  expect(cluster?.advice).toContain('use the same --initial-cluster')
})
