import { expect, test } from 'vitest'
import { runHere } from '../../../test/fixtures/processes.ts'

test('bounds that conflict with the chosen initial state are a usage error', async () => {
  // The initial state of `--begin 2` needs more elections than this bound allows.
  const { code, stderr } = await runHere('explore raft --begin 2 --terms 2 --elections 1 --proposals 0'.split(' '))

  expect(stderr).toContain('invalid combination of bounds for raft')
  expect(code).toBe(2)
})
