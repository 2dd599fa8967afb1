import { expect, test } from 'vitest'
import { multiPaxos, raft } from '../../../../test/fixtures/log-engine/strike-runs.ts'
import { beginRun, drawPlan, simulate, type Plan, type Subject } from '../../../simulator/index.ts'

// The plans with a theme reach the states for which they are meant. A seed's last digit selects its theme.

function themedPlan(subject: Subject, seed: number): Plan {
  return { ...drawPlan(subject, seed, { withContests: true }), contests: undefined, restores: [] }
}

test.each([
  { subject: raft, seed: 208, goal: 'the voters went down to one and up again' },
  { subject: raft, seed: 14, goal: 'three leaders in a row decided nothing' },
  { subject: multiPaxos, seed: 204, goal: 'a snapshot replaced a long undecided suffix' },
])('$subject.name, seed $seed: $goal', ({ subject, seed, goal }) => {
  const { violation, reached } = simulate(subject, themedPlan(subject, seed))

  expect(violation).toBeUndefined()
  expect(reached).toContain(goal)
})

test('the members exchange large values, although the plan lists only short ones', () => {
  const plan = themedPlan(multiPaxos, 226)
  let largestFrame = 0
  const sent = ({ bytes }: { readonly bytes: Uint8Array }): void => {
    largestFrame = Math.max(largestFrame, bytes.length)
  }

  const { violation } = beginRun(multiPaxos, plan, {}, { sent }).outcome()

  expect(violation).toBeUndefined()
  expect(largestFrame).toBeGreaterThan(128 * 1024)
  expect(JSON.stringify(plan).length).toBeLessThan(32 * 1024)
})
