import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { Project } from './project.ts'

test('an interrupted check stops the command that it started', async () => {
  using project = new Project()
  const command = `trap 'touch ../stopped; exit' INT; echo ready; for i in $(seq 600); do sleep 0.1; done`
  const check = `
    import { Project } from ${JSON.stringify(new URL('project.ts', import.meta.url))}
    await new Project().whileRunning(['sh', '-c', ${JSON.stringify(command)}], 'ready', () =>
      new Promise(() => process.kill(process.pid, 'SIGINT')))`
  const child = spawn(process.execPath, ['-e', check], { env: { ...process.env, TMPDIR: project.folder } })
  expect(await once(child, 'exit')).toEqual([null, 'SIGINT'])
  await expect.poll(() => existsSync(join(project.folder, 'stopped'))).toBe(true)
})
