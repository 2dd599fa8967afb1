import { expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import { systemLimits } from './limits.ts'
import { attemptsOfOthers, TimerTables } from './timer-tables.ts'

// An executor is a leader's process that runs commands. Its attempts are recorded, so that a timer whose command
// crashes one leader after another can be given up. `attemptsOfOthers(timer, executor)` counts the executors, apart
// from the given one, that have attempted the timer.

test('an executor that attempts a timer again counts once', () => {
  // Schedule a timer named "expire". The tables' settings and the timer's other fields do not matter here.
  const isSaved = false
  const indexSeed = 0
  const timers = new TimerTables(isSaved, indexSeed, systemLimits)
  timers.schedule({ name: 'expire', time: 5, value: '["expire"]', unchecked: '' })

  // Executors are identified by numbers. Two of them make five attempts in all, and the newcomer makes none.
  const first = 71
  const second = 72
  const newcomer = 73
  for (const executor of [first, second, first, second, first]) timers.attempt('expire', executor)

  const timer = present(timers.pending.get('expire'), 'the timer is still pending')
  expect(attemptsOfOthers(timer, first)).toBe(1)
  expect(attemptsOfOthers(timer, newcomer)).toBe(2)
})
