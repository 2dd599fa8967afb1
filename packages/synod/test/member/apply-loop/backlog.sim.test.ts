import { expect, test } from 'vitest'
import { ignoreOutcome, TallyCluster } from '../../fixtures/member/tally-cluster.ts'
import { tallyOperation } from '../../../src/testing/tally-machine.ts'

// A member's _apply loop_ hands decided log entries to the state machine. While it is busy, further outputs of the
// consensus engine wait in its _backlog_. The loop must handle those before it becomes idle.

test('outputs that the state machine causes by calling the member are not left in the backlog', () => {
  const cluster = new TallyCluster({ engine: 'pbft' })
  cluster.startAll()
  cluster.run(600)
  const member = cluster.runningMember('a')

  // While it applies the command, the primary a hands over its leadership. So the engine produces an output in the
  // middle of the apply loop's work.
  member.submit(tallyOperation(1), { ...ignoreOutcome, applied: () => member.transfer() })
  cluster.run(2000)

  expect(member.status.leading).toBe(false)
  expect(member.applyLoop['backlog']).toEqual([])
})
