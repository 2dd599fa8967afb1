import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { protocols } from '../../packages/server/src/study/simulate/protocols.ts'

// Goal: the README's table leads to every protocol.

const repository = join(import.meta.dirname, '../..')
const readme = readFileSync(join(repository, 'README.md'), 'utf8')
const [table = ''] = /^\| Protocol .*\n(?:\|.*\n)+/m.exec(readme) ?? []

// The first two lines are the heading and its separator.
const lines = table.trimEnd().split('\n').slice(2)
const rows = lines.map((line) => {
  const cells = line.split('|').map((cell) => cell.trim())
  // The command is in the fourth column, and the link to the source in the fifth. `cells[0]` precedes the first bar.
  const [command = '', source = ''] = cells.slice(4)
  return { command, source }
})

test('the table has one row for each registered protocol, with the command that runs it', () => {
  const expected = protocols.map(({ name }) => `\`npx synod simulate ${name}\``)

  expect(rows.map(({ command }) => command).toSorted()).toEqual(expected.toSorted())
})

test.each(rows)("the row of $command links to that protocol's folder", ({ command, source }) => {
  // The cell is a Markdown link: [name](folder).
  const [, name = '', folder = ''] = /^\[(.+)\]\((.+)\)$/.exec(source) ?? []

  expect(folder).toBe(`packages/synod/src/protocols/${name}`)
  expect(existsSync(join(repository, folder, 'README.md'))).toBe(true)
  // A variant, such as perfect-failure-detector, shares the folder of its family, whose name may be a plural.
  expect(command).toContain(name.replace(/s$/, ''))
})
