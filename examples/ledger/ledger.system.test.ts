import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { bundledLibraryFlags } from '../../scripts/bundled-library.ts'
import { freePorts } from '../../verify/free-ports.ts'

// Goal: the ledger does what its README shows, and leaves nothing behind. Method: run it with a temporary folder of its
// own. The members inherit its output, which therefore ends only once all of them have exited.

async function startLedger(): Promise<{ child: ChildProcessWithoutNullStreams; folder: string }> {
  const folder = mkdtempSync(join(tmpdir(), 'synod-examples-'))
  const firstPort = await freePorts(9)
  const flags = await bundledLibraryFlags()
  const args = [...flags, join(import.meta.dirname, 'main.ts'), `${firstPort}`]
  const child = spawn(process.execPath, args, { env: { ...process.env, TMPDIR: folder } })

  onTestFinished(() => {
    child.kill()
    rmSync(folder, { recursive: true, maxRetries: 10 })
  })
  return { child, folder }
}

const dataIn = (folder: string): string[] => readdirSync(folder).filter((name) => name.startsWith('synod-ledger-'))

test("a faulty member can neither spend another's money nor deceive a signing client", async () => {
  const readme = readFileSync(join(import.meta.dirname, 'README.md'), 'utf8')
  const [, outputInReadme] = /```text\n(.*?)```/s.exec(readme) ?? []
  const { child, folder } = await startLedger()

  const [output, standardError] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'exit')])

  // On a busy machine, a member may warn that its peers are slow to start.
  const errors = standardError.replaceAll(/^synod: warning: .*\n/gm, '')
  expect({ output, errors, code: child.exitCode }).toEqual({ output: outputInReadme, errors: '', code: 0 })
  expect(dataIn(folder)).toEqual([])
})

test('Ctrl-C ends the members and removes their data', async () => {
  const { child, folder } = await startLedger()
  await expect.poll(() => dataIn(folder)).toHaveLength(1)

  child.kill('SIGINT')
  await Promise.all([text(child.stdout), once(child, 'exit')])

  expect(child.exitCode).toBe(1)
  expect(dataIn(folder)).toEqual([])
})
