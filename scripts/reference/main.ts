import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { deadLinks } from '../links.ts'
import { apiIndex, apiPages, publicSurface } from './api.ts'
import { commandPages } from './commands.ts'
import { metricsPage } from './metrics.ts'
import { finished, stalePages, writePages } from './write.ts'

// Writes the generated pages of docs/reference. With --check, it only reports the pages that are out of date.
// It also checks the links of the API pages, which are not stored, but generated with the site.

const { values } = parseArgs({ options: { check: { type: 'boolean' } } })
const root = join(import.meta.dirname, '../..')
const folder = join(root, 'docs/reference')
const surface = publicSurface(root)

const drafts = await commandPages()
drafts.set('metrics.md', metricsPage())
drafts.set('api.md', apiIndex(surface))
const pages = await finished(drafts)
if (values.check !== true) writePages(folder, pages)

const stale = stalePages(folder, pages).map(
  (path) => `docs/reference/${path} is out of date: run \`npm run docs:reference\``,
)
const sitePages = apiPages(surface).map(({ path, text }) => ({ path: `docs/reference/${path}`, text }))
const problems = [...stale, ...deadLinks(sitePages, (path) => existsSync(join(root, path)))]

for (const problem of problems) console.error(problem)
process.exitCode = problems.length === 0 ? 0 : 1
