import type { Plan } from 'synod/internal/simulator'
import { expect, test } from 'vitest'
import { readLesson } from './course.ts'
import { hasRule, rules } from './rules.ts'

// In a lesson, a student can switch off one of the protocol's `rules` to see what breaks. Some rules exist only with an
// `option` of the protocol, so a lesson without that option must not offer them. `hasRule` decides that from the
// lesson's `plan`, which describes its simulated run. Only the second of these lessons runs Raft with Pre-Vote.
test.each([
  { lesson: 'a-leader-is-lost', optionRules: [] },
  { lesson: 'pre-vote', optionRules: ['pre-vote', 'recent-heartbeat'] },
])('$lesson offers switches only for the options that it runs with', async ({ lesson, optionRules }) => {
  const plan = (await readLesson(lesson)).plan as Plan

  const offered = [...rules].filter(([, rule]) => rule.option !== undefined && hasRule(plan, rule))

  expect(offered.map(([name]) => name)).toEqual(optionRules)
})
