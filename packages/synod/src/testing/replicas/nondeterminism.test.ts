import { expect, onTestFinished, test, vi } from 'vitest'
import { nondeterminism } from './nondeterminism.ts'

test('the report of a nondeterministic function names the setup file only under Jest', () => {
  const report = (): string => nondeterminism('apply', 'at the command 1', 'gives 1, and then 2')
  expect(report()).toBe('`apply` is not deterministic at the command 1: it gives 1, and then 2')

  vi.stubEnv('JEST_WORKER_ID', '1')
  onTestFinished(() => void vi.unstubAllEnvs())
  expect(report()).toContain("setupFiles: ['synod/jest']")
})
