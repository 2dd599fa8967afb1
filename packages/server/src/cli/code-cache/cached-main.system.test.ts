import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { expect, onTestFinished, test } from 'vitest'
import { freePorts } from '../../../test/fixtures/ports.ts'
import { temporaryFolder } from '../../../test/fixtures/processes.ts'

// Goal: the installed command saves V8's bytecode at its first start, and uses it at the next. Method: start a member
// twice with the same cache directory, and read its debug log.

/** Runs a member through the launcher until it logs a line about the cache. Kills it, and returns that line. */
async function start(folder: string, port: number): Promise<string | undefined> {
  const args = [
    join(import.meta.dirname, '../../../bin/synod.js'),
    'start',
    '--log-level=debug',
    `--data-dir=${folder}/data`,
    `--listen-client-urls=http://127.0.0.1:${port}`,
    `--listen-peer-urls=http://127.0.0.1:${port + 1}`,
  ]
  const member = spawn(process.execPath, args, { env: { XDG_CACHE_HOME: folder } })
  const exited = once(member, 'exit')
  onTestFinished(() => void member.kill('SIGKILL'))

  try {
    for await (const line of createInterface(member.stderr)) if (line.includes('code cache')) return line
    return undefined
  } finally {
    member.kill('SIGKILL')
    await exited
  }
}

// Bytecode is valid only for the V8 flags under which it was produced. So this test also fails if a member changes one
// of those flags before it has saved the cache.
test('a member restarts from the code that it has saved', async () => {
  using folder = temporaryFolder()
  const port = await freePorts(2)

  expect(await start(folder.path, port)).toContain('saved the code cache')
  expect(await start(folder.path, port)).toContain('started from the code cache')
})
