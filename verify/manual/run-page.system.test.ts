import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { Machines } from './machines.ts'
import { runPage } from './run-page.ts'
import { missingComment, missingLine, stepsOf } from './steps.ts'

// Tests the runner of the manual's pages, with small pages that are written here. A directive is an HTML comment that
// says how to test the next code block: on which machine, as a file or as expected output, and whether it must fail.

/** A fenced code block in Markdown, optionally after a test directive. */
function block(language: string, code: string, directive?: string): string {
  const fence = '```'
  const comment = directive === undefined ? '' : `<!-- test: ${directive} -->\n\n`
  return `${comment}${fence}${language}\n${code}\n${fence}\n\n`
}

/** Runs a page that consists of these parts, and returns its number of steps. */
async function run(...parts: string[]) {
  const folder = mkdtempSync(join(tmpdir(), 'synod-page-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'page.md'), parts.join(''))
  using machines = await Machines.create()
  return await runPage(join(folder, 'page.md'), machines)
}

test('a terminal keeps its variables, and each machine has its own files', async () => {
  // A step without `on` runs on the reader's workstation. Machine a has the address 10.0.0.1.
  const steps = await run(
    block('sh', 'WHO=reader'),
    block('yaml', 'name: a', 'on a, file /etc/synod/synod.yaml'),
    block(
      'sh',
      'test ! -e /etc/synod/synod.yaml\nscp 10.0.0.1:/etc/synod/synod.yaml .\necho "$WHO" "$(cat synod.yaml)"',
    ),
    block('text', 'reader name: a', 'output'),
    '<!-- test: on b, fails, run cat /etc/synod/synod.yaml -->\n',
  )

  expect(steps).toBe(5)
})

test('a failing command fails the page, also in the middle of a block', async () => {
  await expect(run(block('sh', 'false\ntrue'))).rejects.toThrow(/page.md:1: this failed/)
})

test('a command that is marked as failing fails the page if it succeeds', async () => {
  await expect(run(block('sh', 'true', 'fails'))).rejects.toThrow(/should fail/)
})

test('code that nothing runs is an error', () => {
  expect(() => stepsOf('p', block('js', 'x'))).toThrow(/nothing runs this js block/)
})

test('a block can be skipped only with a reason', () => {
  expect(() => stepsOf('p', block('sh', 'x', 'skip'))).toThrow(/unknown directive/)
  expect(stepsOf('p', block('js', 'x', 'skip it is a fragment'))).toEqual([])
})

test('expected output ignores numbers and spacing, but not words', () => {
  expect(missingLine('saved 3 keys  in …\n', 'ok\nsaved 12 keys in a.db')).toBeUndefined()
  expect(missingLine('saved 3 leases', 'saved 3 keys')).toBe('saved 3 leases')
})

test('a comment that stands for output must be printed exactly', () => {
  const script = 'visit    # visit 1\nsleep 1\nvisit    # visit 2\n'

  expect(missingComment(script, 'visit 1\nvisit 2\n')).toBeUndefined()
  expect(missingComment(script, 'visit 1\nvisit 21\n')).toBe('visit 2')
  expect(() => missingComment('visit', '')).toThrow(/has no comment/)
})
