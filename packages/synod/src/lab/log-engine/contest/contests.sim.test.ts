import { expect, test } from 'vitest'
import { drawPlan, shrink, simulate, storyOf, type Subject } from '../../../simulator/index.ts'
import { multiPaxosSubject } from '../../multi-paxos/index.ts'
import { raftSubject } from '../../raft/index.ts'
import { contestChecks } from './check-names.ts'

// The subjects differ in types that these tests do not use.
const raft = raftSubject as unknown as Subject
const multiPaxos = multiPaxosSubject as unknown as Subject

/** A plan that has only these contests. */
function planWith(subject: Subject, contests: { first: number; count: number }) {
  return { ...drawPlan(subject, 1, { duration: 1, without: 'all' }), operations: [], patience: 0, contests }
}

test.each([raft, multiPaxos])('the contests of $name pass, and put each of their checks to the test', (subject) => {
  const plan = planWith(subject, { first: 1, count: 60 })

  const { violation, checks } = simulate(subject, plan)

  expect(violation).toBeUndefined()
  expect(Object.values(contestChecks).filter((name) => checks?.get(name) !== true)).toEqual([])
})

test('a contest takes the same course each time', () => {
  const plan = planWith(raft, { first: 3, count: 1 })

  const story = storyOf(raft, plan)

  expect(story.length).toBeGreaterThan(20)
  expect(storyOf(raft, plan)).toEqual(story)
})

test('a plan that fails in a contest shrinks to that contest', () => {
  const subject: Subject = {
    ...raft,
    contests: {
      perPlan: 100,
      checks: [],
      goals: [],
      run: (context) => {
        if (context.seed === 737) context.violation('planted', 'it fails')
      },
    },
  }
  const plan = drawPlan(subject, 7, { withContests: true, duration: 100 })

  const shrunk = shrink(subject, plan, 'planted')

  expect(shrunk?.plan).toMatchObject({ contests: { first: 737, count: 1 }, operations: [], faults: [], patience: 0 })
  expect(shrunk?.outcome.violation.message).toBe('in contest 737, it fails')
})
