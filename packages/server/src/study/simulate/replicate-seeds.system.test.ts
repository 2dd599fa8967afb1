import { expect, test } from 'vitest'
import { run } from '../../../test/fixtures/processes.ts'

test('synod simulate replicate prints the timeline of one seed, and what it has covered', async () => {
  const { code, stdout } = await run(['simulate', 'replicate', '--seed', '1'])

  expect(stdout).toMatch(/^Seed 1: [^]*restarts with the code[^]*calls with an outcome[^]*No violation in 1 run\./)
  expect(code).toBe(0)
})
