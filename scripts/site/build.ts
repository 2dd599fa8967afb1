import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { build } from 'vitepress'
import { apiPages, publicSurface } from '../reference/api.ts'
import { formatted } from '../reference/write.ts'
import { collectPages } from './pages.ts'

// Builds the manual, with the API reference and the playground, into dist/site.
// The result works in any folder of any static host.

const root = join(import.meta.dirname, '../..')
const input = join(root, 'dist/site-input')

const reference = []
for (const page of apiPages(publicSurface(root)))
  reference.push({ ...page, text: await formatted(page.path, page.text) })

const files = collectPages(root, reference)
files.set(
  '.vitepress/config.js',
  `import { siteConfig } from '../../../scripts/site/config.ts'\nexport default siteConfig(${JSON.stringify(input)})\n`,
)

rmSync(input, { recursive: true, force: true })
for (const [path, content] of files) {
  mkdirSync(dirname(join(input, path)), { recursive: true })
  writeFileSync(join(input, path), content)
}
await build(input)

const playground = join(root, 'dist/site/playground')
cpSync(join(root, 'packages/server/dist/site'), playground, { recursive: true })

// Here the playground can link to the whole manual, instead of its own copy of one chapter.
rmSync(join(playground, 'manual'), { recursive: true })
const page = join(playground, 'index.html')
writeFileSync(page, readFileSync(page, 'utf8').replace('content="manual/', 'content="../learn/'))

rmSync(input, { recursive: true })
console.log('The site is in dist/site.')
