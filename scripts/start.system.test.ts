import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { freePorts } from '../packages/server/test/fixtures/ports.ts'

const root = join(import.meta.dirname, '..')

// A negative process ID signals the whole process group, as a terminal does for Ctrl-C.
const stops = [
  { name: 'Ctrl-C', stop: (npm: number) => process.kill(-npm, 'SIGINT') },
  { name: 'SIGTERM to npm alone', stop: (npm: number) => process.kill(npm, 'SIGTERM') },
]

// Windows has neither process groups nor SIGTERM.
test.skipIf(process.platform === 'win32').each(stops)('$name stops the cluster of npm start', async ({ stop }) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'synod start '))
  const port = await freePorts(2)
  const flags = ['--nodes', '1', '--base-port', String(port), '--data-dir', folder.path]

  // In its own process group, as in a terminal.
  const npm = spawn('npm', ['start', '--', ...flags], { cwd: root, detached: true })
  const { pid } = npm
  if (pid === undefined) throw new Error('npm did not start')

  // The cluster shares npm's output, which therefore closes only when both have exited.
  let isClosed = false
  const closed = once(npm, 'close').then(() => (isClosed = true))
  onTestFinished(() => {
    if (!isClosed) process.kill(-pid, 'SIGKILL')
  })

  let output = ''
  for (const stream of [npm.stdout, npm.stderr]) stream.on('data', (chunk) => (output += String(chunk)))
  await expect.poll(() => output).toContain('Ctrl-C stops the cluster')

  stop(pid)
  await closed

  expect(output).toContain('stopping: transferring leadership')
  await expect(fetch(`http://127.0.0.1:${port}/health`)).rejects.toThrow('fetch failed')
})
