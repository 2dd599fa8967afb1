import { globSync, readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { Machines } from './machines.ts'
import { runPage } from './run-page.ts'
import { stepsOf } from './steps.ts'

// The performance page's commands are benchmarks, which take too long.
const pages = globSync(
  ['docs/{start,operate}/*.md', 'docs/build/replicate-upgrades.md', 'docs/concepts/guarantees.md'],
  { exclude: ['**/performance.md'] },
)
  .toSorted()
  .filter((page) => stepsOf(page, readFileSync(page, 'utf8')).length > 0)

test.for(pages)('the commands of %s work', { timeout: 400_000 }, async (page) => {
  using machines = await Machines.create()
  expect(await runPage(page, machines)).toBeGreaterThan(0)
})
