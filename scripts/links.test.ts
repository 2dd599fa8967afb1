import { existsSync } from 'node:fs'
import { expect, test } from 'vitest'
import { deadLinks, deadLinkTags } from './links.ts'
import { filesOf } from './tidy.ts'

const project = filesOf('.')

const target = {
  path: 'docs/b.md',
  text: "# Raft's `log` (§5)\n## Part\n## Part\n## φ\n## [Linked](b.md)\n```sh\n# comment\n```\n",
}

/** Returns the dead links of one file, in a project that also has `target` and a picture. */
function deadLinksIn(path: string, text: string): string[] {
  return deadLinks([{ path, text }, target], (other) => other === 'docs/picture.svg')
}

test('every link in the project leads to a file or heading that exists', () => {
  expect(deadLinks(project, existsSync)).toEqual([])
})

test('every link tag in a doc comment names something in its file', () => {
  expect(deadLinkTags(project)).toEqual([])
})

test('a link tag is reported if only comments mention its name', () => {
  const text = '/** Like {@link stop}, but see {@link start}. */\nfunction start() {} // stop'

  expect(deadLinkTags([{ path: 'src/a.ts', text }])).toEqual(['src/a.ts: the linked name stop is not in scope'])
})

test.each([
  'b.md',
  'b.md#rafts-log-5',
  'b.md#part-1',
  'b.md#%CF%86',
  'b.md#linked',
  '#own',
  'picture.svg',
  'https://example.org/#part',
])('a link to %s is accepted', (link) => {
  expect(deadLinksIn('docs/a.md', `# Own\n[text](${link})`)).toEqual([])
})

test.each([
  ['../c.md#part', 'c.md does not exist'],
  ['b.md#part-2', 'docs/b.md has no heading #part-2'],
  ['b.md#comment', 'docs/b.md has no heading #comment'],
  ['#part', 'docs/a.md has no heading #part'],
])('a link to %s is reported', (link, problem) => {
  expect(deadLinksIn('docs/a.md', `[text](${link})`)).toEqual([`docs/a.md: ${problem}`])
})

test('a page that the README of a package names is checked too', () => {
  expect(deadLinksIn('packages/a/README.md', 'See `docs/b.md` and `docs/c.md`.')).toEqual([
    'packages/a/README.md: docs/c.md does not exist',
  ])
})

test('a page that source code names is checked too', () => {
  expect(deadLinksIn('src/a.ts', "'see docs/b.md#part, docs/b.md#gone and docs/c.md'")).toEqual([
    'src/a.ts: docs/b.md has no heading #gone',
    'src/a.ts: docs/c.md does not exist',
  ])
})
