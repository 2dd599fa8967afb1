import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import type { Declaration } from '../api/surface.ts'
import { apiIndex, apiPages } from './api.ts'
import { commandPages } from './commands.ts'
import { fromComment, fromHelp } from './markdown.ts'
import { stalePages, writePages } from './write.ts'

// Tests the generator of the manual's reference pages, which turns doc comments and help texts into Markdown.
//
// `apiPages` takes the packages' entry points, each with the names that it `exports`. A name refers to a `Declaration`,
// which has a class's `source`, its doc `comment`, and the other declarations that it `mentions`.

test('help text gets code spans for flags, and escapes for Markdown', () => {
  expect(fromHelp('Like --data-dir, in <name>/*. See http://a:1.')).toBe(
    'Like `--data-dir`, in \\<name>/\\*. See `http://a:1`.',
  )
})

test('a doc comment gets a fence around its example, and escapes only outside code', () => {
  const comment = '/**\n * A List<T> or `Set<T>`.\n *\n *     new Set<T>()\n *\n * @module\n */'
  expect(fromComment(comment)).toBe('A List\\<T> or `Set<T>`.\n\n```ts\nnew Set<T>()\n```')
})

test('an API page uses exported names, and omits internal and private members', () => {
  const source = `class Tally {
    /** Secret. */
    private count;
    /** @internal */
    advance(by: {
        steps: number;
    }): void;
    /** Adds one. */
    add(): Tally;
}`
  const declaration: Declaration = { name: 'Tally', source, signature: source, comment: 'Counts.', mentions: new Set() }
  const exports = [{ name: 'Counter', declaration }]

  const [page] = apiPages([{ folder: 'packages/synod', file: 'raft', specifier: 'synod/raft', exports }])

  const [, ...sections] = page?.text.split('\n## ') ?? []
  expect(sections).toEqual([
    'class `Counter`\n\nCounts.\n\n```ts\nclass Counter {\n    add(): Counter;\n}\n```\n\n- `add`: Adds one.',
  ])
})

test('entry points with the same name in two packages get separate pages', () => {
  const declaration: Declaration = { name: 'A', source: '', signature: '', comment: '', mentions: new Set() }
  const entry = { file: 'testing', specifier: '', exports: [{ name: 'A', declaration }] }

  const pages = apiPages([
    { ...entry, folder: 'packages/synod' },
    { ...entry, folder: 'packages/server' },
  ])

  expect(pages).toMatchObject([
    { source: 'packages/synod/src/api/testing.ts', path: 'api/testing.md' },
    { source: 'packages/server/src/api/testing.ts', path: 'api/server-testing.md' },
  ])
})

test('the index of the API links each entry point to its source file', () => {
  const declaration: Declaration = { name: 'A', source: '', signature: '', comment: '', mentions: new Set() }
  const exports = [{ name: 'A', declaration }]

  const index = apiIndex([{ folder: 'packages/synod', file: 'raft', specifier: 'synod/raft', exports }])

  expect(index).toContain('- [`synod/raft`](../../packages/synod/src/api/raft.ts): The Raft consensus algorithm.')
})

test('the pages list settings and subcommands, but no hidden ones', async () => {
  const pages = await commandPages()
  expect(pages.get('configuration.md')).toContain(`- Default: \`1000\`
- Flag: \`--election-timeout <ms>\`
- Environment variable: \`SYNOD_ELECTION_TIMEOUT\`
- Configuration file key: \`election-timeout\``)
  expect(pages.get('configuration.md')).toContain('| `--enable-v2` | Refused unless `false` | only the v3 API')
  expect(pages.get('commands.md')).toContain('#### synod member add\n')
  expect(pages.get('commands.md')).not.toContain('synod cluster adversary')
})

test('a command links to the options that it shares with others, and lists its own', async () => {
  const pages = await commandPages()

  const sections = pages.get('commands.md')?.split('\n#### ') ?? []
  const section = sections.find((text) => text.startsWith('synod replicate sql\n'))
  expect(section).toContain('- The [replicate options](#replicate-options)')
  expect(section).toContain('- `--write`')
  expect(section).not.toContain('- `--dial-timeout')
})

test('missing and changed pages are stale', () => {
  const folder = mkdtempSync(join(tmpdir(), 'reference-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const pages = new Map([['api.md', 'index']])
  expect(stalePages(folder, pages)).toEqual(['api.md'])

  writePages(folder, pages)
  expect(stalePages(folder, pages)).toEqual([])

  writeFileSync(join(folder, 'api.md'), 'edited')
  expect(stalePages(folder, pages)).toEqual(['api.md'])
})
