import { expect, test } from 'vitest'
import { runScenario } from './run.ts'

// The other libraries need an installation of their own, so only main.ts runs them.

test('Drizzle works unmodified on three processes, while the leader is killed', async () => {
  const passed: string[] = []

  await runScenario('drizzle', async (title, run) => {
    await run()
    passed.push(title)
  })

  expect(passed).toContain('a transaction survives the death of the leader')
})
