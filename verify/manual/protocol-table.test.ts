import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { protocols } from '../../packages/server/src/study/simulate/protocols.ts'

// Goal: the README's table leads to every protocol.

const repository = join(import.meta.dirname, '../..')
const readme = readFileSync(join(repository, 'README.md'), 'utf8')
const [table = ''] = /^\| Protocol .*\n(?:\|.*\n)+/m.exec(readme) ?? []

const rows = table
  .trimEnd()
  .split('\n')
  .slice(2)
  .map((line) => {
    const [, , , , command = '', source = ''] = line.split('|').map((cell) => cell.trim())
    return { command, source }
  })

test('the table has one row for each registered protocol, with the command that runs it', () => {
  const expected = protocols.map(({ name }) => `\`npx synod simulate ${name}\``)

  expect(rows.map(({ command }) => command).toSorted()).toEqual(expected.toSorted())
})

test.each(rows)("the row of $command links to that protocol's folder", ({ command, source }) => {
  const [, name = '', folder = ''] = /^\[(.+)\]\((.+)\)$/.exec(source) ?? []

  expect(folder).toBe(`packages/synod/src/protocols/${name}`)
  expect(existsSync(join(repository, folder, 'README.md'))).toBe(true)
  // A variant, such as perfect-failure-detector, shares the folder of its family.
  expect(command).toContain(name.replace(/s$/, ''))
})
