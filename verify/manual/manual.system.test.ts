import { globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { Machines } from './machines.ts'
import { runPage } from './run-page.ts'
import { stepsOf } from './steps.ts'

// The performance page's commands are benchmarks, which take too long.
const pages = globSync(['docs/{start,operate}/*.md', 'docs/replicate/upgrades.md', 'docs/concepts/guarantees.md'], {
  exclude: ['**/performance.md'],
})
  .toSorted()
  .filter((page) => stepsOf(page, readFileSync(page, 'utf8')).length > 0)

function prerequisitesOf(page: string): string[] {
  return stepsOf(page, readFileSync(page, 'utf8'))
    .filter(({ type }) => type === 'after')
    .map(({ path }) => join(dirname(page), path))
}

// A page that another one continues runs in full as a part of that one.
const prerequisites = new Set(pages.flatMap(prerequisitesOf))
const runs = pages
  .filter((page) => !prerequisites.has(page))
  .map((page) => [[...prerequisitesOf(page), page].join(' and '), page] as const)

test.for(runs)('the commands of %s work', { timeout: 400_000 }, async ([, page]) => {
  using machines = await Machines.create()
  expect(await runPage(page, machines)).toBeGreaterThan(0)
})
