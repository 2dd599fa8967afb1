import type { Plan } from 'synod/internal/simulator'
import { expect, test } from 'vitest'
import { readLesson } from './course.ts'
import { hasRule, rules } from './rules.ts'

// Some rules that a student can switch off belong to a protocol option. A run without that option must not offer them.
// Only the second of these lessons runs Raft with the option Pre-Vote.
test.each([
  { lesson: 'a-leader-is-lost', optionRules: [] },
  { lesson: 'pre-vote', optionRules: ['pre-vote', 'recent-heartbeat'] },
])('$lesson offers switches only for the options that it runs with', async ({ lesson, optionRules }) => {
  const plan = (await readLesson(lesson)).plan as Plan

  const offered = [...rules].filter(([, rule]) => rule.option !== undefined && hasRule(plan, rule))

  expect(offered.map(([name]) => name)).toEqual(optionRules)
})
