import { cpSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { freePorts } from '../../../test/fixtures/ports.ts'
import { main, Running, temporaryFolder } from '../../../test/fixtures/processes.ts'

// Goal: an upgrade may delete a running member's files. Method: start a member from a copy of the installation, delete
// the copy, and then use the features whose files would otherwise be loaded at their first use.

test('a member needs none of its installed files once it serves', async () => {
  const folder = temporaryFolder()
  onTestFinished(() => folder[Symbol.dispose]())
  const installed = join(folder.path, 'installed')
  cpSync(dirname(main), join(installed, 'dist/command'), { recursive: true })
  cpSync(join(import.meta.dirname, '../../../package.json'), join(installed, 'package.json'))
  mkdirSync(join(installed, 'dist/console-page'))
  writeFileSync(join(installed, 'dist/console-page/console.html'), 'the console')

  const port = await freePorts(2)
  const url = `http://127.0.0.1:${port}`
  const flags = [
    `--data-dir=${folder.path}/data`,
    `--listen-client-urls=${url}`,
    `--listen-peer-urls=http://127.0.0.1:${port + 1}`,
  ]
  const member = new Running(process.execPath, [join(installed, 'dist/command/cached-main.cjs'), 'start', ...flags], {
    env: { XDG_CACHE_HOME: folder.path },
  })
  onTestFinished(async () => {
    member.child.kill('SIGKILL')
    await member.ended()
  })
  await expect.poll(() => member.stderr, { timeout: 30_000 }).toContain('serves clients')

  rmSync(installed, { recursive: true })

  // The metrics library, the web console, and the thread that hashes passwords.
  expect(await (await fetch(`${url}/metrics`)).text()).toContain('process_cpu_seconds_total')
  expect(await (await fetch(`${url}/console/`)).text()).toBe('the console')
  const body = JSON.stringify({ name: 'ann', password: 'secret' })
  expect((await fetch(`${url}/v3/auth/user/add`, { method: 'POST', body })).status).toBe(200)
})
