import { expect, test, vi } from 'vitest'
import type { Logger } from '../core/index.ts'
import { guardedLogger } from './guarded-logger.ts'

test.for(['debug', 'info', 'warn', 'error'] as const)('control characters in a message are escaped: %s', (level) => {
  const write = vi.fn<Logger['info']>()
  const log = guardedLogger({ debug: write, info: write, warn: write, error: write })

  log[level]('invalid JSON: "\u001b[2J\rforged\n"', { from: 'a' })
  log[level]('no fields')

  expect(write.mock.calls).toEqual([
    [String.raw`invalid JSON: "\u001b[2J\u000dforged\u000a"`, { from: 'a' }],
    ['no fields'],
  ])
})
