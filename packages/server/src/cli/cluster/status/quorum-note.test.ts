import { expect, test } from 'vitest'
import type { Member } from '../../../proto/message-types.ts'
import { quorumNote } from './quorum-note.ts'
import type { StatusReport } from './status-report.ts'

const members = [1n, 2n, 3n].map((id) => ({ id, name: `m${id}`, clientUrls: [], isLearner: false }))

/** Returns the note if only m1 has responded, knows no leader, and reports these errors. */
function noteWith(errors: readonly string[]): string {
  const response = {
    header: { clusterId: 7n, memberId: 1n },
    leader: 0n,
    engine: 'raft',
    phis: [],
    conditions: [],
    errors,
  }
  const report = { name: 'm1', response } as unknown as StatusReport
  return quorumNote([report], members as unknown as Member[]).join('\n')
}

test('a member that its peers refuse is not advised to force a new cluster', () => {
  const refused = noteWith(['refused by member 0000000000000002: cluster ID mismatch'])

  expect(refused).toContain('running peers refuse it')
  expect(refused).not.toContain('force-new-cluster')
  expect(noteWith([])).toContain('force-new-cluster')
})
