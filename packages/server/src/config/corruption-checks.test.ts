import { expect, test } from 'vitest'
import { refusal, settings } from '../../test/fixtures/config/parsed-settings.ts'
import { resolveConfig } from './resolve-config.ts'

// The periodic and the initial corruption check can be configured with any of etcd's names for them. `settings` parses
// the options of `synod start` from arguments or a file's text, and `refusal` returns its error message.

test('corruption checks are on by default', () => {
  expect(resolveConfig(settings({})).corruptionChecks).toEqual({ intervalMs: 600_000, atStartup: true })
})

test.for([
  { args: ['--corrupt-check-time=0', '--no-initial-corrupt-check'] },
  { args: ['--experimental-corrupt-check-time=0s', '--feature-gates=InitialCorruptCheck=false'] },
  { file: 'corrupt-check-time: 0\nexperimental-initial-corrupt-check: false' },
])('corruption checks are turned off by %j', (off) => {
  expect(resolveConfig(settings(off)).corruptionChecks).toEqual({ intervalMs: Infinity, atStartup: false })
})

test('an interval of corruption checks without a unit is in nanoseconds', () => {
  const oneMinute = settings({ file: 'corrupt-check-time: 60000000000' })

  expect(resolveConfig(oneMinute).corruptionChecks?.intervalMs).toBe(60_000)
  expect(() => resolveConfig(settings({ args: ['--corrupt-check-time=5'] }))).toThrow('expected at least 1s')
})

test('an invalid or contradictory setting of the initial corruption check is rejected', () => {
  expect(refusal({ args: ['--experimental-initial-corrupt-check=maybe'] })).toContain('expected true or false')

  const both = ['--initial-corrupt-check', '--feature-gates=InitialCorruptCheck=false']
  expect(refusal({ args: both })).toContain('give one of them')
})
