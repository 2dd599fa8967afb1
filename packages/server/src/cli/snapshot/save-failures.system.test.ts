import { readdirSync } from 'node:fs'
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { freePorts } from '../../../test/fixtures/ports.ts'
import { runCommandInProcess, synod } from '../../../test/fixtures/processes.ts'
import { emptyFolder } from '../../../test/fixtures/snapshots/empty-folder.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'

// A `synod snapshot save` that fails or is interrupted says why, and leaves no partial file.
//
// `synod` starts a command as a process. `startedNode` gives a server with the real API, but with a fake replica in
// place of a cluster.

test('a directory that does not exist is named', async () => {
  const missing = join(emptyFolder(), 'missing')
  const file = join(missing, 'x.db')
  const { url } = await startedNode()

  expect(await runCommandInProcess(['snapshot', 'save', file, '--endpoints', url])).toMatchObject({
    code: 1,
    stderr: `synod: ${file} cannot be written: there is no directory ${missing}\n`,
  })
})

test('Ctrl-C during a download removes the partial file', async () => {
  const node = await startedNode()
  await runCommandInProcess(['put', 'large', 'v'.repeat(1_000_000), '--endpoints', node.url])

  // This proxy stops forwarding in the middle of the snapshot.
  const proxy = createServer((client) => {
    const server = connect(node.port, '127.0.0.1')
    const close = (): void => {
      client.destroy()
      server.destroy()
    }
    for (const socket of [client, server]) socket.on('error', close).on('close', close)
    client.pipe(server)
    server.on('data', (bytes) => {
      if (server.bytesRead < 500_000) client.write(bytes)
    })
  })
  const port = await freePorts(1)
  await once(proxy.listen(port, '127.0.0.1'), 'listening')
  onTestFinished(() => void proxy.close())

  const path = emptyFolder()
  const save = synod(['snapshot', 'save', join(path, 'x.db'), `--endpoints=127.0.0.1:${port}`, '--command-timeout=60s'])
  onTestFinished(async () => save.kill())
  await expect.poll(() => readdirSync(path)).toEqual(['x.db.part'])

  save.signal('SIGINT')

  const interruptedBySigint = 128 + 2
  expect(await save.ended()).toMatchObject({
    code: interruptedBySigint,
    stderr: expect.stringContaining('nothing was saved'),
  })
  expect(readdirSync(path)).toEqual([])
})

test('an unwritable file or an unresponsive member leaves no partial file', async () => {
  const path = emptyFolder()
  const file = join(path, 'backup.db')
  const endpoints = ['--endpoints', `127.0.0.1:${await freePorts(1)}`, '--command-timeout', '1s']
  expect(await runCommandInProcess(['snapshot', 'save', file, ...endpoints])).toMatchObject({ code: 1 })

  const node = await startedNode()
  const missing = join(path, 'missing', 'backup.db')
  expect(await runCommandInProcess(['snapshot', 'save', missing, '--endpoints', node.url])).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('cannot be written'),
  })
  expect(readdirSync(path)).toEqual([])
})
