import { expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import { systemLimits } from './limits.ts'
import { attemptsOfOthers, TimerTables } from './timer-tables.ts'

// An executor is a leader's process that runs commands. Its attempts are recorded, so that a timer whose command
// crashes one leader after another can be given up.

test('an executor that attempts a timer again counts once', () => {
  const timers = new TimerTables(false, 0, systemLimits)
  timers.schedule({ name: 'expire', time: 5, value: '["expire"]', unchecked: '' })

  for (const executor of [71, 72, 71, 72, 71]) timers.attempt('expire', executor)

  const timer = present(timers.pending.get('expire'), 'the timer is still pending')
  expect(attemptsOfOthers(timer, 71)).toBe(1)
  expect(attemptsOfOthers(timer, 73)).toBe(2)
})
