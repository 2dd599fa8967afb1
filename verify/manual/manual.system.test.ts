import { globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { bundledLibrary } from '../../scripts/bundled-library.ts'
import { Machines } from './machines.ts'
import { runPage } from './run-page.ts'
import { stepsOf } from './steps.ts'

// @module-tag slow
// Its quicker twin is readme.system.test.ts.

// Goal: the commands in the manual work. Method: follow each page as a reader would, on imitated hosts (`Machines`).

// The performance page's commands are benchmarks, which take too long.
const pages = globSync(
  ['docs/{start,operate}/*.md', 'docs/replicate/{deploy,schema,server}.md', 'docs/concepts/guarantees.md'],
  {
    exclude: ['**/performance.md'],
  },
)
  .toSorted()
  .filter((page) => stepsOf(page, readFileSync(page, 'utf8')).length > 0)

/** The pages that this one continues with `after` directives, directly or not, in the order in which they run. */
function prerequisitesOf(page: string): string[] {
  return stepsOf(page, readFileSync(page, 'utf8'))
    .filter(({ type }) => type === 'after')
    .map(({ path }) => join(dirname(page), path))
    .flatMap((earlier) => prerequisitesOf(earlier).concat(earlier))
}

// A page that another one continues runs in full as a part of that one.
const prerequisites = new Set(pages.flatMap(prerequisitesOf))
const runs = pages
  .filter((page) => !prerequisites.has(page))
  .map((page) => ({ page, title: [...prerequisitesOf(page), page].join(' and ') }))

for (const { page, title } of runs) {
  test(`the commands of ${title} work`, { timeout: 400_000 }, async () => {
    using machines = await Machines.create(await bundledLibrary())

    // Throws at the first step that fails.
    const stepCount = await runPage(page, machines)

    expect(stepCount).toBeGreaterThan(0)
  })
}
