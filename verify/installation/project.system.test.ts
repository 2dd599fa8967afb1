import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { Project } from './project.ts'

// `Project.whileRunning` starts a command in its own process group, which a Ctrl-C for the installation check does not
// reach. The check must pass the signal on.

test('an interrupted check stops the command that it started', async () => {
  using project = new Project()
  // The command runs for up to a minute. On SIGINT, it creates the file `stopped` in the parent of its directory.
  const command = `trap 'touch ../stopped; exit' INT; echo ready; for i in $(seq 600); do sleep 0.1; done`
  // The check starts the command, and interrupts itself once the command is ready.
  const check = `
    import { Project } from ${JSON.stringify(new URL('project.ts', import.meta.url))}
    await new Project().whileRunning(['sh', '-c', ${JSON.stringify(command)}], 'ready', () =>
      new Promise(() => process.kill(process.pid, 'SIGINT')))`

  // With this TMPDIR, the command's directory is created inside `project.folder`.
  const child = spawn(process.execPath, ['-e', check], { env: { ...process.env, TMPDIR: project.folder } })
  await once(child, 'exit')

  expect(child.exitCode).toBeNull()
  expect(child.signalCode).toBe('SIGINT')
  await expect.poll(() => existsSync(join(project.folder, 'stopped'))).toBe(true)
})
