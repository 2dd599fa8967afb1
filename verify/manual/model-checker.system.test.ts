import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { bundledLibraryFlags } from '../../scripts/bundled-library.ts'

// Goal: the program under "Build your own model" in docs/learn/model-checker.md works. It prints each violated property
// with the events that lead to it, and then the properties that are still unproven.

const repository = join(import.meta.dirname, '../..')
const page = readFileSync(join(repository, 'docs/learn/model-checker.md'), 'utf8')
const [, recipe = ''] = /^## Build your own model$.+?^```ts\n(.+?)^```$/ms.exec(page) ?? []

/** Runs a program as if it were saved in `examples`. */
async function run(program: string): Promise<string> {
  const flags = await bundledLibraryFlags()
  const args = [...flags, '--input-type=module-typescript', '--eval', program]
  const options = { cwd: join(repository, 'examples'), env: { ...process.env, NO_COLOR: '1', FORCE_COLOR: undefined } }
  return (await promisify(execFile)(process.execPath, args, options)).stdout
}

test('the recipe finds that two-phase commit blocks while its coordinator is down', async () => {
  const output = await run(recipe)

  // The property `resolved` is violated by a list of events that includes the crash of the coordinator, a.
  expect(output).toMatch(/^resolved \[[^\]]+'a crashes'[^\]]+\]\n\{ unproven: \[\] \}\n$/)
})

test('the recipe proves both properties if crashed nodes restart', async () => {
  expect(await run(recipe.replace('recovers: false', 'recovers: true'))).toBe('{ unproven: [] }\n')
})
