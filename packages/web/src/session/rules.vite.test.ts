import type { Plan } from 'synod/internal/simulator'
import { expect, test } from 'vitest'
import { readLesson } from './course.ts'
import { hasRule, rules } from './rules.ts'

// Some rules that a student can switch off belong to a protocol option. A run without that option must not offer them.
// Each case is a lesson, and the rules of that kind that it offers. Only the second lesson runs Raft with Pre-Vote.
test.each([
  ['a-leader-is-lost', []],
  ['pre-vote', ['pre-vote', 'recent-heartbeat']],
])('%s offers switches only for the options that it runs with', async (lesson, expected) => {
  const plan = (await readLesson(lesson)).plan as Plan

  const offered = [...rules].filter(([, rule]) => rule.option !== undefined && hasRule(plan, rule))

  expect(offered.map(([name]) => name)).toEqual(expected)
})
