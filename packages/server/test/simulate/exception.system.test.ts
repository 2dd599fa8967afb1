import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { runCommandInProcess } from '../fixtures/processes.ts'

// Goal: `synod simulate` says where a user's protocol has thrown an exception.

// The protocols must be inside the repository, where `synod` resolves.
const cache = join(import.meta.dirname, '../../../../.cache')
mkdirSync(cache, { recursive: true })
const folder = mkdtempSync(join(cache, 'exception-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

test.each([
  { name: 'in the handler', statement: 'this.state.votes.push(1)' },
  { name: 'from within Synod', statement: "assert(false, 'there are votes')" },
])('an exception $name names the file and the line, also in a replay', async ({ name, statement }) => {
  const file = join(folder, `${name} (1).mjs`)
  const artefact = join(folder, `${name}.json`)
  writeFileSync(
    file,
    `import { assert } from 'synod'
    import { describeProtocol } from 'synod/simulator'
    const make = () => ({ state: {}, restore() {}, receive() {}, timeout() {}, start() {
      ${statement}
    } })
    export const subject = describeProtocol({ name: 'throws', make, sizes: [1], faults: [] })`,
  )

  const found = await runCommandInProcess(['simulate', file, '--seed', '1', '--artefact', artefact])
  const replayed = await runCommandInProcess(['simulate', file, '--artefact', artefact])

  for (const { stdout } of [found, replayed]) {
    const places = stdout.match(/^ +at .+:\d+:\d+$/gm)
    expect(places).toEqual([expect.stringContaining(`${name} (1).mjs:4:`)])
  }
})
