import { execFileSync, spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import { temporaryFolder } from '../../../test/fixtures/processes.ts'

// Goal: nothing keeps a stopped member's process alive. Method: a process with a timer, and with a file operation that
// never returns because it opens a FIFO without a writer.

test.runIf(process.platform === 'linux')('a process exits with its code although a file operation hangs', () => {
  using folder = temporaryFolder()
  const fifo = join(folder.path, 'fifo')
  execFileSync('mkfifo', [fifo])
  const program = `
    import { open } from 'node:fs'
    import { exitAfter } from '${pathToFileURL(join(import.meta.dirname, 'force-exit.ts')).href}'
    setInterval(() => {}, 1000)
    open(${JSON.stringify(fifo)}, 'r', () => {})
    exitAfter(10)
    process.exitCode = 7`

  const options = { timeout: 20_000, killSignal: 'SIGKILL', encoding: 'utf8' } as const
  const ended = spawnSync(process.execPath, ['--input-type=module', '-e', program], options)

  expect(ended).toMatchObject({ status: 7, stderr: '' })
})
