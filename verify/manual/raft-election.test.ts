import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

// Goal: the code and the rule switch that docs/learn/raft-election.md quotes still exist.

const read = (path: string): string => readFileSync(join(import.meta.dirname, '../..', path), 'utf8')
const page = read('docs/learn/raft-election.md')
const source = read('packages/synod/src/protocols/raft/election.ts')

test('each function in the list is declared in the source', () => {
  const names = Array.from(page.matchAll(/^\d\. `(\w+)`/gm), ([, name]) => name)

  expect(names).not.toEqual([])
  expect(names.filter((name) => !source.includes(`function ${name}(`))).toEqual([])
})

test('the line that the reader changes is in the source', () => {
  const [, line] = /^```diff\n-(.+)/m.exec(page) ?? []

  expect(source.split('\n')).toContain(line)
})

test('the rule that the reader clears has its name in the playground', () => {
  const [, name] = /clear "(.+?)"/.exec(page) ?? []

  expect(JSON.parse(read('packages/web/rules/compare-logs.json'))).toMatchObject({ text: name })
})
