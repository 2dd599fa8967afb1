import { expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import { systemLimits } from './limits.ts'
import { attemptsOfOthers, TimerTables } from './timer-tables.ts'

// An executor is a leader's process that runs commands. Its attempts are recorded, so that a timer whose command
// crashes one leader after another can be given up.

test('an executor that attempts a timer again counts once', () => {
  const isSaved = false
  const indexSeed = 0
  const timers = new TimerTables(isSaved, indexSeed, systemLimits)
  timers.schedule({ name: 'expire', time: 5, value: '["expire"]', unchecked: '' })

  const executors = { first: 71, second: 72, newcomer: 73 }
  const { first, second, newcomer } = executors
  for (const executor of [first, second, first, second, first]) timers.attempt('expire', executor)

  const timer = present(timers.pending.get('expire'), 'the timer is still pending')
  expect(attemptsOfOthers(timer, first)).toBe(1)
  expect(attemptsOfOthers(timer, newcomer)).toBe(2)
})
