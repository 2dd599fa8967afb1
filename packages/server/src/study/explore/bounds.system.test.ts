import { expect, test } from 'vitest'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'

test('bounds that conflict with the chosen initial state are a usage error', async () => {
  // `synod explore` limits its search with bounds such as `--elections`. `--begin 2` starts it after a scripted run
  // with two elections, which `--elections 1` does not allow.
  const { code, stderr } = await runCommandInProcess(
    'explore raft --begin 2 --terms 2 --elections 1 --proposals 0'.split(' '),
  )

  expect(stderr).toContain('invalid combination of bounds for raft')
  expect(code).toBe(2)
})
