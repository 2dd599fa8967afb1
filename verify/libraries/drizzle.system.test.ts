import { expect, test } from 'vitest'
import { bundledLibraryFlags } from '../../scripts/bundled-library.ts'
import { runScenario, type Check } from './run.ts'

// @module-tag slow
// Its quicker twin is sqlite/commands/orm/drizzle.system.test.ts.

// The other libraries need an installation of their own, so only main.ts runs them.

test('Drizzle works unmodified on three processes, while the leader is killed', async () => {
  const passed: string[] = []
  const check: Check = async (title, run) => {
    await run()
    passed.push(title)
  }

  await runScenario('drizzle', check, await bundledLibraryFlags())

  expect(passed).toContain('a transaction survives the death of the leader')
})
