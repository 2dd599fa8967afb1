import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { request, type IncomingMessage } from 'node:http'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { bundledLibraryFlags } from '../../scripts/bundled-library.ts'
import { Subprocess } from '../../scripts/subprocess.ts'
import { freePorts } from '../../verify/free-ports.ts'
import { temporaryFolder } from '../run-example.ts'

// Goal: the probes and the shutdown behave as a supervisor expects. verify/kubernetes deploys the whole cluster.

const patiently = { timeout: 60_000 }

async function start(port: number, variables: Readonly<Record<string, string>>): Promise<Subprocess> {
  const flags = await bundledLibraryFlags()
  const args = [...flags, join(import.meta.dirname, 'server.ts')]
  const env = { NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'], PORT: String(port), ...variables }
  const service = new Subprocess(process.execPath, args, { env })
  onTestFinished(async () => service.kill())

  await service.said(/listening/)
  return service
}

async function statusOf(port: number, path: string): Promise<number> {
  const response = await fetch(`http://127.0.0.1:${port}${path}`, { headers: { connection: 'close' } })
  await response.text()
  return response.status
}

test('a request that is in flight at SIGTERM succeeds, and its note is there after a restart', async () => {
  const port = await freePorts(2)
  const DATA = temporaryFolder()
  const service = await start(port, { DATA })
  await expect.poll(async () => statusOf(port, '/readyz'), patiently).toBe(200)
  expect(await statusOf(port, '/metrics')).toBe(200)

  // The server sends "100 Continue" once it has begun to handle the request.
  const upload = request(`http://127.0.0.1:${port}/notes/1`, { method: 'PUT', headers: { expect: '100-continue' } })
  await once(upload, 'continue')
  service.signal('SIGTERM')
  await expect.poll(async () => statusOf(port, '/livez').catch(() => 'closed'), patiently).toBe('closed')
  upload.end('tea')
  const [response] = (await once(upload, 'response')) as [IncomingMessage]

  expect([response.statusCode, response.headers.connection]).toEqual([204, 'close'])
  expect(await service.ended()).toMatchObject({ code: 0 })

  const nextPort = port + 1
  await start(nextPort, { DATA })
  await expect.poll(async () => statusOf(nextPort, '/readyz'), patiently).toBe(200)
  const notes = await fetch(`http://127.0.0.1:${nextPort}/notes`)
  expect(await notes.json()).toEqual([{ id: '1', text: 'tea' }])
})

test('a replica that waits for its peers is live, is not ready, and stops cleanly', async () => {
  const port = await freePorts(3)
  const service = await start(port, {
    DATA: temporaryFolder(),
    MEMBER_NAME: 'a',
    MEMBERS: `a=127.0.0.1:${port + 1},b=127.0.0.1:${port + 2}`,
    SYNOD_CREATE: new Date().toISOString().slice(0, 10),
    SYNOD_SECRET: randomBytes(32).toString('hex'),
  })

  const statuses = await Promise.all(['/livez', '/readyz', '/metrics'].map(async (path) => statusOf(port, path)))
  service.signal('SIGTERM')

  expect(statuses).toEqual([200, 503, 503])
  expect(await service.ended()).toMatchObject({ code: 0 })
})
